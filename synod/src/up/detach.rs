//! `synod up --detach`: runs the network in a background process.
//!
//! The first process starts this program once more with [`IN_BACKGROUND`], shows what that prints, and ends when the
//! network is ready. Until then Ctrl-C reaches both. Then the second one leaves the terminal.

use std::fs::File;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, bail};
use synod_service::atomic_file::private;
use synod_service::outln;

/// The flag that marks the background process.
const IN_BACKGROUND: &str = "--in-background";

/// Starts the network's process and returns when the network is ready.
///
/// # Errors
/// It did not come up.
pub(super) fn start(as_json: bool, adds_no_link: bool) -> Result<()> {
    let mut process = Command::new(std::env::current_exe()?)
        .args(std::env::args_os().skip(1))
        .arg(IN_BACKGROUND)
        .args(adds_no_link.then_some("--no-link"))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let output = process.stdout.take().context("its output is a pipe")?;
    // It prints when the network is ready, and then closes its output.
    let printed = io::read_to_string(output)?;
    if !printed.is_empty() {
        outln!("{}", printed.strip_suffix('\n').unwrap_or(&printed));
    }
    // With `--json` a failure is printed there too.
    let has_failed = as_json
        && serde_json::from_str::<serde_json::Value>(&printed).is_ok_and(|it| it["ok"] == false);
    if !printed.is_empty() && !has_failed {
        return Ok(());
    }
    match process.wait()?.code() {
        Some(0) => bail!("the network was stopped before it was ready"),
        // It has already printed the error.
        Some(code) => std::process::exit(code),
        None => bail!("the network's process was killed before the network was ready"),
    }
}

/// Leaves the terminal and the pipes of the first process. What is still printed goes to the log.
///
/// # Errors
/// The log cannot be opened.
pub(crate) fn leave_terminal(log: &Path) -> Result<()> {
    // It fails only for the leader of a group, which a terminal does not stop either.
    let _ = rustix::process::setsid();
    let log = private::append(log)?;
    rustix::stdio::dup2_stderr(log)?;
    let nowhere = File::options().write(true).open("/dev/null")?;
    rustix::stdio::dup2_stdout(nowhere)?;
    Ok(())
}
