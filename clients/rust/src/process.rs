//! The process that a network runs in.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use synod_api::endpoints::EndpointsFile;

use crate::NetworkError;

/// How long a dropped network may take to stop before it is killed.
const DROP_TIMEOUT: Duration = Duration::from_secs(10);

/// Where the network of a folder has its files.
pub(crate) fn data_directory(folder: &Path) -> PathBuf {
    folder.join("data")
}

/// A running `synod up`, which ends with this value.
pub(crate) struct NetworkProcess {
    child: Child,
    log: PathBuf,
}

impl NetworkProcess {
    /// Starts a network with its files in a folder, and waits until it is ready.
    pub(crate) fn start(
        program: &Path,
        folder: &Path,
        options: &[String],
    ) -> Result<(Self, EndpointsFile), NetworkError> {
        let log = folder.join("up.log");
        let started = Command::new(program)
            .args([
                "up",
                "--ci",
                "--until-input-ends",
                "--ports",
                "auto",
                "--data",
            ])
            .arg(data_directory(folder))
            .args(options)
            .env_remove("SYNOD_DATA")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log)?)
            .spawn();
        let child = started.map_err(|source| NetworkError::Program {
            program: program.to_owned(),
            source,
        })?;
        let mut process = Self { child, log };
        let mut line = String::new();
        if let Some(output) = process.child.stdout.take() {
            BufReader::new(output).read_line(&mut line)?;
        }
        match EndpointsFile::parse("the ready line", &line) {
            Ok(endpoints) => Ok((process, endpoints)),
            Err(_) => Err(NetworkError::Start {
                log: process.read_log(),
            }),
        }
    }

    /// Lets the network end in order.
    pub(crate) fn stop(mut self) -> Result<(), NetworkError> {
        // It runs until its input ends.
        drop(self.child.stdin.take());
        let status = self.child.wait()?;
        if status.success() {
            return Ok(());
        }
        Err(NetworkError::Stop {
            status,
            log: self.read_log(),
        })
    }

    fn read_log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

impl Drop for NetworkProcess {
    fn drop(&mut self) {
        // An ephemeral network deletes its files only if it is not killed.
        drop(self.child.stdin.take());
        let deadline = Instant::now() + DROP_TIMEOUT;
        while matches!(self.child.try_wait(), Ok(None)) && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(2));
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
