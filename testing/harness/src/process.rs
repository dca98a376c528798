//! A child process whose output is collected, and which does not outlive its owner.

use std::io::{self, BufRead as _, BufReader, Read};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::TIMEOUT;

/// A running program. Dropping it kills the program; during a panic that also prints its log.
pub struct Process {
    child: Child,
    stdout: Arc<Stream>,
    stderr: Arc<Stream>,
}

impl Process {
    /// Starts a program. Its output is read continuously, so it never blocks on a full pipe.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let command = command.stdout(Stdio::piped()).stderr(Stdio::piped());
        command.spawn().map(Self::adopt)
    }

    /// Takes over a running program. Only output that is piped is collected.
    pub fn adopt(mut child: Child) -> Self {
        Self {
            stdout: Stream::collect(child.stdout.take()),
            stderr: Stream::collect(child.stderr.take()),
            child,
        }
    }

    /// Starts a service that logs in JSON, and waits for the record with its `listen` address.
    /// Returns the process and its base URL.
    ///
    /// # Errors
    /// The service's log, if it exits or times out first.
    pub fn serve(command: &mut Command) -> Result<(Self, String), String> {
        let process = Self::spawn(command).expect("the program starts");
        let url = process.stderr.find(|line| {
            let record: Value = serde_json::from_str(line).ok()?;
            Some(format!("http://{}", record["listen"].as_str()?))
        });
        let url = url.ok_or_else(|| process.log())?;
        Ok((process, url))
    }

    /// Waits for the first line of standard output; `None` if the program exits or times out first.
    pub fn first_output_line(&self) -> Option<String> {
        self.stdout.find(|line| Some(line.to_owned()))
    }

    /// Returns what the program has written to standard error so far.
    pub fn log(&self) -> String {
        self.stderr.lock().lines.join("\n")
    }

    /// Returns the process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns whether the program has not exited.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Kills the program, as a crash would.
    pub fn kill(&mut self) {
        // Both calls fail only if it has exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Sends a signal and waits for the program to exit.
    pub fn stop(&mut self, signal: Signal) -> ExitStatus {
        self.signal(signal);
        self.wait()
    }

    /// Sends a signal, unless the program has exited.
    pub fn signal(&mut self, signal: Signal) {
        // Correctness: the id of a child that was reaped may belong to another process by now.
        if self.is_running() {
            kill_process(Pid::from_child(&self.child), signal).expect("a child can be signalled");
        }
    }

    /// Waits until the program has exited and its log is complete.
    pub fn wait(&mut self) -> ExitStatus {
        let status = self.child.wait().expect("a child can be waited for");
        self.stderr.find(|_| None::<()>);
        status
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("log of process {}:\n{}", self.id(), self.log());
        }
    }
}

/// The lines of one pipe.
#[derive(Default)]
struct Stream {
    state: Mutex<Lines>,
    changed: Condvar,
}

#[derive(Default)]
struct Lines {
    lines: Vec<String>,
    is_closed: bool,
}

impl Stream {
    fn collect(pipe: Option<impl Read + Send + 'static>) -> Arc<Self> {
        let stream = Arc::new(Self::default());
        let shared = Arc::clone(&stream);
        std::thread::spawn(move || {
            let lines = pipe.map(|pipe| BufReader::new(pipe).split(b'\n'));
            for line in lines.into_iter().flatten().map_while(Result::ok) {
                let line = String::from_utf8_lossy(&line).into_owned();
                shared.lock().lines.push(line);
                shared.changed.notify_all();
            }
            shared.lock().is_closed = true;
            shared.changed.notify_all();
        });
        stream
    }

    fn lock(&self) -> MutexGuard<'_, Lines> {
        self.state.lock().expect("no holder of the lock panics")
    }

    /// Waits for the first line that `parse` accepts; `None` at the end of the pipe or on timeout.
    fn find<T>(&self, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let (mut seen, mut found) = (0, None);
        let is_pending = |state: &mut Lines| {
            found = state.lines[seen..].iter().find_map(|line| parse(line));
            seen = state.lines.len();
            found.is_none() && !state.is_closed
        };
        drop(
            self.changed
                .wait_timeout_while(self.lock(), TIMEOUT, is_pending),
        );
        found
    }
}
