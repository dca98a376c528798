//! Syncs the index to the node's tip.

use synod_primitives::{Block, BlockHash};
use synod_seal::PoolRecord;

use super::identity::FollowError;
use crate::index::{BATCH_BYTES, BranchSwitch, Indexer};
use crate::node::{Node, NodeChain, NodeError};

/// Blocks that are read ahead and written in one transaction at most.
const BATCH_BLOCKS: u32 = 512;
/// Blocks that are asked for before their sizes are looked at.
const STRIDE: usize = 32;
/// Headers compared at once while a fork is looked for.
const FORK_STRIDE: u32 = 500;
/// Closer than this to the node's tip, blocks are updates and not history.
const LIVE_DISTANCE: u32 = 6;

/// What one step did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// The index is at the node's tip.
    AtTip,
    /// Blocks were added; there may be more.
    Advanced,
    /// Blocks were added after leaving a branch.
    Reorganized { fork_height: u32, depth: u32 },
}

/// A batch that was read ahead, and the block that it follows on.
#[derive(Debug)]
pub(super) struct PrefetchedBatch {
    parent: BlockHash,
    blocks: Vec<Block>,
}

/// Reads the blocks from a height on, as many as a batch takes; `tip` is the node's last known height.
async fn read_batch(node: &Node, from: u32, tip: u32) -> Result<Vec<Block>, NodeError> {
    let (mut blocks, mut bytes) = (Vec::<Block>::new(), 0);
    let end = from.saturating_add(BATCH_BLOCKS);
    let mut next = from;
    while next < end && next <= tip && bytes < BATCH_BYTES {
        let read = node.block_range(next, end - next).await?;
        // The node may have switched branches between two requests.
        let follows = |first: &Block| {
            let parent = first.header().previous_block_hash;
            blocks.last().is_none_or(|last| last.hash() == parent)
        };
        if !read.first().is_some_and(follows) {
            break;
        }
        bytes += read.iter().map(Block::size).sum::<usize>();
        next = next.saturating_add(u32::try_from(read.len()).unwrap_or(u32::MAX));
        blocks.extend(read);
    }
    if blocks.is_empty() {
        return read_by_hash(node, from).await;
    }
    Ok(blocks)
}

/// Reads a batch with a request for each block. A pruned block then gets its own error.
async fn read_by_hash(node: &Node, from: u32) -> Result<Vec<Block>, NodeError> {
    let hashes: Vec<BlockHash> = node
        .hashes(from, BATCH_BLOCKS)
        .await?
        .into_iter()
        .map(|(_, hash)| hash)
        .collect();
    let mut blocks = Vec::with_capacity(hashes.len());
    let mut bytes = 0;
    for stride in hashes.chunks(STRIDE) {
        let read = node.blocks(stride).await?;
        bytes += read.iter().map(Block::size).sum::<usize>();
        blocks.extend(read);
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    Ok(blocks)
}

/// Moves the index one batch towards the node's tip.
///
/// # Errors
/// The node or the database failed; the index is as it was then.
pub(super) async fn step(
    indexer: &mut Indexer,
    node: &Node,
    chain: &NodeChain,
    switch: Option<BranchSwitch>,
    prefetched: &mut Option<PrefetchedBatch>,
    now: i64,
) -> Result<Step, FollowError> {
    let base = switch.map(|switch| switch.fork_height);
    let height = base.or(indexer.tip().map(|tip| tip.height));
    let from = height.map_or(0, |height| height + 1);
    let parent = indexer.tip().map_or(BlockHash::ZERO, |tip| tip.hash);
    let read = match prefetched.take() {
        Some(prefetched) if switch.is_none() && prefetched.parent == parent => prefetched.blocks,
        _ => read_batch(node, from, chain.tip.height).await?,
    };
    if read.is_empty() && switch.is_none() {
        return Ok(Step::AtTip);
    }
    let last = read.last().map(Block::hash);
    let next = from + u32::try_from(read.len()).unwrap_or(u32::MAX);
    let is_live = next + LIVE_DISTANCE > chain.tip.height;
    let old_height = indexer.tip().map_or(0, |tip| tip.height);
    // The next batch is read while this one is written.
    let more = async {
        match last {
            Some(parent) if next <= chain.tip.height => {
                let blocks = read_batch(node, next, chain.tip.height).await.ok()?;
                Some(PrefetchedBatch { parent, blocks })
            }
            _ => None,
        }
    };
    learn_pool_start(indexer, node, &read).await?;
    let (written, more) = tokio::join!(indexer.advance(switch, read, now, is_live), more);
    written?;
    *prefetched = more;
    Ok(match base {
        None => Step::Advanced,
        Some(fork_height) => Step::Reorganized {
            fork_height,
            depth: old_height - fork_height,
        },
    })
}

/// Adds the node's newest block when it is the only one that is missing, which it mostly is; returns whether
/// it was.
///
/// # Errors
/// The node or the database failed; the index is as it was then.
pub(super) async fn add_newest(
    indexer: &mut Indexer,
    node: &Node,
    chain: &NodeChain,
    now: i64,
) -> Result<bool, FollowError> {
    let next = indexer.tip().map(|tip| (tip.height + 1, tip.hash));
    let Some((_, parent)) = next.filter(|(height, _)| *height == chain.tip.height) else {
        return Ok(false);
    };
    let blocks = node.blocks(&[chain.tip.hash]).await?;
    let follows = |block: &Block| block.header().previous_block_hash == parent;
    if !blocks.iter().all(follows) {
        return Ok(false);
    }
    learn_pool_start(indexer, node, &blocks).await?;
    indexer.advance(None, blocks, now, true).await?;
    Ok(true)
}

/// Finds out whether the node's chain has left the index's, and where.
///
/// # Errors
/// The node or the database failed, or not even block 0 is common.
pub(super) async fn find_reorg(
    indexer: &Indexer,
    node: &Node,
    chain: &NodeChain,
    is_node_change: bool,
) -> Result<Option<BranchSwitch>, FollowError> {
    let Some(tip) = indexer.tip() else {
        return Ok(None);
    };
    let (mut from, mut to) = (tip.height, tip.height);
    loop {
        let theirs = node.hashes(from, to - from + 1).await?;
        let ours = indexer.hashes(from, to - from + 1).await?;
        let common = theirs
            .iter()
            .rev()
            .find(|(height, hash)| ours.get(height) == Some(hash));
        if let Some(&(fork_height, _)) = common {
            let has_left = fork_height < tip.height;
            if has_left && fork_height == to {
                // The node has gained this block since the last request.
                (from, to) = (tip.height, tip.height);
                continue;
            }
            let switch = BranchSwitch {
                fork_height,
                new_tip: chain.tip,
                new_work: chain.work,
                is_node_change,
            };
            return Ok(has_left.then_some(switch));
        }
        if from == 0 {
            return Err(crate::index::IndexError::Detached(chain.tip.hash).into());
        }
        // Correctness: the ranges overlap, so that one response has both the fork and the difference above it.
        (from, to) = (from.saturating_sub(FORK_STRIDE - 1), from);
    }
}

/// Asks from which height pool records count, if the next blocks have any.
///
/// Correctness: the node may adopt or cancel an amendment while the explorer runs, so a pending one is not stored.
async fn learn_pool_start(
    indexer: &Indexer,
    node: &Node,
    blocks: &[Block],
) -> Result<(), FollowError> {
    let has_record = blocks.iter().any(|block| {
        let coinbase = block.transactions().first();
        coinbase.is_some_and(|it| PoolRecord::find(it.outputs()).is_some())
    });
    if !has_record {
        return Ok(());
    }
    let last = u64::from(indexer.tip().map_or(0, |tip| tip.height)) + blocks.len() as u64;
    let parameters = node.parameters().await.map_err(NodeError::from)?;
    if let Some(height) = parameters.reward_pool_height
        && u64::from(height) <= last
    {
        indexer.set_pool_start(height).await?;
    }
    Ok(())
}
