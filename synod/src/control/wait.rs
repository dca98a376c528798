//! `synod wait`: waits until a condition holds on the whole network.

use std::io::{IsTerminal as _, stderr};
use std::time::{Duration, Instant};

use clap::Args;
use synod_api::HashHex;
use synod_wallet::resolve::TxidPrefix;
use tokio::time::timeout;

use super::condition::Condition;
use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, resolve};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod wait`.
#[derive(Args)]
pub struct WaitArgs {
    #[command(flatten)]
    pub(crate) target: WaitTarget,
    /// How many confirmations the transaction needs; 0 waits until it is in every mempool.
    #[arg(long, value_name = "N", default_value_t = 1, conflicts_with_all = ["height", "synced", "is_final"])]
    pub(crate) conf: u32,
    /// Also accept a fee bump that replaces the transaction.
    #[arg(long, conflicts_with_all = ["height", "synced", "is_final"])]
    pub(crate) follow_bumps: bool,
    /// The timeout, such as 90s or 10m.
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

/// What is waited for, on all nodes and in the explorer.
#[derive(Args)]
#[group(required = true, multiple = false)]
pub(crate) struct WaitTarget {
    /// A chain of at least this height.
    #[arg(long, value_name = "H")]
    pub(crate) height: Option<u32>,
    /// Confirmations of this transaction.
    #[arg(long, value_name = "TXID")]
    pub(crate) tx: Option<TxidPrefix>,
    /// The same tip everywhere.
    #[arg(long)]
    pub(crate) synced: bool,
    /// Finality of the current tip (engines pos and dpos).
    #[arg(long = "final")]
    pub(crate) is_final: bool,
}

/// Waits for the condition, and reports what was reached.
///
/// # Errors
/// No network runs, the wait timed out, or the condition can never hold on this network.
pub async fn run(args: &WaitArgs) -> Result<CommandOutput, Failure> {
    let started = Instant::now();
    let finding = timeout(args.timeout, RunningNetwork::find(&args.network)).await;
    let mut network = finding.map_err(|_| {
        let message = format!(
            "the time limit of {:?} has passed: the network is starting",
            args.timeout
        );
        Failure::new(Exit::Timeout, "timeout", message)
    })??;
    let condition = match &args.target {
        WaitTarget {
            height: Some(height),
            ..
        } => Condition::Height(*height),
        WaitTarget { tx: Some(txid), .. } => {
            let txid = resolve::txid(&args.network, txid).await?;
            let left = args.timeout.saturating_sub(started.elapsed());
            return if args.follow_bumps {
                for_payment(&mut network, txid, args.conf, left).await
            } else {
                for_transaction(&mut network, txid, args.conf, left).await
            };
        }
        WaitTarget { is_final: true, .. } => final_tip(&network.services).await?,
        _ => Condition::Synced,
    };
    let left = args.timeout.saturating_sub(started.elapsed());
    condition.wait(&mut network, left).await
}

/// Waits for the confirmations of exactly this transaction. A terminal gets a note when its fee is bumped.
async fn for_transaction(
    network: &mut RunningNetwork,
    txid: HashHex,
    confirmations: u32,
    limit: Duration,
) -> Result<CommandOutput, Failure> {
    let (args, services) = (network.args.clone(), network.services.clone());
    let condition = Condition::Transaction {
        txid,
        confirmations,
    };
    let mut reached = Box::pin(condition.wait(network, limit));
    if args.is_typed && stderr().is_terminal() {
        tokio::select! {
            outcome = &mut reached => return outcome,
            next = Box::pin(resolve::next_attempt(services, txid, true)) => {
                args.note(&format!("it was replaced by {next}; add --follow-bumps to wait for that"));
            }
        }
    }
    reached.await
}

/// Waits for the confirmations of a transaction, or of the fee bump that takes its place.
async fn for_payment(
    network: &mut RunningNetwork,
    requested: HashHex,
    confirmations: u32,
    limit: Duration,
) -> Result<CommandOutput, Failure> {
    let (started, mut txid) = (Instant::now(), requested);
    loop {
        let condition = Condition::Transaction {
            txid,
            confirmations,
        };
        let replaced = Box::pin(resolve::next_attempt(
            network.services.clone(),
            txid,
            network.args.is_typed,
        ));
        tokio::select! {
            reached = condition.wait(network, limit.saturating_sub(started.elapsed())) => {
                let note = format!("{requested} was replaced by {txid}, which makes the same payment");
                return Ok(reached?.warn((txid != requested).then_some(note)));
            }
            next = replaced => txid = next,
        }
    }
}

/// Returns the condition that the current tip is final.
async fn final_tip(network: &Services) -> Result<Condition, Failure> {
    let chain = network.first_node()?.chain().await;
    let chain = chain.map_err(|error| Failure::of_request("the node does not respond", &error))?;
    if chain.finalized.is_none() {
        let message = format!(
            "no block of a network of engine {} is ever final",
            chain.engine
        );
        return Err(Failure::new(Exit::Refused, "no-finality", message)
            .hint("wait for confirmations with --tx TXID --conf N"));
    }
    Ok(Condition::Final(chain.height))
}
