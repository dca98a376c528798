//! The command tree of the hot wallet.

use std::{ffi::OsString, io::IsTerminal as _, path::PathBuf, process::ExitCode, time::Duration};

use clap::{Args, CommandFactory, Parser, Subcommand, builder::StringValueParser};
use synod_service::errln;
use synod_wallet_offline::{
    cli::{CommonArgs, GLOBAL_OPTIONS, exit_codes, parse},
    commands::{
        backup as offline_backup, completions, create::CreateArgs, export::ExportCommand,
        manage as offline_manage, message, passwd, seed, signer, wallets,
    },
    exit::{Exit, Failure},
    hints::Invocation,
    output::{self, Output},
};

use crate::commands::{
    HotSession, address, amend, backup, consolidate, contract, create, export, history, label,
    manage, money, payout, psbt, reconcile, record, reserves, retire, send, serve, stake, stamp,
    sweep, treasury, tx,
};
use crate::{
    failure::NO_EXPLORER,
    help, interrupt,
    network::{Given, GivenParser, Network, UNSET_DATA},
    opened::Opened,
};

#[derive(Debug, Parser)]
#[command(
    name = "synod-wallet",
    version,
    about = "Holds, receives and sends coins of a Synod network"
)]
#[command(
    after_help = "Standard output contains only the result. Exit codes: synod-wallet exit-codes"
)]
struct Cli {
    #[command(flatten, next_help_heading = GLOBAL_OPTIONS)]
    common: CommonArgs,
    #[command(flatten, next_help_heading = GLOBAL_OPTIONS)]
    network: NetworkArgs,
    #[command(subcommand)]
    command: Command,
}

/// Options of commands that query the explorer.
#[derive(Debug, Clone, Args)]
struct NetworkArgs {
    /// The network's data directory [default: $SYNOD_DATA, else the nearest .synod, from here upwards]
    #[arg(long, value_name = "DIR", global = true)]
    data: Option<PathBuf>,
    /// URL of the explorer's Esplora API, or several with commas [default: that of the network, else http://127.0.0.1:9332/api]
    #[arg(long, value_name = "URL", global = true, env = "SYNOD_EXPLORER", value_parser = GivenParser(StringValueParser::new()))]
    explorer: Option<Given<String>>,
    /// Timeout of each request to the explorer
    #[arg(long, value_name = "TIME", global = true, default_value = "30s", value_parser = synod_service::seconds_in(1..=3600_u64))]
    explorer_timeout: u64,
    /// Use stored data only; do not contact the explorer
    #[arg(long, global = true)]
    offline: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a wallet from new or existing seed words, or a watch-only wallet
    Create(CreateArgs),
    /// List the wallets
    List {
        /// Also list the local network's wallets; the default for text on a terminal
        #[arg(long)]
        all: bool,
    },
    /// Show a wallet's descriptors and other public information
    Info(wallets::InfoArgs),
    /// Show an unused address, or generate, list and verify addresses
    #[command(alias = "receive")]
    Address {
        #[command(subcommand)]
        command: Option<address::AddressCommand>,
    },
    /// Show the balance
    Balance(wallets::InfoArgs),
    /// List transactions, or export them as CSV
    History(history::HistoryArgs),
    /// List, freeze and unfreeze coins, and release those reserved by a PSBT
    #[command(subcommand)]
    Utxo(money::UtxoCommand),
    /// Send a payment
    #[command(aliases = ["pay", "transfer"])]
    Send(send::SendArgs),
    /// Move the coins of private keys (WIF, descriptors) into this wallet
    Sweep(sweep::SweepArgs),
    /// Merge many coins into few, such as mining rewards
    Consolidate(consolidate::ConsolidateArgs),
    /// Bump the fee of an unconfirmed payment (RBF)
    Bump(amend::BumpArgs),
    /// Cancel an unconfirmed payment by replacing it with one to this wallet
    Cancel(amend::CancelArgs),
    /// Speed up an unconfirmed transaction with a child that pays for it (CPFP)
    Cpfp(amend::CpfpArgs),
    /// Create, review, sign and combine PSBTs
    #[command(subcommand)]
    Psbt(psbt::PsbtCommand),
    /// Sign and verify messages (BIP322)
    #[command(subcommand)]
    Message(message::MessageCommand),
    /// Create and verify proofs of reserves
    #[command(subcommand)]
    Reserves(reserves::ReservesCommand),
    /// Write, read and watch key-value records
    #[command(subcommand)]
    Record(record::RecordCommand),
    /// Bond, delegate, unbond, withdraw and show stake
    #[command(subcommand)]
    Stake(stake::StakeCommand),
    /// Create, fund and spend contracts of keys, hash locks and timelocks
    #[command(subcommand)]
    Contract(contract::ContractCommand),
    /// Timestamp files in one transaction, and verify their receipts
    Stamp(stamp::StampArgs),
    /// Queue payments, and send them in batches
    #[command(subcommand)]
    Payout(payout::PayoutCommand),
    /// List and settle the open steps of a restore
    Reconcile(reconcile::ReconcileArgs),
    /// Manage a wallet service's tokens, approvals and sweep to a cold wallet
    Treasury(treasury::TreasuryArgs),
    /// Show, broadcast and track transactions
    #[command(subcommand)]
    Tx(tx::TxCommand),
    /// List hardware signers and export their descriptors (requires HWI)
    #[command(subcommand)]
    Signer(signer::SignerCommand),
    /// Export descriptors and public keys
    #[command(subcommand)]
    Export(ExportCommand),
    /// Label addresses, transactions and coins
    #[command(subcommand)]
    Label(label::LabelCommand),
    /// Rename a wallet
    Rename(offline_manage::RenameArgs),
    /// Move all coins and labels to another wallet, and issue no more addresses
    Retire(retire::RetireArgs),
    /// Delete a wallet
    Delete(offline_manage::DeleteArgs),
    /// Back up a wallet to one encrypted file
    Backup(offline_backup::BackupArgs),
    /// Restore a wallet from a backup file
    Restore(offline_backup::RestoreArgs),
    /// Show the seed words, for a backup
    Seed,
    /// Change the password
    Passwd(passwd::PasswdArgs),
    /// Sync the wallet with the explorer
    Sync(money::SyncArgs),
    /// Serve the wallets over REST until Ctrl-C
    Serve(serve::ServeArgs),
    /// Generate shell completions
    Completions(completions::CompletionsArgs),
    /// List the exit codes
    ExitCodes,
}

/// Describes the command line, for man pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    help::grouped(Cli::command(), "synod-wallet")
}

/// Runs the command line of this process.
pub fn run() -> ExitCode {
    run_with("synod-wallet", &Vec::from_iter(std::env::args_os()), |_| {
        None
    })
}

/// Runs a command line, whose hints name `program`.
/// `command_tip` may explain an unknown command that this program has elsewhere.
pub fn run_with(
    program: &'static str,
    words: &[OsString],
    command_tip: fn(&str) -> Option<String>,
) -> ExitCode {
    let layout = if help::is_brief(words) {
        help::brief
    } else {
        help::grouped
    };
    let (mut cli, as_json) = match parse::<Cli>(layout(Cli::command(), program), words, command_tip)
    {
        Ok(parsed) => parsed,
        Err(exit) => return exit,
    };
    let is_service = matches!(cli.command, Command::Serve(_));
    if is_service {
        // `serve` has its own `--data`: the directory of its token.
        cli.network.data = None;
    }
    if let Command::Info(args) | Command::Balance(args) = &cli.command {
        cli.common.home.wallet = args.name.clone().or(cli.common.home.wallet);
    }
    let invocation = Invocation::new(program, &cli.common)
        .with(
            "--explorer",
            "SYNOD_EXPLORER",
            cli.network.explorer.as_ref().map(|it| &it.value),
        )
        .with("--data", "SYNOD_DATA", cli.network.data.as_ref());
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            return output::print(Err(Failure::new(Exit::Internal, "runtime", error)), as_json);
        }
    };
    let opened = Opened::default();
    let outcome = runtime.block_on(async {
        let command = Box::pin(execute(cli, &invocation, &opened));
        // The service turns Ctrl-C into an orderly stop by itself.
        if is_service {
            return command.await;
        }
        interrupt::abortable(command, as_json).await
    });
    let is_interrupted = outcome
        .as_ref()
        .is_err_and(|it| it.exit() == Exit::Interrupted);
    let exit = output::print(invocation.complete(outcome), as_json);
    // Closing would wait for the statement that was interrupted.
    if !is_interrupted {
        runtime.block_on(opened.close());
    }
    // An interrupted request of the blocking client must not keep the process.
    runtime.shutdown_background();
    exit
}

/// Selects the network and the wallet directory.
fn session(cli: &Cli, invocation: &Invocation) -> Result<HotSession, Failure> {
    let network = Network::select(cli.network.explorer.as_ref(), cli.network.data.as_deref())?;
    // These could store a payment for the network that was used last, or would never reach the selected one.
    if matches!(
        cli.command,
        Command::Send(_) | Command::Payout(_) | Command::Serve(_)
    ) {
        network.check_exists()?;
    }
    let is_about_directory = matches!(
        cli.command,
        Command::Create(_)
            | Command::List { .. }
            | Command::Rename(_)
            | Command::Delete(_)
            | Command::Restore(_)
            | Command::Treasury(_)
            | Command::Serve(_)
    );
    let timeout = Duration::from_secs(cli.network.explorer_timeout);
    let mut hot = HotSession::new(&cli.common, network, timeout, invocation.clone())?;
    hot.offline = cli.network.offline;
    if !is_about_directory {
        hot.select_wallet()?;
    }
    if !matches!(cli.command, Command::Serve(_)) && !only_reads(&cli.command) {
        hot.session.home.check_user()?;
    }
    Ok(hot)
}

/// Returns whether a command creates no file among the wallets, except by [`HotSession::open`].
fn only_reads(command: &Command) -> bool {
    match command {
        Command::Export(command) => !matches!(command, ExportCommand::Key(_)),
        Command::Treasury(_)
        | Command::List { .. }
        | Command::Info(_)
        | Command::Balance(_)
        | Command::History(_)
        | Command::Stake(stake::StakeCommand::Validators)
        | Command::Completions(_)
        | Command::ExitCodes => true,
        _ => false,
    }
}

/// Suggests a wallet of the network when the user has none. It is never selected by default, since it could then pay by accident.
fn suggest_wallet(hot: &HotSession, failure: Failure) -> Failure {
    if failure.code() == "wallet-not-found"
        && hot.session.wallet.is_none()
        && let Some(name) = hot.network_names().first()
    {
        return failure.hint(format!(
            "select a wallet of the network, as with -w {name}; `synod-wallet list --all` shows them"
        ));
    }
    failure
}

/// Fits the hint for an explorer that does not respond to the command and to how its network was selected.
fn suggest_explorer(hot: &HotSession, works_offline: bool, failure: Failure) -> Failure {
    match failure.hint_text() {
        Some(NO_EXPLORER) if hot.local.overrides_explorer_variable() => {
            failure.hint(format!("start the network with `synod up`; {UNSET_DATA}"))
        }
        Some(NO_EXPLORER) if works_offline => {
            failure.hint(format!("{NO_EXPLORER}; --offline uses stored data"))
        }
        _ => failure,
    }
}

async fn execute(
    mut cli: Cli,
    invocation: &Invocation,
    opened: &Opened,
) -> Result<Output, Failure> {
    if let Command::Serve(args) = &mut cli.command {
        args.load(&mut cli.common.home.dir, &mut cli.network.explorer)?;
    }
    let mut hot = session(&cli, invocation)?;
    hot.opened = opened.clone();
    if let Command::List { all } = &mut cli.command {
        *all |= !hot.as_json && std::io::stdout().is_terminal();
    }
    let mut names = match &cli.command {
        Command::List { all: true } => Vec::from_iter(hot.network_names()),
        Command::List { all: false } => Vec::new(),
        Command::Create(args) => vec![args.name.clone()],
        _ => Vec::from_iter(
            hot.session
                .home
                .find(hot.session.wallet.as_deref())
                .map(|(name, _)| name.as_str().to_owned()),
        ),
    };
    let what = match &cli.command {
        // It names its recipient.
        Command::Send(_) => None,
        Command::Bump(_) => Some("Replaced the payment"),
        Command::Cancel(_) => Some("Sent the cancellation"),
        _ => Some("Sent the transaction"),
    };
    // The warning precedes the review of a payment. That of `create` has to follow the command.
    if !hot.as_json && !matches!(cli.command, Command::Create(_)) {
        for warning in names.drain(..).filter_map(|name| hot.name_clash(&name)) {
            errln!("warning: {}", invocation.complete_text(&warning));
        }
    }
    let works_offline = matches!(
        cli.command,
        Command::Address { .. }
            | Command::Balance(_)
            | Command::History(_)
            | Command::Utxo(_)
            | Command::Label(_)
            | Command::Send(_)
            | Command::Psbt(_)
    );
    let outcome = Box::pin(dispatch(hot.clone(), cli.command)).await;
    let outcome = outcome.map_err(|failure| suggest_explorer(&hot, works_offline, failure));
    let mut output = outcome
        .map_err(|failure| suggest_wallet(&hot, failure).with_warnings(hot.take_warnings()))?;
    if let Some(what) = what {
        output = hot.announce(output, what);
    }
    Ok(output
        .warn_all(hot.take_warnings())
        .warn_all(names.iter().filter_map(|name| hot.name_clash(name))))
}

async fn dispatch(hot: HotSession, command: Command) -> Result<Output, Failure> {
    match command {
        Command::Create(args) => create::run(&hot, &args).await,
        Command::Address { command } => {
            address::run(&hot, &command.unwrap_or(address::AddressCommand::Unused)).await
        }
        Command::Balance(_) => money::balance(&hot).await,
        Command::History(args) => history::run(&hot, &args).await,
        Command::Label(command) => label::run(&hot, &command).await,
        Command::Rename(args) => manage::rename(&hot, &args).await,
        Command::Retire(args) => Box::pin(retire::run(&hot, &args)).await,
        Command::Delete(args) => manage::delete(&hot, &args).await,
        Command::Backup(args) => backup::run(&hot, &args).await,
        Command::Restore(args) => backup::restore(&hot, &args).await,
        Command::Utxo(command) => money::utxo(&hot, &command).await,
        Command::Send(args) => send::send(&hot, &args).await,
        Command::Sweep(args) => sweep::run(&hot, &args).await,
        Command::Consolidate(args) => consolidate::run(&hot, &args).await,
        Command::Bump(args) => amend::bump(&hot, &args).await,
        Command::Cancel(args) => amend::cancel(&hot, &args).await,
        Command::Cpfp(args) => amend::cpfp(&hot, &args).await,
        Command::Psbt(command) => psbt::run(&hot, command).await,
        Command::Reserves(command) => reserves::run(&hot, &command).await,
        Command::Record(command) => record::run(&hot, command).await,
        Command::Stake(command) => stake::run(&hot, command).await,
        Command::Contract(command) => contract::run(&hot, &command).await,
        Command::Stamp(args) => stamp::run(&hot, &args).await,
        Command::Payout(command) => payout::run(&hot, command).await,
        Command::Reconcile(args) => reconcile::run(&hot, &args).await,
        Command::Treasury(args) => treasury::run(&hot, args).await,
        Command::Tx(command) => tx::run(&hot, &command).await,
        Command::Serve(args) => serve::run(&hot, &args, hot.local.clone()).await,
        Command::Sync(args) => money::sync(&hot, &args).await,
        Command::List { all: false } => wallets::list(&hot.session, &[]),
        Command::List { all: true } => wallets::list(&hot.session, &hot.network_wallets()),
        Command::Info(args) => wallets::show(&hot.session, &args),
        Command::Message(command) => match &command {
            message::MessageCommand::Sign(args) => address::sign_message(&hot, args).await,
            message::MessageCommand::Verify(_) => message::run(&hot.session, &command),
        },
        Command::Signer(command) => signer::run(&command),
        Command::Export(command) => export::run(&hot, &command).await,
        Command::Seed => seed::run(&hot.session),
        Command::Passwd(args) => passwd::run(&hot.session, &args),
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
        assert!(Cli::try_parse_from(["x", "balance", "--password", "secret"]).is_err());
    }
}
