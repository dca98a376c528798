//! `synod mine`: mines blocks immediately, with the transactions in all nodes' mempools.

mod progress;

use std::collections::HashSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use reqwest::Method;
use serde_json::json;
use synod_api::control::{MineNetworkBlocks, NetworkBlocks};
use synod_api::miner::{MAX_MINE_BLOCKS, MinedBlock, MiningPolicy};
use synod_api::node::MempoolEntry;
use synod_api::{AmountSat, HashHex, MinerClient, NodeClient};
use synod_explorer::ExplorerHandle;
use synod_miner::MinerHandle;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::condition::Condition;
use super::network::{RunningNetwork, Services};
use super::{NetworkArgs, obstacle, outside_validators, produce, quorum, resolve, step};
use crate::defaults::{FAUCET_BLOCKS, HARDEST_BITS};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// The target duration of one mining request; the batch size adapts to it.
const REQUEST_TIME: Duration = Duration::from_secs(2);
/// The initial batch size at minimum difficulty.
const FREE_BATCH: u32 = 128;
/// From this many such blocks on, the node mines them even beside a miner that is not idle.
const BULK_BLOCKS: u32 = 10;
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
    let path = "mine?cancel_on_disconnect=true";
    let mining = step::request(&args.network, Method::POST, path, &request);
    let mined: NetworkBlocks = progress::show_while(args, mining).await?;
    let text = match mined.blocks.as_slice() {
        [] => String::new(),
        [only] => format!("mined block {only}"),
        all @ [.., last] => format!("mined {} blocks, the last is {last}", all.len()),
    };
    Ok(CommandOutput::new(json!(mined), text).warn(warnings))
}

/// Executes the step that [`run`] requests. If it is cancelled, the blocks so far stay.
pub(crate) async fn execute(
    network: &NetworkArgs,
    explorer: &ExplorerHandle,
    miner: &MinerHandle,
    args: &MineNetworkBlocks,
    cancelled: &CancellationToken,
) -> Result<NetworkBlocks, Failure> {
    let mut network = RunningNetwork::find(network).await?;
    let source = Source::of(&mut network.services, miner, args).await?;
    quorum::require(
        network.services.clone(),
        mine(&mut network, explorer, &source, args, cancelled),
    )
    .await
}

async fn mine(
    network: &mut RunningNetwork,
    explorer: &ExplorerHandle,
    source: &Source,
    args: &MineNetworkBlocks,
    cancelled: &CancellationToken,
) -> Result<NetworkBlocks, Failure> {
    let node = match source {
        Source::Node(node, ..) => node,
        Source::Miner(_) | Source::Signers(..) => network.services.first_node()?,
    };
    catch_up(&network.services, node).await;
    if let Source::Node(node, ..) = source {
        gather_payments(network, node).await?;
    }
    let mut mined: Vec<HashHex> = Vec::new();
    let is_free = args.blocks > 1
        && matches!(source, Source::Node(..))
        && has_free_blocks(&network.services).await;
    let mut batch = if is_free { FREE_BATCH } else { 1 };
    while let Some(left) = args.blocks.checked_sub(count(&mined)).filter(|it| *it > 0) {
        let started = Instant::now();
        // The miner stops with its connection. The other sources finish their batch.
        tokio::select! {
            blocks = source.mine(batch.min(left)) => mined.extend(blocks?),
            () = cancelled.cancelled(), if matches!(source, Source::Miner(_)) => {}
        }
        if cancelled.is_cancelled() {
            break;
        }
        // Where blocks cost work, many in one request would take longer than a request may.
        batch = if started.elapsed() < REQUEST_TIME {
            batch.saturating_mul(2)
        } else {
            (batch / 2).max(1)
        };
    }
    if let Some(last) = mined.last() {
        if let Source::Node(node, _, Some(miner)) = source
            && let Some(block) = mined_block(node, *last).await
        {
            miner.count_found(count(&mined), block);
        }
        // A block that the explorer shows is on the chain of the only node.
        let is_shown = network.services.all_nodes.len() == 1
            && timeout(WATCH_LIMIT, explorer.wait_for_tip(*last)).await == Ok(true);
        if !is_shown {
            Condition::Block(*last).wait(network, SPREAD_LIMIT).await?;
        }
    }
    Ok(NetworkBlocks { blocks: mined })
}

/// Waits, up to a limit, until a node has as much work as the other nodes of its side. Blocks that it made right after a
/// restart or a partition would otherwise be stale.
pub(super) async fn catch_up(network: &Services, node: &NodeClient) {
    let mut most = None;
    for other in &network.nodes {
        if other.client.root() != node.root() {
            most = most.max(work(&other.client).await);
        }
    }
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

/// Returns whether the network's blocks cost next to no work, however many are mined.
async fn has_free_blocks(network: &Services) -> bool {
    if network.endpoints.network == "regtest" {
        return true;
    }
    let Ok(node) = network.first_node() else {
        return false;
    };
    let parameters = node.chain_parameters().await.unwrap_or_default();
    parameters.hardest_bits == Some(HARDEST_BITS.0.into())
}

/// Returns the miner's payout address if the first node can mine in its place, which takes fewer requests: the blocks cost no
/// work, the miner is not stopped, and its address stays the same for all of them.
async fn payout_for_node(network: &Services, miner: &MinerHandle, blocks: u32) -> Option<String> {
    if !has_free_blocks(network).await {
        return None;
    }
    let node = network.first_node().ok()?;
    let (status, chain) = (miner.status()?, node.chain().await.ok()?);
    let has_switched = status.height > Some(FAUCET_BLOCKS);
    let has_one_payout = has_switched || chain.height + blocks <= FAUCET_BLOCKS;
    // A miner that mines by itself could compete for the same height.
    let is_worthwhile = status.policy == MiningPolicy::Manual || blocks >= BULK_BLOCKS;
    (status.running && has_one_payout && is_worthwhile).then_some(status.payout)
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

/// Who mines the blocks.
enum Source {
    /// The miner, with its configured payout address.
    Miner(MinerClient),
    /// A node, with the payout address and the miner whose status counts the blocks.
    Node(NodeClient, String, Option<MinerHandle>),
    /// The validators or members of these nodes, in the network of this data directory.
    Signers(PathBuf, Vec<NodeClient>),
}

impl Source {
    async fn of(
        network: &mut Services,
        miner: &MinerHandle,
        args: &MineNetworkBlocks,
    ) -> Result<Self, Failure> {
        let named = args
            .node
            .as_deref()
            .map(|it| network.select_node(it))
            .transpose()?;
        network.first_node()?;
        let Some(client) = network.miner.clone() else {
            if args.to.is_some() {
                let message = "signed blocks pay the address of their validator or member";
                return Err(Failure::new(Exit::Refused, "not-mined", message)
                    .hint("leave --to out, or use `synod faucet`"));
            }
            if !network.has_members() {
                network.check_shared_clock("not-mined").await?;
                obstacle::check_validators(network)?;
            }
            return Ok(Self::Signers(
                network.place.directory()?.to_owned(),
                network.clients(),
            ));
        };
        // The miner would wait for unreachable nodes.
        let is_whole = network.nodes.len() == network.all_nodes.len();
        let is_miners_node = network.nodes[0].name == network.all_nodes[0].name;
        let is_plain = named.is_none() && args.to.is_none() && is_whole && is_miners_node;
        if is_plain {
            // On regtest, the miner's status leaves out bulk blocks.
            let is_counted = args.blocks < BULK_BLOCKS || network.endpoints.network != "regtest";
            let credited = is_counted.then(|| miner.clone());
            return Ok(match payout_for_node(network, miner, args.blocks).await {
                Some(payout) => Self::Node(network.first_node()?.clone(), payout, credited),
                None => Self::Miner(client),
            });
        }
        let payout = match &args.to {
            Some(address) => address.clone(),
            None => {
                let status = client.status().await;
                let status =
                    status.map_err(|error| Failure::of_request("no block was mined", &error))?;
                status.payout
            }
        };
        let node = match named {
            Some(node) => node,
            None => network.first_node()?.clone(),
        };
        Ok(Self::Node(node, payout, None))
    }

    async fn mine(&self, blocks: u32) -> Result<Vec<HashHex>, Failure> {
        let mined = match self {
            Self::Miner(miner) => miner.mine(blocks).await.map(|it| it.blocks),
            Self::Node(node, address, _) => {
                node.dev_mine(blocks, address).await.map(|it| it.blocks)
            }
            Self::Signers(data, nodes) => return produce::blocks(data, nodes, blocks).await,
        };
        mined.map_err(|error| Failure::of_request("no block was mined", &error))
    }
}

/// Waits a moment until all nodes have the payments that one of them has now, as the miner does before its blocks.
/// A transaction that a node's policy rejects never arrives.
async fn gather_payments(network: &mut RunningNetwork, miner: &NodeClient) -> Result<(), Failure> {
    if network.services.nodes.len() == 1 {
        return Ok(());
    }
    let known = mempool(miner).await?;
    let mut missing = Vec::new();
    let others = network.services.nodes.iter();
    for node in others.filter(|it| it.client.root() != miner.root()) {
        let payments = mempool(&node.client).await?;
        missing.extend(payments.into_iter().filter(|txid| !known.contains(txid)));
    }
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
