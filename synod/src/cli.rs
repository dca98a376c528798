//! The command line of `synod`.

mod help;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use synod_lab::commands::{attack, compare, sim};
use synod_wallet::help::{is_brief, print, suggest};

use crate::control::{
    balance, block, down, env, faucet, fees, load, logs, members, mempool, mine, net, node, reorg,
    snapshot, status, time, tx, wait,
};
use crate::failure::{Exit, Failure};
use crate::output::{self, CommandOutput};
use crate::{compat, doctor, health, lab, manuals, scenario, top, up, wallet};

/// Private Bitcoin-format networks on one machine: nodes, miner, explorer and wallets.
#[derive(Parser)]
#[command(name = "synod", version, about)]
enum Cli {
    #[command(flatten)]
    Own(Box<Command>),
    /// Create wallets, send and receive coins, sign PSBTs and stake.
    Wallet(wallet::WalletArgs),
    /// Call a JSON-RPC method of Bitcoin Core on a running network.
    Rpc(compat::rpc::RpcArgs),
}

#[derive(Subcommand)]
enum Command {
    /// Bring up a network and keep it running until Ctrl-C.
    Up(Box<up::UpArgs>),
    /// Stop a network.
    Down(down::DownArgs),
    /// Show the services of a running network.
    Status(status::StatusArgs),
    /// Print the URLs and the token as variables: eval "$(synod env)".
    Env(env::EnvArgs),
    /// Watch nodes, tips, mempools, miners and validators on one page of the terminal.
    Top(top::TopArgs),
    /// Show what a network in the background has logged.
    Logs(logs::LogsArgs),
    /// Mine blocks now.
    Mine(mine::MineArgs),
    /// Replace the last blocks by a competing branch, unless they are final.
    Reorg(reorg::ReorgArgs),
    /// Add, stop, pause and start individual nodes.
    #[command(subcommand)]
    Node(node::NodeCommand),
    /// Partition the network, add delay or packet loss, make a service fail, or heal it.
    #[command(subcommand)]
    Net(net::NetCommand),
    /// Save a snapshot of the whole network, or revert to one.
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    /// Show or change the members of a permissioned network (bft, raft, paxos).
    Members(members::MembersArgs),
    /// Send coins of a running network to a wallet or an address.
    Faucet(faucet::FaucetArgs),
    /// Show the balance of a wallet or of any address.
    Balance(balance::BalanceArgs),
    /// Show a block and its transactions.
    Block(block::BlockArgs),
    /// Show a transaction, double-spend it, or drop it from all mempools.
    #[command(subcommand)]
    Tx(tx::TxCommand),
    /// Show the fee estimates, or set the rate that they report.
    #[command(subcommand)]
    Fees(fees::FeesCommand),
    /// Show the mempool, or fill it so that cheap payments wait.
    #[command(subcommand)]
    Mempool(mempool::MempoolCommand),
    /// Send payments to the nodes at a steady rate.
    Load(load::LoadArgs),
    /// Wait until the whole network has reached a height, a confirmation or finality.
    Wait(wait::WaitArgs),
    /// Show or change the time of a network.
    #[command(subcommand)]
    Time(time::TimeCommand),
    /// Run the steps of a scenario file on a new network, and check each result.
    #[command(subcommand)]
    Scenario(scenario::ScenarioCommand),
    /// Take the place of bitcoind, bitcoin-cli and electrs in existing tests.
    #[command(subcommand)]
    Compat(compat::CompatCommand),
    /// Check why a node or validator makes no progress, and which third-party clients work.
    Doctor(doctor::DoctorArgs),
    /// Compare all consensus engines on the same payments, in simulated networks that run the real code.
    Compare(compare::CompareArgs),
    /// Attack simulated networks that run the real code, and compare the outcome with the published odds.
    #[command(subcommand)]
    Attack(attack::AttackCommand),
    /// Search for simulated runs that violate an invariant, and replay them.
    #[command(subcommand)]
    Sim(sim::SimCommand),
    /// Check whether a service is ready; for container health checks.
    Health(health::HealthArgs),
    /// Write man pages and shell completions of all programs.
    Manuals(manuals::ManualsArgs),
}

/// Describes the command line, for man pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    help::grouped(Cli::command())
}

fn parse(words: &[OsString]) -> Result<Cli, clap::Error> {
    let command = if is_brief(words) {
        help::brief(Cli::command())
    } else {
        command()
    };
    let tip = |name: &str| match words.get(1)?.to_str()? {
        "tx" => help::tx_tip(name),
        first if first == name => help::tip(name),
        first => help::value_tip(first, name),
    };
    let matches = synod_cli_output::help::try_matches(command, &help::with_defaults(words))
        .map_err(|error| suggest(error, words, tip))?;
    Cli::from_arg_matches(&matches)
}

/// Runs the command that the process was given, and prints how it ended.
pub fn run() -> ExitCode {
    let words: Vec<OsString> = std::env::args_os().collect();
    if let Some(ended) = compat::dispatch(&words) {
        return ended;
    }
    let as_json = words.iter().any(|word| word == "--json");
    let command = match parse(&words) {
        Ok(Cli::Wallet(args)) => return wallet::run(args, compat::rpc::method_tip),
        Ok(Cli::Rpc(args)) => return compat::rpc::run(&args),
        Ok(Cli::Own(command)) => *command,
        Err(error) if as_json && error.use_stderr() => {
            let message = error.to_string();
            let message = message.trim_start_matches("error: ").trim_end();
            let failure = Failure::new(Exit::Usage, "usage", message);
            return output::print(&Err(failure), true);
        }
        // Prints help, the version, or what is wrong.
        Err(error) => {
            let _ = print(&error, is_brief(&words));
            return ExitCode::from(if error.use_stderr() {
                Exit::Usage
            } else {
                Exit::Ok
            } as u8);
        }
    };
    if let Command::Balance(args) = &command
        && let Some(arguments) = args.wallet_command()
    {
        return wallet::run(wallet::WalletArgs { arguments }, compat::rpc::method_tip);
    }
    output::print(&execute(command, &words), as_json)
}

#[tokio::main]
async fn execute(command: Command, words: &[OsString]) -> Result<CommandOutput, Failure> {
    match command {
        Command::Up(args) => up::run(up::with_file(&args, words)?).await?,
        Command::Health(args) => health::run(&args).await?,
        Command::Manuals(args) => manuals::run(&args)?,
        Command::Compat(command) => return Ok(compat::run(&command)?),
        Command::Doctor(args) => return doctor::run(&args).await,
        Command::Scenario(command) => return scenario::run(&command).await,
        Command::Down(args) => return down::run(&args).await,
        Command::Status(args) => return status::run(&args).await,
        Command::Env(args) => return env::run(&args).await,
        Command::Top(args) => return top::run(&args).await,
        Command::Load(args) => return load::run(&args).await,
        Command::Logs(args) => return logs::run(&args).await,
        Command::Mine(args) => return mine::run(&args).await,
        Command::Reorg(args) => return reorg::run(&args).await,
        Command::Node(command) => return node::run(&command).await,
        Command::Net(command) => return net::run(&command).await,
        Command::Snapshot(command) => return snapshot::run(&command).await,
        Command::Members(args) => return members::run(&args).await,
        Command::Attack(command) => return lab::run(|| attack::run(&command)),
        Command::Sim(command) => return lab::run(|| sim::run(&command)),
        Command::Compare(args) => return lab::run(|| compare::run(&args)),
        Command::Faucet(args) => return faucet::run(&args).await,
        Command::Balance(args) => return balance::run(&args).await,
        Command::Block(args) => return block::run(&args).await,
        Command::Tx(command) => return tx::run(&command).await,
        Command::Fees(command) => return fees::run(&command).await,
        Command::Mempool(command) => return mempool::run(&command).await,
        Command::Wait(args) => return wait::run(&args).await,
        Command::Time(command) => return time::run(&command).await,
    }
    Ok(CommandOutput::printed())
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_tree_is_consistent() {
        super::command().debug_assert();
    }
}
