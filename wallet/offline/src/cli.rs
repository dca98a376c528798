//! What the command lines of both wallets share: global options, parsing and the list of exit codes.

use std::{ffi::OsString, process::ExitCode};

use clap::{Args, Command, FromArgMatches};
use serde_json::json;

use crate::{
    commands::Session,
    exit::{Exit, Failure},
    home::{Home, HomeArgs},
    output::{self, Output},
    password::PasswordArgs,
};

/// Where `--help` shows the options that every command takes: after the command's own.
pub const GLOBAL_OPTIONS: &str = "Global options";

/// Options that every command takes.
#[derive(Debug, Clone, Default, Args)]
pub struct CommonArgs {
    /// Which wallet.
    #[command(flatten)]
    pub home: HomeArgs,
    /// Which password.
    #[command(flatten)]
    pub password: PasswordArgs,
    /// Print the result as one JSON document
    #[arg(long, global = true)]
    pub json: bool,
    /// Skip confirmation prompts and accept warnings (refusals need their own flags)
    #[arg(long, short = 'y', global = true)]
    pub yes: bool,
}

impl CommonArgs {
    /// Makes the session that commands run in.
    ///
    /// # Errors
    /// When there is no wallet directory.
    pub fn session(&self) -> Result<Session, Failure> {
        let home = Home::from_args(&self.home)?;
        home.finish_moves()?;
        Ok(Session {
            home,
            wallet: self.home.wallet.clone(),
            password: self.password.clone(),
            yes: self.yes,
            opened: None,
            network: None,
            seeded: None,
        })
    }
}

/// Parses a command line; a usage error is printed, as an envelope when `--json` is among the words.
///
/// # Errors
/// The exit code that the process ends with.
pub fn parse<C: FromArgMatches>(
    command: Command,
    words: Vec<OsString>,
) -> Result<(C, bool), ExitCode> {
    let as_json = words.iter().any(|word| word == "--json");
    command
        .try_get_matches_from(words)
        .and_then(|matches| C::from_arg_matches(&matches))
        .map(|cli| (cli, as_json))
        .map_err(|error| {
            if as_json && error.use_stderr() {
                let message = error.to_string();
                let message = message.trim_start_matches("error: ").trim_end();
                return output::print(Err(Failure::new(Exit::Usage, "usage", message)), true);
            }
            // The words of the command line may be names of files, as `*` gives them.
            let text = error.to_string();
            if output::plain(&text) != text {
                eprint!("{}", output::plain(&text));
                return ExitCode::from(Exit::Usage.number());
            }
            // Help and version go to standard output and end with 0.
            let shown = error.print().is_ok();
            ExitCode::from(if shown && !error.use_stderr() {
                0
            } else {
                Exit::Usage.number()
            })
        })
}

/// Returns the table of exit codes.
pub fn exit_codes() -> Output {
    let rows = Exit::TABLE.map(|(exit, meaning)| (exit.number(), meaning));
    let text =
        output::table(rows.map(|(number, meaning)| [number.to_string(), meaning.to_owned()]));
    let data: Vec<_> = rows
        .iter()
        .map(|(number, meaning)| json!({"exit": number, "meaning": meaning}))
        .collect();
    Output::new(data, text)
}
