//! Copies the validated blocks below the snapshot into the node's database.
//!
//! The highest go first, so after every step the node is an ordinary pruned one.

use std::ops::Range;

use anyhow::{Context, Result};
use bytes::Bytes;
use synod_node_core::MIN_BLOCKS_KEPT;
use synod_primitives::{Block, Height};
use synod_sqlite::Reader;

use super::RETRY_DELAY;
use crate::state::AppState;

/// The most blocks of one commit, and the bytes after which no further one is added.
const STEP_BLOCKS: u32 = 8192;
const STEP_BYTES: usize = 4 << 20;

/// Returns the heights up to `snapshot` that the node lacks; if it prunes, only those that it would never delete.
pub(super) fn missing(state: &AppState, snapshot: Height, prunes: bool) -> Option<Range<u32>> {
    let next = state.chain.view().height.next();
    let always_kept = next.0.saturating_sub(MIN_BLOCKS_KEPT);
    let lowest = if prunes { always_kept.max(1) } else { 1 };
    let end = state.chain.prune_height()?;
    (lowest < end && end <= snapshot.next().0).then_some(lowest..end)
}

/// Copies the [`missing`] blocks; returns false when shutdown begins before.
pub(super) async fn copy_blocks(
    state: &AppState,
    history: &Reader,
    snapshot: Height,
    prunes: bool,
) -> Result<bool> {
    while !state.shutdown.is_stopping() {
        let Some(Range { start, end }) = missing(state, snapshot, prunes) else {
            return Ok(true);
        };
        let first = end.saturating_sub(STEP_BLOCKS).max(start);
        let blocks = read_highest(history, Height(first), end - first).await?;
        let stored = state
            .chain
            .run(move |node, _| node.chain_mut().restore_history(blocks));
        if stored.await.is_err() {
            // The node is busy, or its disk is full.
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
    Ok(false)
}

/// Reads as many of the highest blocks of a range as fit one step, with their undo data, lowest first.
async fn read_highest(history: &Reader, first: Height, count: u32) -> Result<Vec<(Block, Bytes)>> {
    let (mut blocks, mut bytes) = (Vec::new(), 0);
    let mut hashes = history.active_chain(first, count as usize).await?;
    while bytes < STEP_BYTES
        && let Some(hash) = hashes.pop()
    {
        let stored = history.block(hash).await?.zip(history.undo(hash).await?);
        let (raw, undo) = stored.with_context(|| format!("the second chain lacks block {hash}"))?;
        bytes += raw.len() + undo.len();
        blocks.push((Block::decode(&raw)?, undo));
    }
    blocks.reverse();
    Ok(blocks)
}
