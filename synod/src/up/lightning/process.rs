//! The process of one Lightning node.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use synod_api::LightningClient;
use synod_service::Shutdown;
use synod_service::atomic_file::private;
use synod_service::config::HttpSettings;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};

use crate::up::services::group::Group;

/// How long a node has to be ready.
const READY_LIMIT: Duration = Duration::from_secs(60);
/// The timeout for a graceful stop.
const STOP_LIMIT: Duration = Duration::from_secs(40);
/// The polling interval.
const POLL: Duration = Duration::from_millis(20);
/// How often it is checked whether a node has ended by itself.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// What a node is started with.
pub(super) struct Settings {
    pub(super) name: String,
    pub(super) folder: PathBuf,
    /// Where it serves REST.
    pub(super) port: u16,
    /// Where other Lightning nodes connect.
    pub(super) peer_port: u16,
    pub(super) explorer_url: String,
    /// Public keys of nodes whose channels need no confirmation.
    pub(super) trusted: Vec<String>,
    pub(super) http: HttpSettings,
}

/// A node that can be stopped and started while its network runs.
pub(super) struct Process {
    program: PathBuf,
    settings: Settings,
    /// `None` while it does not run. The lock is held during each change.
    child: Mutex<Option<Child>>,
    network_stop: Shutdown,
}

impl Process {
    /// Registers a node, which is not started yet, and stops with the group. The group outlives a node that ends earlier.
    pub(super) fn new(program: &Path, settings: Settings, group: &mut Group) -> Arc<Self> {
        let process = Arc::new(Self {
            program: program.to_owned(),
            settings,
            child: Mutex::default(),
            network_stop: group.stop.clone(),
        });
        let watched = Arc::clone(&process);
        group.spawn(async move {
            let stop = &watched.network_stop;
            while timeout(WATCH_INTERVAL, stop.stopping()).await.is_err() {
                watched.is_running().await;
            }
            watched.stop(false).await
        });
        process
    }

    /// Returns the root of its REST API.
    pub(super) fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.settings.port)
    }

    /// Returns whether it runs, and logs once that it has ended by itself.
    pub(super) async fn is_running(&self) -> bool {
        let mut child = self.child.lock().await;
        self.forget_ended(&mut child);
        child.is_some()
    }

    fn forget_ended(&self, child: &mut Option<Child>) {
        if let Some(Ok(Some(status))) = child.as_mut().map(Child::try_wait) {
            let (name, log) = (&self.settings.name, self.log());
            let log = log.display();
            tracing::error!("{name} ended: {status}; see {log}, and `synod node start {name}`");
            *child = None;
        }
    }

    /// Starts it unless it runs, and waits until it is ready.
    ///
    /// # Errors
    /// It ended, it is not ready in time, or the network is stopping.
    pub(super) async fn start(&self) -> Result<()> {
        let mut child = self.child.lock().await;
        self.forget_ended(&mut child);
        let (name, log) = (&self.settings.name, self.log());
        let (client, since) = (LightningClient::new(&self.url())?, Instant::now());
        while !self.network_stop.is_stopping() {
            let running = match &mut *child {
                Some(running) => running,
                none => none.insert(spawn(&self.program, &self.settings, &log)?),
            };
            if client.ready().await.is_ok() {
                return Ok(());
            }
            let may_get_ready = running.try_wait()?.is_none() && since.elapsed() < READY_LIMIT;
            ensure!(may_get_ready, "{name} is not ready; see {}", log.display());
            sleep(POLL).await;
        }
        bail!("the network is stopping")
    }

    /// Stops it, or kills it, and waits until it has ended.
    ///
    /// # Errors
    /// It does not stop in time, or fails when it stops.
    pub(super) async fn stop(&self, kills: bool) -> Result<()> {
        let mut child = self.child.lock().await;
        self.forget_ended(&mut child);
        let Some(running) = child.as_mut() else {
            return Ok(());
        };
        if kills {
            running.kill()?;
        }
        // Closing its standard input makes it stop.
        drop(running.stdin.take());
        let (name, log, since) = (&self.settings.name, self.log(), Instant::now());
        let status = loop {
            if let Some(status) = running.try_wait()? {
                break status;
            }
            ensure!(since.elapsed() < STOP_LIMIT, "{name} does not stop");
            sleep(POLL).await;
        };
        *child = None;
        let log = log.display();
        ensure!(
            kills || status.success(),
            "{name} failed when it stopped; see {log}"
        );
        Ok(())
    }

    fn log(&self) -> PathBuf {
        self.settings.folder.with_extension("log")
    }
}

/// Starts the process. It stops when this one ends in any way: then its input ends.
fn spawn(program: &Path, settings: &Settings, log: &Path) -> Result<Child> {
    let log = private::append(log)?;
    let mut command = Command::new(program);
    command.arg("--data").arg(&settings.folder).arg("run");
    command.args(["--stop-with-input", "--alias", &settings.name]);
    command.args(["--explorer", &settings.explorer_url]);
    command
        .arg("--listen")
        .arg(format!("127.0.0.1:{}", settings.port));
    let peers = format!("127.0.0.1:{}", settings.peer_port);
    command.arg("--peer-listen").arg(peers);
    for id in &settings.trusted {
        command.args(["--trust-peer", id]);
    }
    for host in &settings.http.allowed_hosts {
        command.args(["--allowed-host", host]);
    }
    for origin in &settings.http.allowed_origins {
        command.args(["--allowed-origin", origin.as_str()]);
    }
    // All its requests go to this machine, and LDK's client would send them to `http_proxy`.
    command.env("NO_PROXY", "127.0.0.1,localhost");
    // Ctrl-C is for this process, which stops the services in order.
    command.process_group(0);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(log);
    command
        .spawn()
        .with_context(|| program.display().to_string())
}
