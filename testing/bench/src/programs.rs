//! The programs under test: running them, and reading their CPU time and memory.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use synod_harness::{Process, Signal};
use tempfile::TempDir;
use tokio::net::TcpSocket;

use crate::http::{Call, Client, poll};
use crate::stats::elapsed_ms;

/// The unit of CPU time in `/proc`, on every Linux.
pub(crate) const TICKS_PER_SECOND: f64 = 100.0;

/// A directory with one build of `synod`, `synod-node` and `synod-explorer`.
pub(crate) struct Programs {
    folder: PathBuf,
    /// Data directories of this build, each imported once and then copied.
    imports: TempDir,
    /// An interpreter with pytest, and the directory of this build's Python client.
    python: Option<(PathBuf, PathBuf)>,
}

impl Programs {
    pub(crate) fn new(folder: PathBuf) -> Result<Self> {
        ensure!(
            folder.join("synod-node").is_file(),
            "synod-node not found in {}; run `cargo build --release --workspace`, or pass --programs",
            folder.display()
        );
        let imports = scratch()?;
        Ok(Self {
            folder,
            imports,
            python: None,
        })
    }

    pub(crate) fn set_python(&mut self, interpreter: &Path, client: &Path) -> Result<()> {
        ensure!(
            client.join("synod_client").is_dir(),
            "synod_client not found in {}; pass --client or --baseline-client",
            client.display()
        );
        self.python = Some((interpreter.to_owned(), client.to_owned()));
        Ok(())
    }

    /// Returns a command that runs pytest with this build's fixtures; `None` without an interpreter.
    pub(crate) fn pytest(&self) -> Option<Command> {
        let (interpreter, client) = self.python.as_ref()?;
        let mut command = Command::new(interpreter);
        command.args(["-B", "-m", "pytest", "-p", "synod_client.fixtures"]);
        command
            .stdin(Stdio::null())
            .env("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
            .env("PYTHONPATH", client)
            .env("SYNOD_BIN", &self.folder)
            .env_remove("SYNOD_TEST_NETWORK");
        Some(command)
    }

    pub(crate) fn command(&self, name: &str) -> Command {
        let mut command = Command::new(self.folder.join(name));
        command.stdin(Stdio::null());
        command
    }

    pub(crate) fn version(&self) -> Result<String> {
        output(self.command("synod-node").arg("--version"))
    }

    /// Returns whether the help of a command of `synod` has some text; earlier releases lack what came later.
    pub(crate) fn synod_offers(&self, command: &[&str], text: &str) -> Result<bool> {
        Ok(output(self.command("synod").args(command).arg("--help"))?.contains(text))
    }

    /// Imports a block file on all cores and returns the node's report.
    pub(crate) fn import(&self, file: &Path, data: &Path) -> Result<Value> {
        let mut command = self.command("synod-node");
        command.args(["import", "--network", "regtest", "--json", "--threads"]);
        command
            .arg(cores().to_string())
            .arg("--data")
            .arg(data)
            .arg(file);
        Ok(serde_json::from_str(&output(&mut command)?)?)
    }

    /// Returns a new data directory with the blocks of a file.
    pub(crate) fn data_with(&self, file: &Path) -> Result<TempDir> {
        let imported = self
            .imports
            .path()
            .join(file.file_name().context("no file name")?);
        if !imported.exists() {
            self.import(file, &imported)?;
        }
        let data = scratch()?;
        for entry in fs::read_dir(imported)? {
            let entry = entry?;
            let copy = data.path().join(entry.file_name());
            fs::copy(entry.path(), &copy)?;
            // Otherwise the node's first sync would pay for writing the copy.
            fs::File::open(copy)?.sync_all()?;
        }
        Ok(data)
    }

    /// Starts an explorer that follows a node.
    pub(crate) fn explorer(&self, node: &Service, data: &Path) -> Result<Service> {
        let mut command = self.command("synod-explorer");
        command.args(["--log", "warn", "--esplora-listen", "127.0.0.1:0", "--node"]);
        command.arg(node.port.url()).arg("--data").arg(data);
        Service::start(&mut command, Port::reserve()?)
    }

    /// Starts a regtest node with the development routes.
    pub(crate) fn node(&self, data: &Path, port: Port, arguments: &[&str]) -> Result<Service> {
        let mut command = self.command("synod-node");
        command.args([
            "--log",
            "warn",
            "run",
            "--network",
            "regtest",
            "--dev",
            "--data",
        ]);
        Service::start(command.arg(data).args(arguments), port)
    }
}

/// Runs a command to completion and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot run {command:?}"))?;
    let log = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {log}");
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// A loopback port that is reserved for a service.
///
/// The socket is bound but does not listen. Linux then gives the port to no other process that
/// asks for a free one, while the service can still bind it with `SO_REUSEADDR`.
pub(crate) struct Port {
    _reservation: TcpSocket,
    pub(crate) address: SocketAddr,
}

impl Port {
    pub(crate) fn reserve() -> Result<Self> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        Ok(Self {
            address: socket.local_addr()?,
            _reservation: socket,
        })
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

/// A running service, which is killed when dropped.
pub(crate) struct Service {
    pub(crate) process: Process,
    pub(crate) port: Port,
    /// The time from the start of the process to the first 200 of `/health/ready`.
    pub(crate) ready_ms: f64,
}

impl Service {
    /// Appends `--listen` to a command, starts it, and waits until it is ready.
    pub(crate) fn start(command: &mut Command, port: Port) -> Result<Self> {
        let start = Instant::now();
        let mut process = spawn(command.arg("--listen").arg(port.address.to_string()))?;
        let ready = Call::get("/health/ready");
        poll("/health/ready", || {
            if !process.is_running() {
                let status = process.wait();
                anyhow::bail!("{command:?} failed to start ({status}): {}", process.log());
            }
            Ok(Client::connect(port.address)
                .and_then(|mut it| it.send(&ready))
                .is_ok())
        })?;
        let ready_ms = elapsed_ms(start);
        Ok(Self {
            process,
            port,
            ready_ms,
        })
    }

    pub(crate) fn client(&self) -> Result<Client> {
        Client::connect(self.port.address)
    }

    /// Returns the CPU time of all its threads so far.
    pub(crate) fn cpu_seconds(&self) -> Result<f64> {
        cpu_seconds(&self.process)
    }
}

/// Returns the CPU time of all threads of a process so far.
pub(crate) fn cpu_seconds(process: &Process) -> Result<f64> {
    let stat = fs::read_to_string(format!("/proc/{}/stat", process.id()))?;
    // The name in parentheses may contain spaces; utime and stime are fields 14 and 15.
    let (_, fields) = stat.rsplit_once(") ").context("malformed /proc/PID/stat")?;
    let ticks = fields.split(' ').skip(11).take(2).map(str::parse::<f64>);
    Ok(ticks.sum::<Result<f64, _>>()? / TICKS_PER_SECOND)
}

pub(crate) fn spawn(command: &mut Command) -> Result<Process> {
    Process::spawn(command).with_context(|| format!("cannot start {command:?}"))
}

/// Shuts a process down gracefully.
pub(crate) fn stop(mut process: Process) -> Result<()> {
    let status = process.stop(Signal::TERM);
    ensure!(
        status.success(),
        "shutdown failed ({status}): {}",
        process.log()
    );
    Ok(())
}

/// Returns the peak resident memory of a process.
pub(crate) fn peak_memory_mb(process: &Process) -> Result<f64> {
    status_mb(process, "VmHWM")
}

/// Returns the present resident memory of a process.
pub(crate) fn memory_mb(process: &Process) -> Result<f64> {
    status_mb(process, "VmRSS")
}

/// Returns the size of the files directly in a directory.
pub(crate) fn disk_mb(folder: &Path) -> Result<f64> {
    let sizes = fs::read_dir(folder)?.map(|entry| Ok(entry?.metadata()?.len()));
    Ok(sizes.sum::<Result<u64>>()? as f64 / 1e6)
}

fn status_mb(process: &Process, field: &str) -> Result<f64> {
    let value = proc_field(&format!("/proc/{}/status", process.id()), field)?;
    Ok(value.trim_end_matches(" kB").parse::<f64>()? * 1024.0 / 1e6)
}

/// Returns the first value of a `name: value` line in a file of `/proc`.
pub(crate) fn proc_field(path: &str, name: &str) -> Result<String> {
    let text = fs::read_to_string(path)?;
    let mut fields = text.lines().filter_map(|line| line.split_once(':'));
    let field = fields.find(|(key, _)| key.trim() == name);
    Ok(field
        .with_context(|| format!("{path} has no {name}"))?
        .1
        .trim()
        .to_owned())
}

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Creates a temporary directory.
pub(crate) fn scratch() -> Result<TempDir> {
    TempDir::with_prefix("synod-bench-").context("cannot create a temporary directory")
}
