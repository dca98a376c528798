//! Programs that take the place of `bitcoind`, `bitcoin-cli` and `electrs`: links to `synod`, dispatched by their name.
//!
//! `electrs` is given only the RPC address and its credentials. It finds the node behind them with the one method that
//! Bitcoin Core does not have, `getsynodinfo`, which takes no parameters and returns `{"version": "0.2.0", "node":
//! "http://127.0.0.1:PORT"}`. The node's reads and broadcasts need no token, so `electrs` runs an explorer of its own in
//! `--db-dir`, which follows that URL. Bitcoin Core responds with -32601.

mod bitcoin_cli;
mod bitcoind;
mod electrs;
mod options;
pub(crate) mod rpc;

use std::ffi::OsString;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, Result, ensure};
use clap::Subcommand;
use serde_json::json;

use crate::output::CommandOutput;

const PROGRAMS: [&str; 3] = ["bitcoind", "bitcoin-cli", "electrs"];

/// The commands of `synod compat`.
#[derive(Subcommand)]
pub enum CompatCommand {
    /// Create bitcoind, bitcoin-cli and electrs in a directory, as symbolic links to this program.
    Link {
        /// The directory, which is created if it is missing.
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Print one JSON document.
        #[arg(long)]
        json: bool,
    },
}

/// Runs the program that the first word names; `None` if that is `synod` itself.
pub(crate) fn dispatch(words: &[OsString]) -> Option<ExitCode> {
    let (program, arguments) = words.split_first()?;
    let ended = match Path::new(program).file_name()?.to_str()? {
        "bitcoind" => bitcoind::main(arguments).map_err(|error| ("Error", error)),
        "bitcoin-cli" => bitcoin_cli::run(arguments).map_err(|error| ("error", error)),
        "electrs" => electrs::main(arguments).map_err(|error| ("Error", error)),
        _ => return None,
    };
    Some(ended.unwrap_or_else(|(prefix, error)| {
        synod_service::report_failure(format_args!("{prefix}: {error:#}"))
    }))
}

/// Creates the links. Those of an earlier run are replaced; any other file is left alone.
pub(crate) fn run(CompatCommand::Link { directory, .. }: &CompatCommand) -> Result<CommandOutput> {
    let program = std::env::current_exe().context("cannot find this program's file")?;
    let in_directory = || format!("cannot create links in {}", directory.display());
    std::fs::create_dir_all(directory).with_context(in_directory)?;
    let directory = std::path::absolute(directory)?;
    let links = PROGRAMS.map(|name| directory.join(name));
    for link in &links {
        let is_ours = link
            .read_link()
            .is_ok_and(|it| it.file_name() == program.file_name());
        ensure!(
            is_ours || link.symlink_metadata().is_err(),
            "{} exists and is not a link to synod; remove it or choose another directory",
            link.display()
        );
    }
    for link in &links {
        // Parallel test runs may link into one directory: a rename replaces a link without a gap.
        let temporary = link.with_extension(std::process::id().to_string());
        std::os::unix::fs::symlink(&program, &temporary)
            .and_then(|()| std::fs::rename(&temporary, link))
            .with_context(in_directory)?;
    }
    let [bitcoind, cli, electrs] = links.map(|it| it.display().to_string());
    let quoted = |path| shlex::try_quote(path).context("the directory's name has a null byte");
    let text = format!(
        "export BITCOIND_EXE={}\nexport ELECTRS_EXE={}",
        quoted(&bitcoind)?,
        quoted(&electrs)?
    );
    let data = json!({"bitcoind": bitcoind, "bitcoin_cli": cli, "electrs": electrs});
    Ok(CommandOutput::new(data, text))
}

/// Prints the response to `-version` or `-help`, if one of them is given.
fn print_about(options: &options::Options, role: &str, usage: &str) -> Option<ExitCode> {
    let is_help = ["help", "h", "?"]
        .iter()
        .any(|it| options.flag(it) == Some(true));
    if !is_help && options.flag("version") != Some(true) {
        return None;
    }
    let usage = if is_help { usage } else { "" };
    // A reader that has seen enough is no failure.
    let _ = write!(std::io::stdout(), "{}\n{usage}", version(role));
    Some(ExitCode::SUCCESS)
}

/// Scripts take Core's version from the first `v` and digits of this line.
fn version(role: &str) -> String {
    let own = env!("CARGO_PKG_VERSION");
    format!("Synod in place of Bitcoin Core {role} version v28.1.0 (Synod {own})")
}
