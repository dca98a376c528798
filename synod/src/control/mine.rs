//! `synod mine`: mines blocks immediately, with the transactions in all nodes' mempools.

mod finality;
mod progress;
mod source;

use std::collections::HashSet;
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::future::{BoxFuture, join_all, try_join_all};
use reqwest::Method;
use serde_json::json;
use synod_api::control::{MineNetworkBlocks, NetworkBlocks};
use synod_api::miner::{MAX_MINE_BLOCKS, MinedBlock};
use synod_api::node::MempoolEntry;
use synod_api::{AmountSat, HashHex, NodeClient};
use synod_explorer::ExplorerHandle;
use synod_miner::MinerHandle;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::source::{Source, has_free_blocks};
use super::condition::Condition;
use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, outside_validators, quorum, resolve, step};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The target duration of one mining request; the batch size adapts to it.
const REQUEST_TIME: Duration = Duration::from_secs(2);
/// The initial batch size at minimum difficulty.
const FREE_BATCH: u32 = 128;
/// The initial batch size for empty blocks that are signed.
const SIGNED_BATCH: u32 = 32;
/// The timeout for all nodes and the explorer to have the last block.
const SPREAD_LIMIT: Duration = Duration::from_secs(60);
/// How long the explorer of this process is watched before the services are asked for the block.
const WATCH_LIMIT: Duration = Duration::from_millis(500);
/// The timeout for payments to get from the other nodes to the one that mines.
const GATHER_LIMIT: Duration = Duration::from_secs(1);
/// The timeout for the node that mines to get the blocks of the others.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(10);
/// How often its height is read meanwhile.
const CATCH_UP_POLL: Duration = Duration::from_millis(20);
/// The entries of a mempool that are read at once.
const MEMPOOL_PAGE: u32 = 1000;

/// Arguments of `synod mine`.
#[derive(Args)]
pub struct MineArgs {
    /// How many blocks.
    #[arg(default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_MINE_BLOCKS)))]
    pub(crate) blocks: u32,
    /// The payout address or wallet [default: the miner's].
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) to: Option<String>,
    /// Mine on this node, such as one behind a partition, and wait for its side alone.
    #[arg(long, value_name = "NAME")]
    pub(crate) node: Option<String>,
    /// Mine on until the last of these blocks is final; under pow, until it has six confirmations.
    #[arg(long)]
    pub(crate) until_final: bool,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

/// Mines, and returns when all nodes and the explorer have the blocks.
///
/// # Errors
/// No network runs, too few members are reachable, or the address is wrong.
pub async fn run(args: &MineArgs) -> Result<CommandOutput, Failure> {
    let mut to = args.to.clone();
    let warnings = match &mut to {
        Some(to) => resolve::address(&args.network, to).await?,
        None => Vec::new(),
    };
    let request = MineNetworkBlocks {
        blocks: args.blocks,
        to,
        node: args.node.clone(),
    };
    outside_validators::warn_before_moving_clock(&args.network).await;
    let path = match args.until_final {
        true => "mine?cancel_on_disconnect=true&until_final=true",
        false => "mine?cancel_on_disconnect=true",
    };
    let mining = step::request(&args.network, Method::POST, path, &request);
    let mined: NetworkBlocks = progress::show_while(args, mining).await?;
    let text = match mined.blocks.as_slice() {
        [] => String::new(),
        [only] => format!("mined block {only}"),
        all @ [.., last] => format!("mined {} blocks, the last is {last}", all.len()),
    };
    Ok(CommandOutput::new(json!(mined), text).warn(warnings))
}

/// A request for blocks, and what it uses of the network's process.
pub(crate) struct Job<'a> {
    pub(crate) request: &'a MineNetworkBlocks,
    /// Whether to mine on until the last requested block is final.
    pub(crate) until_final: bool,
    pub(crate) explorer: &'a ExplorerHandle,
    pub(crate) miner: &'a MinerHandle,
    /// Waits until the wallets have reacted to the blocks so far.
    pub(crate) settle: &'a (dyn Fn() -> BoxFuture<'a, ()> + Sync),
    /// Ends the job early; the blocks so far stay.
    pub(crate) cancelled: &'a CancellationToken,
}

/// Executes the step that [`run`] requests.
pub(crate) async fn execute(
    network: &NetworkArgs,
    job: &Job<'_>,
) -> Result<NetworkBlocks, Failure> {
    let mut network = RunningNetwork::find(network).await?;
    let source = Source::of(&mut network.services, job).await?;
    quorum::require(network.services.clone(), mine(&mut network, &source, job)).await
}

async fn mine(
    network: &mut RunningNetwork,
    source: &Source,
    job: &Job<'_>,
) -> Result<NetworkBlocks, Failure> {
    let node = match source {
        Source::Node(node, ..) => node.clone(),
        Source::Miner(_) | Source::Signers(..) => network.services.first_node()?.clone(),
    };
    catch_up(&network.services, &node).await;
    if matches!(source, Source::Node(..)) {
        gather_payments(network, &node).await?;
    }
    let is_signed = matches!(source, Source::Signers(..));
    let mut wanted = job.request.blocks;
    let mut mined = Vec::new();
    if is_signed {
        sign_blocks(source, &node, wanted, job, &mut mined).await?;
    } else {
        if job.until_final {
            wanted += finality::POW_CONFIRMATIONS - 1;
        }
        let is_free = wanted > 1
            && matches!(source, Source::Node(..))
            && has_free_blocks(&network.services).await;
        let batch = if is_free { FREE_BATCH } else { 1 };
        mine_batches(source, wanted, batch, job, &mut mined).await?;
    }
    if is_signed && job.until_final {
        finality::mine_on(network, source, job, &mut mined).await?;
    }
    if let Some(&last) = mined.last() {
        let counted = async {
            if let Source::Node(_, _, Some(miner)) = source
                && let Some(block) = mined_block(&node, last).await
            {
                miner.count_found(count(&mined), block);
            }
        };
        let ((), shown) = tokio::join!(counted, wait_for_block(network, job.explorer, last));
        shown?;
    }
    Ok(NetworkBlocks { blocks: mined })
}

/// Has blocks signed. While there are payments they come one by one, so that the next block includes what wallets send
/// in response to the last one. The empty ones after that come in batches, also for the explorer.
async fn sign_blocks(
    source: &Source,
    node: &NodeClient,
    wanted: u32,
    job: &Job<'_>,
    mined: &mut Vec<HashHex>,
) -> Result<(), Failure> {
    loop {
        mined.extend(source.mine(1).await?);
        if count(mined) >= wanted || job.cancelled.is_cancelled() {
            return Ok(());
        }
        (job.settle)().await;
        if node.chain().await.is_ok_and(|it| it.mempool_count == 0) {
            break;
        }
    }
    let _burst = job.explorer.expect_blocks();
    mine_batches(source, wanted, SIGNED_BATCH, job, mined).await
}

/// Adds blocks to `mined` until it has the wanted number, with a first request for `batch`.
async fn mine_batches(
    source: &Source,
    wanted: u32,
    mut batch: u32,
    job: &Job<'_>,
    mined: &mut Vec<HashHex>,
) -> Result<(), Failure> {
    while count(mined) < wanted && !job.cancelled.is_cancelled() {
        let (started, size) = (Instant::now(), batch.min(wanted - count(mined)));
        // The miner stops with its connection. The other sources finish their batch.
        tokio::select! {
            blocks = source.mine(size) => mined.extend(blocks?),
            () = job.cancelled.cancelled(), if matches!(source, Source::Miner(_)) => {}
        }
        // Where blocks cost work, many in one request would take longer than a request may.
        batch = if started.elapsed() < REQUEST_TIME {
            batch.saturating_mul(2).min(MAX_MINE_BLOCKS)
        } else {
            (batch / 2).max(1)
        };
    }
    Ok(())
}

/// Waits until all nodes and the explorer have a block.
async fn wait_for_block(
    network: &mut RunningNetwork,
    explorer: &ExplorerHandle,
    hash: HashHex,
) -> Result<(), Failure> {
    // Speed: the explorer is usually the last to have the block, so that the other nodes need one request each.
    let is_shown = network.services.has_explorer
        && timeout(WATCH_LIMIT, explorer.wait_for_tip(hash)).await == Ok(true);
    // A block that the explorer shows is on the chain of the only node.
    if !is_shown || network.services.all_nodes.len() > 1 {
        Condition::Block(hash).wait(network, SPREAD_LIMIT).await?;
    }
    Ok(())
}

/// Waits, up to a limit, until a node has as much work as the other nodes of its side. Blocks that it made right after a
/// restart or a partition would otherwise be stale.
pub(super) async fn catch_up(network: &Services, node: &NodeClient) {
    let others = network.nodes.iter().map(|other| &other.client);
    let others = others.filter(|other| other.root() != node.root());
    let reads: Vec<_> = others.map(work).collect();
    let most = join_all(reads).await.into_iter().flatten().max();
    if most.is_none() {
        return;
    }
    let caught_up = async {
        while work(node).await.is_some_and(|it| Some(it) < most) {
            sleep(CATCH_UP_POLL).await;
        }
    };
    // Connections may be broken on purpose; then the node builds on what it has.
    let _ = timeout(CATCH_UP_LIMIT, caught_up).await;
}

/// Reads the work of a node's chain, big-endian.
async fn work(node: &NodeClient) -> Option<[u8; 32]> {
    Some(node.chain().await.ok()?.chainwork.to_bytes())
}

/// Describes a block as the miner's status does.
async fn mined_block(node: &NodeClient, hash: HashHex) -> Option<MinedBlock> {
    let block = node.block(hash).await.ok()?;
    let reward = block.subsidy_sat.to_sat() + block.fees_sat.map_or(0, AmountSat::to_sat);
    Some(MinedBlock {
        hash,
        height: block.header.height,
        time: block.header.time,
        coinbase_value_sat: AmountSat::new(reward).ok()?,
    })
}

fn count(blocks: &[HashHex]) -> u32 {
    u32::try_from(blocks.len()).unwrap_or(u32::MAX)
}

/// Waits a moment until all nodes have the payments that one of them has now, as the miner does before its blocks.
/// A transaction that a node's policy rejects never arrives.
async fn gather_payments(network: &mut RunningNetwork, miner: &NodeClient) -> Result<(), Failure> {
    if network.services.nodes.len() == 1 {
        return Ok(());
    }
    let others = network.services.nodes.iter().map(|node| &node.client);
    let others = others.filter(|other| other.root() != miner.root());
    let reads: Vec<_> = others.map(mempool).collect();
    let (known, others) = tokio::try_join!(mempool(miner), try_join_all(reads))?;
    let mut missing: Vec<HashHex> = others.into_iter().flatten().collect();
    missing.retain(|txid| !known.contains(txid));
    let started = Instant::now();
    for txid in missing {
        let left = GATHER_LIMIT.saturating_sub(started.elapsed());
        let everywhere = Condition::Transaction {
            txid,
            confirmations: 0,
        };
        match everywhere.wait(network, left).await {
            Err(failure) if failure.exit() != Exit::Timeout => return Err(failure),
            _ => {}
        }
    }
    Ok(())
}

/// Reads the ids of all transactions in a mempool.
pub(super) async fn mempool(node: &NodeClient) -> Result<HashSet<HashHex>, Failure> {
    let entries = mempool_entries(node).await?;
    Ok(entries.iter().map(|entry| entry.txid).collect())
}

/// Reads a mempool, parents before children.
pub(super) async fn mempool_entries(node: &NodeClient) -> Result<Vec<MempoolEntry>, Failure> {
    let (mut found, mut cursor) = (Vec::<MempoolEntry>::new(), None);
    loop {
        let page = node.mempool_entries(cursor.as_deref(), MEMPOOL_PAGE).await;
        let page = page.map_err(|error| Failure::of_request("a mempool cannot be read", &error))?;
        found.extend(page.items);
        cursor = page.next_cursor;
        if cursor.is_none() {
            found.sort_by_key(|entry| entry.ancestor_count);
            return Ok(found);
        }
    }
}
