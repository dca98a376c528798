//! `export watch-only|descriptors|bsms|key`: public data for a hot wallet, another program or other signers.

use std::path::PathBuf;

use clap::{Args, Subcommand, builder::PossibleValuesParser};
use serde_json::{Value, json};
use synod_wallet_core::{keys::ScriptKind, watch_only::WatchOnly};

use super::Session;
use crate::{exit::Failure, io::write_public, output::Output};

/// What to export.
#[derive(Debug, Clone, Subcommand)]
pub enum ExportCommand {
    /// Export a file from which the hot wallet creates a watch-only wallet
    WatchOnly(ExportArgs),
    /// Export the receiving and change descriptors, one per line
    Descriptors(ExportArgs),
    /// Export a BSMS record (BIP129) for Sparrow, Nunchuk, Coldcard and others
    Bsms(ExportArgs),
    /// Export this wallet's public key for a multisig wallet (requires the password)
    Key(KeyArgs),
}

/// Which key.
#[derive(Debug, Clone, Args)]
pub struct KeyArgs {
    /// Address type of the multisig wallet
    #[arg(long = "type", value_name = "TYPE", default_value = "wsh", value_parser = PossibleValuesParser::new(["wsh", "tr", "sh-wsh"]))]
    kind: String,
    /// Account number of the derivation path
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(..1 << 31))]
    account: u32,
    /// Where to.
    #[command(flatten)]
    to: ExportArgs,
}

/// Where to.
#[derive(Debug, Clone, Args)]
pub struct ExportArgs {
    /// Write to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub force: bool,
}

/// Runs an export command. Nothing secret is shown; a password is needed only for a key that the keystore's public
/// part does not have.
///
/// # Errors
/// When there is no such wallet, the password is wrong, or the file cannot be written.
pub fn run(session: &Session, command: &ExportCommand) -> Result<Output, Failure> {
    run_with_gap_limit(session, command, None)
}

/// As [`run`], for a caller that knows which gap limit a watch-only copy needs.
///
/// # Errors
/// As [`run`].
pub fn run_with_gap_limit(
    session: &Session,
    command: &ExportCommand,
    gap_limit: Option<u32>,
) -> Result<Output, Failure> {
    let public = session.public_wallet()?;
    let (data, text, args) = match command {
        ExportCommand::WatchOnly(args) => {
            let file = WatchOnly::new(&public.descriptors, public.birthday);
            let data = json!(file.with_gap_limit(gap_limit));
            let text = format!("{data:#}");
            (data, text, args)
        }
        ExportCommand::Descriptors(args) => {
            let (external, internal) =
                (public.descriptors.external(), public.descriptors.internal());
            let text = format!("{external}\n{internal}");
            (
                json!({"external": external, "internal": internal}),
                text,
                args,
            )
        }
        ExportCommand::Bsms(args) => {
            let text = public.descriptors.secure_setup()?;
            (json!({"bsms": text}), text, args)
        }
        ExportCommand::Key(args) => {
            let kind: ScriptKind = args.kind.parse().unwrap_or(ScriptKind::Wsh);
            let key = session.keystore()?.signer_key(kind, args.account)?;
            let data = json!({
                "key": key.to_string(), "type": kind, "fingerprint": key.fingerprint().to_string(),
                "path": format!("m/{}", key.path()),
            });
            (data, key.to_string(), &args.to)
        }
    };
    write(data, text, args)
}

/// Writes an export to its file, or returns it as output.
pub(super) fn write(data: Value, text: String, args: &ExportArgs) -> Result<Output, Failure> {
    let Some(path) = &args.output else {
        return Ok(Output::new(data, text));
    };
    write_public(path, format!("{text}\n").as_bytes(), args.force)?;
    Ok(Output::new(
        json!({"file": path}),
        format!("Written to {}", path.display()),
    ))
}
