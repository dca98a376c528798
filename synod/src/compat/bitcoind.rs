//! `bitcoind`: a node, an explorer, a wallet service and the JSON-RPC service in one process.
//!
//! The REST services listen on free loopback ports, which the log names. Order of a start: options, lock, given ports, node, the other
//! services, and last the cookie, which clients wait for.

mod addresses;
mod layout;
mod names;
mod services;
mod settings;
mod tip_log;

use std::ffi::OsString;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use synod_service::Shutdown;
use synod_service::atomic_file::private;
use synod_service::logging::{Lossy, Redacted};
use tracing_subscriber::fmt::writer::MakeWriterExt as _;

use super::options::Options;
use super::{print_about, version};
use crate::up::detach::leave_terminal;
use layout::Layout;
use names::IN_BACKGROUND;
use services::Services;

/// A longer log is emptied at startup.
const MAX_LOG_BYTES: u64 = 10 << 20;
const NO_FILE: &str = "/dev/null";

pub(super) fn main(words: &[OsString]) -> Result<ExitCode> {
    let (mut options, rest) = Options::parse(words)?;
    if let Some(done) = print_about(&options, "daemon", &names::usage()) {
        return Ok(done);
    }
    if let Some(word) = rest.first() {
        bail!(
            "Command line contains unexpected token '{word}', see bitcoind -h for a list of options."
        );
    }
    options.read_files()?;
    ensure!(
        options.is_regtest()?,
        "Synod runs only regtest, not the main network; add -regtest"
    );
    let unknown = names::check(&options)?;
    let is_on = |name| options.flag(name) == Some(true);
    if (is_on("daemon") || is_on("daemonwait")) && !is_on(IN_BACKGROUND) {
        return start_daemon(words);
    }
    let layout = Layout::open(&options.network_directory()?)?;
    let log = options
        .file("debuglogfile", "debug.log")?
        .unwrap_or(NO_FILE.into());
    start_logging(&options, &log)
        .with_context(|| format!("cannot write the log {}", log.display()))?;
    tracing::info!("{}", version("daemon"));
    for name in unknown {
        tracing::warn!("Ignoring unknown configuration value {name}");
    }
    names::log_missing_features(&options);
    run(&options, &layout, &log)?;
    layout.remove_identity();
    tracing::info!("Shutdown: done");
    Ok(ExitCode::SUCCESS)
}

#[tokio::main]
async fn run(options: &Options, layout: &Layout, log: &Path) -> Result<()> {
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    let pid_file = options.file("pid", "bitcoind.pid")?;
    synod_api::client::call_in_memory();
    let mut services = Services::new();
    let serve = async {
        services.start(options, layout, &shutdown).await?;
        if let Some(file) = &pid_file {
            let written = fs::write(file, format!("{}\n", std::process::id()));
            written.with_context(|| format!("cannot write {}", file.display()))?;
        }
        tracing::info!("init message: Done loading");
        if options.flag(IN_BACKGROUND) == Some(true) {
            writeln!(io::stdout(), "Synod's bitcoind started")?;
            leave_terminal(log)?;
        }
        tokio::select! {
            () = shutdown.stopping() => {}
            // The node ends by itself at `-stopatheight`; a failure is reported by `stop`.
            name = services.first_ended() => tracing::info!("the {name} has stopped"),
        }
        anyhow::Ok(())
    };
    let served = serve.await;
    let stopped = services.stop().await;
    if let Some(file) = pid_file.filter(|_| served.is_ok()) {
        // Another program may have removed it.
        let _ = fs::remove_file(file);
    }
    stopped.and(served)
}

/// Starts this program again in the background, and returns when it serves or has failed.
fn start_daemon(words: &[OsString]) -> Result<ExitCode> {
    let mut daemon = Command::new(std::env::current_exe()?)
        .arg0("bitcoind")
        .args(words)
        .args([&format!("-{IN_BACKGROUND}"), "-noprinttoconsole"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let printed = io::read_to_string(daemon.stdout.take().context("its output is a pipe")?)?;
    if printed.is_empty() {
        // It has printed the error.
        daemon.wait()?;
        return Ok(ExitCode::FAILURE);
    }
    synod_service::outln!("{}", printed.trim_end());
    Ok(ExitCode::SUCCESS)
}

/// Logs to a file and to standard output; `-debug` adds what the services report.
fn start_logging(options: &Options, path: &Path) -> Result<()> {
    let file = private::append(path)?;
    if file.metadata()?.len() > MAX_LOG_BYTES {
        file.set_len(0)?;
    }
    let is_debug = options
        .list("debug")
        .iter()
        .any(|it| !["0", "none"].contains(it));
    let is_printed = options.flag("printtoconsole").unwrap_or(true);
    let logger = tracing_subscriber::fmt()
        .log_internal_errors(false)
        .with_ansi(false)
        .with_target(false)
        .with_env_filter(if is_debug {
            "info"
        } else {
            "warn,synod::compat=info,synod_rpc::methods=info"
        })
        .with_writer(Redacted(
            Arc::new(file).and((|| Lossy(io::stdout())).with_filter(move |_| is_printed)),
        ));
    logger.try_init().map_err(|error| anyhow!(error))
}
