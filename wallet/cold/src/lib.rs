//! The cold wallet's command line: the commands of `synod-wallet-offline` and nothing else.
//!
//! Must never depend on anything that can open a socket; a test checks the dependency tree.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use synod_wallet_offline::{
    cli::{CommonArgs, GLOBAL_OPTIONS, exit_codes, parse},
    commands::{
        address, backup, completions, contract, create, export, label, manage, message, passwd,
        psbt, seed, signer, wallets,
    },
    exit::Failure,
    hints::Invocation,
    output::{self, Output},
};

#[derive(Debug, Parser)]
#[command(
    name = "synod-wallet-cold",
    version,
    about = "Stores keys, reviews and signs PSBTs; never connects to a network"
)]
#[command(
    after_help = "Standard output contains only the result. Exit codes: synod-wallet-cold exit-codes"
)]
struct Cli {
    #[command(flatten, next_help_heading = GLOBAL_OPTIONS)]
    common: CommonArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a wallet from new or existing seed words
    Create(create::CreateArgs),
    /// List the wallets
    List,
    /// Show a wallet's descriptors and other public information
    Info(wallets::InfoArgs),
    /// Generate, list and verify addresses
    #[command(subcommand)]
    Address(address::AddressCommand),
    /// Review, sign and combine PSBTs
    #[command(subcommand)]
    Psbt(psbt::PsbtCommand),
    /// Create contracts of keys, hash locks and timelocks, and keys for them
    #[command(subcommand)]
    Contract(contract::ContractCommand),
    /// Sign and verify messages (BIP322)
    #[command(subcommand)]
    Message(message::MessageCommand),
    /// List hardware signers and export their descriptors (requires HWI)
    #[command(subcommand)]
    Signer(signer::SignerCommand),
    /// Export descriptors and public keys
    #[command(subcommand)]
    Export(export::ExportCommand),
    /// Label addresses, transactions and coins
    #[command(subcommand)]
    Label(label::LabelCommand),
    /// Rename a wallet
    Rename(manage::RenameArgs),
    /// Delete a wallet
    Delete(manage::DeleteArgs),
    /// Back up a wallet to one encrypted file
    Backup(backup::BackupArgs),
    /// Restore a wallet from a backup file
    Restore(backup::RestoreArgs),
    /// Show the seed words, for a backup
    Seed,
    /// Change the password
    Passwd(passwd::PasswdArgs),
    /// Generate shell completions
    Completions(completions::CompletionsArgs),
    /// List the exit codes
    ExitCodes,
}

/// Describes the command line, for man pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    Cli::command()
}

/// Runs the command line of this process.
pub fn run() -> ExitCode {
    let (cli, as_json) =
        match parse::<Cli>(command(), &Vec::from_iter(std::env::args_os()), |_| None) {
            Ok(parsed) => parsed,
            Err(exit) => return exit,
        };
    let invocation = Invocation::new("synod-wallet-cold", &cli.common);
    output::print(invocation.complete(execute(cli)), as_json)
}

fn execute(cli: Cli) -> Result<Output, Failure> {
    let session = cli.common.session()?;
    let only_reads = match &cli.command {
        Command::Export(command) => !matches!(command, export::ExportCommand::Key(_)),
        Command::List | Command::Info(_) | Command::Completions(_) | Command::ExitCodes => true,
        _ => false,
    };
    if !only_reads {
        session.home.check_user()?;
    }
    match cli.command {
        Command::Create(args) => create::run(&session, &args),
        Command::List => wallets::list(&session, &[]),
        Command::Info(args) => wallets::show(&session, &args),
        Command::Address(command) => address::run(&session, &command),
        Command::Psbt(command) => psbt::run(&session, &command),
        Command::Contract(command) => contract::run(&session, &command),
        Command::Message(command) => message::run(&session, &command),
        Command::Signer(command) => signer::run(&command),
        Command::Export(command) => export::run(&session, &command),
        Command::Label(command) => label::run(&session, &command),
        Command::Rename(args) => manage::rename(&session, &args),
        Command::Delete(args) => manage::delete(&session, &args),
        Command::Backup(args) => backup::run(&session, &args),
        Command::Restore(args) => Ok(backup::restored_output(&backup::restore(&session, &args)?)),
        Command::Seed => seed::run(&session),
        Command::Passwd(args) => passwd::run(&session, &args),
        Command::Completions(args) => Ok(completions::output(&args, Cli::command())),
        Command::ExitCodes => Ok(exit_codes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_tree_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_password_is_not_accepted_as_a_command_line_argument() {
        assert!(Cli::try_parse_from(["x", "list", "--password", "secret"]).is_err());
    }
}
