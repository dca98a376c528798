//! Blocks on request, where validators or members sign them.
//!
//! They are made as always, by the keys whose turn it is. Members are asked to decide at once. For validators the clock
//! is moved from slot to slot.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use futures_util::future::try_join_all;
use synod_api::node::{ChainStatus, MAX_HEADERS};
use synod_api::{ClientError, HashHex, NodeClient};
use tokio::time::Instant;

use crate::data_dir::clock::save_clock;
use crate::failure::{Exit, Failure};
use crate::polling;

/// The timeout for a validator of the addressed nodes to seal a block.
const BLOCK_LIMIT: Duration = Duration::from_secs(60);
/// The most slots in a row without a block: several turns of each of 32 validators.
const MAX_EMPTY_SLOTS: u32 = 200;
/// The code of the failure when either limit is reached.
pub(super) const NOT_SEALED: &str = "not-sealed";
/// The timeout for a block to reach the other nodes before the next slot.
const SPREAD_LIMIT: Duration = Duration::from_secs(5);
/// The most transactions of each mempool that are copied to the others.
const MAX_SHARED: u32 = 1000;

/// Produces blocks on nodes that reach each other, with the payments of all their mempools; returns their hashes.
///
/// # Errors
/// A node does not respond, or no block comes.
pub(crate) async fn blocks(
    data: &Path,
    nodes: &[NodeClient],
    count: u32,
) -> Result<Vec<HashHex>, Failure> {
    blocks_within(data, nodes, count, MAX_EMPTY_SLOTS).await
}

/// As [`blocks`], and gives up after so many slots in a row without a block.
pub(super) async fn blocks_within(
    data: &Path,
    nodes: &[NodeClient],
    count: u32,
    max_empty_slots: u32,
) -> Result<Vec<HashHex>, Failure> {
    let Some(first) = nodes.first() else {
        return Ok(Vec::new());
    };
    let before = level_chains(nodes).await?;
    share_mempools(nodes).await?;
    let last = before.height.saturating_add(count);
    let made = if synod_registry::find(&before.engine).is_some_and(|it| it.has_members) {
        let decided = try_join_all(nodes.iter().map(|node| node.dev_decide(last)));
        decided.await.map(drop).map_err(failed)
    } else {
        run_slots(nodes, &before, last, max_empty_slots).await
    };
    save_clock(data, first.dev_clock().await.map_err(failed)?)?;
    made?;
    hashes(first, before.height + 1, last).await
}

/// Reads the hashes of a range of heights.
async fn hashes(node: &NodeClient, first: u32, last: u32) -> Result<Vec<HashHex>, Failure> {
    let mut hashes = Vec::new();
    for from in (first..=last).step_by(MAX_HEADERS as usize) {
        let limit = MAX_HEADERS.min(last - from + 1);
        let page = node.headers(from, limit).await.map_err(failed)?;
        if page.items.len() < limit as usize {
            let message = format!("the node at {} lacks block {last}", node.root());
            return Err(Failure::new(Exit::Refused, "not-relayed", message)
                .hint("`synod net heal` ends delays and losses between the nodes"));
        }
        hashes.extend(page.items.iter().map(|header| header.hash));
    }
    Ok(hashes)
}

/// Runs slots until the chain has a height.
async fn run_slots(
    nodes: &[NodeClient],
    tip: &ChainStatus,
    last: u32,
    max_empty_slots: u32,
) -> Result<(), Failure> {
    let Some(first) = nodes.first() else {
        return Ok(());
    };
    let mut now = first.dev_clock().await.map_err(failed)?.unix.max(tip.time);
    let (mut height, mut since, mut empty_slots) = (tip.height, Instant::now(), 0);
    while height < last {
        let ends = try_join_all(nodes.iter().map(|node| node.dev_slot(now))).await;
        let ends = ends.map_err(failed)?;
        now = ends.iter().map(|end| end.unix).fold(now, u32::max);
        let reached = match ends.iter().all(|end| end.height == ends[0].height) {
            true => ends[0].height,
            false => level_chains(nodes).await?.height,
        };
        if reached > std::mem::replace(&mut height, reached) {
            (since, empty_slots) = (Instant::now(), 0);
        } else if since.elapsed() < BLOCK_LIMIT && empty_slots < max_empty_slots {
            // The nodes have waited for a block, so a validator had time to reconnect.
            empty_slots += 1;
        } else {
            let message = format!("no validator has sealed a block in {empty_slots} slots");
            return Err(Failure::new(Exit::Timeout, NOT_SEALED, message)
                .hint("`synod status` shows the validators, and `synod logs` their errors"));
        }
    }
    Ok(())
}

/// Waits, up to a limit, until all nodes have the same height; returns the highest chain.
async fn level_chains(nodes: &[NodeClient]) -> Result<ChainStatus, Failure> {
    let started = Instant::now();
    loop {
        let chains = try_join_all(nodes.iter().map(NodeClient::chain)).await;
        let chains = chains.map_err(failed)?;
        let is_level = chains.windows(2).all(|it| it[0].height == it[1].height);
        // Connections may be broken on purpose; then each node builds on what it has.
        if is_level || started.elapsed() >= SPREAD_LIMIT {
            let highest = chains.into_iter().max_by_key(|it| it.height);
            return Ok(highest.ok_or_else(|| anyhow::anyhow!("no node is running"))?);
        }
        polling::pause(started).await;
    }
}

/// Gives each node the transactions that relay has not brought it yet, since any of them may propose the next block.
///
/// # Errors
/// A node does not respond.
pub(super) async fn share_mempools(nodes: &[NodeClient]) -> Result<(), Failure> {
    if nodes.len() == 1 {
        return Ok(());
    }
    let pages = nodes.iter().map(|it| it.mempool_entries(None, MAX_SHARED));
    let pages = try_join_all(pages).await;
    let pages = pages.map_err(|error| Failure::of_request("a mempool cannot be read", &error))?;
    for (node, own) in nodes.iter().zip(&pages) {
        let mut known: HashSet<HashHex> = own.items.iter().map(|it| it.txid).collect();
        for (holder, page) in nodes.iter().zip(&pages) {
            for entry in &page.items {
                // It may have been mined or replaced meanwhile, or conflict with one of this node's.
                if known.insert(entry.txid)
                    && let Ok(raw) = holder.transaction_raw(entry.txid).await
                {
                    let _ = node.forward_transaction(raw).await;
                }
            }
        }
    }
    Ok(())
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn failed(error: ClientError) -> Failure {
    Failure::of_request("no block was made", &error)
}
