//! Blocks on request, where validators or members sign them.
//!
//! They are made as always, by the keys whose turn it is. Members are asked to decide at once. For validators the clock
//! is moved from slot to slot.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use futures_util::future::try_join_all;
use synod_api::node::ChainStatus;
use synod_api::{ClientError, HashHex, NodeClient};
use tokio::time::{Instant, sleep};

use crate::data_dir::clock::save_clock;
use crate::failure::{Exit, Failure};
use crate::polling;

/// The timeout for a validator of the addressed nodes to seal a block.
const BLOCK_LIMIT: Duration = Duration::from_secs(60);
/// The most slots in a row without a block: several turns of each of 32 validators.
const MAX_EMPTY_SLOTS: u32 = 200;
/// The code of the failure when either limit is reached.
pub(super) const NOT_SEALED: &str = "not-sealed";
/// The pause after a slot without a block, in which a validator may have been reconnecting.
const EMPTY_SLOT_PAUSE: Duration = Duration::from_millis(20);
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
        run_slots(nodes, before.clone(), last, max_empty_slots).await
    };
    save_clock(data, first.dev_clock().await.map_err(failed)?)?;
    made?;
    let mut hashes = Vec::new();
    for height in before.height + 1..=last {
        hashes.push(first.block_at(height).await.map_err(failed)?.header.hash);
    }
    Ok(hashes)
}

/// Runs slots until the chain has a height.
async fn run_slots(
    nodes: &[NodeClient],
    mut tip: ChainStatus,
    last: u32,
    max_empty_slots: u32,
) -> Result<(), Failure> {
    let (mut since, mut empty_slots) = (Instant::now(), 0);
    while let Some(first) = nodes.first().filter(|_| tip.height < last) {
        let now = first.dev_clock().await.map_err(failed)?.unix.max(tip.time);
        let slots = try_join_all(nodes.iter().map(|node| node.dev_slot(now)));
        slots.await.map_err(failed)?;
        let before = std::mem::replace(&mut tip, level_chains(nodes).await?);
        if tip.height > before.height {
            (since, empty_slots) = (Instant::now(), 0);
        } else if since.elapsed() < BLOCK_LIMIT && empty_slots < max_empty_slots {
            empty_slots += 1;
            sleep(EMPTY_SLOT_PAUSE).await;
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
                    let _ = node.submit_transaction(raw).await;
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
