//! `synod wait`: waits until a condition holds on the whole network.

use std::time::{Duration, Instant};

use clap::Args;
use synod_api::HashHex;
use synod_wallet::resolve::TxidPrefix;
use tokio::time::{sleep, timeout};

use super::condition::Condition;
use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, resolve};
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// How long a wait that has timed out may look for a fee bump to report.
const LAST_SEARCH: Duration = Duration::from_secs(5);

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

/// Waits for the confirmations of exactly this transaction. A fee bump is reported, and ends the wait once it is final.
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
    let outcome = tokio::select! {
        outcome = Box::pin(condition.wait(network, limit)) => outcome,
        bump = Box::pin(final_bump(services, txid, &args)) => {
            let message = format!("{txid} can no longer confirm, since its replacement is final");
            return Err(Failure::new(Exit::Timeout, "timeout", message).hint(advice(bump, &args)));
        }
    };
    match outcome {
        Err(failure) if failure.exit() == Exit::Timeout => {
            let search = Box::pin(resolve::other_attempt(
                &network.services,
                txid,
                args.is_typed,
            ));
            Err(match timeout(LAST_SEARCH, search).await {
                Ok(Some(bump)) => failure.hint(advice(bump, &args)),
                _ => failure,
            })
        }
        outcome => outcome,
    }
}

/// Notes each fee bump of a transaction, and returns the one that becomes final. Until then a reorganization can bring the original back.
async fn final_bump(mut network: Services, txid: HashHex, args: &NetworkArgs) -> HashHex {
    let mut current = txid;
    loop {
        let replaced = Box::pin(resolve::next_attempt(
            network.clone(),
            current,
            args.is_typed,
        ));
        current = tokio::select! {
            next = replaced => next,
            () = until_final(&mut network, current), if current != txid => return current,
        };
        if current != txid {
            args.note(&advice(current, args));
        }
    }
}

async fn until_final(network: &mut Services, txid: HashHex) {
    while is_final(network, txid).await != Some(true) {
        sleep(resolve::SEARCH_INTERVAL).await;
        // The wait itself reports a network that has stopped.
        let _ = network.refresh_states().await;
    }
}

async fn is_final(network: &Services, txid: HashHex) -> Option<bool> {
    let node = network.first_node().ok()?;
    // Correctness: finality is read first. In the other order, the block could be replaced between the two requests.
    let last = node.chain().await.ok()?.finalized?;
    let found = node.transaction(txid).await.ok()?;
    Some(found.confirmations > 0 && found.block?.height <= last.height)
}

fn advice(bump: HashHex, args: &NetworkArgs) -> String {
    let option = if args.is_typed {
        "--follow-bumps"
    } else {
        "follow_bumps=true"
    };
    format!("it was replaced by {bump}; add {option} to wait for that")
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
