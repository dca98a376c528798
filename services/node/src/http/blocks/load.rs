//! Reads blocks without the chain thread.

use std::sync::Arc;

use bytes::Bytes;
use synod_api::HashHex;
use synod_ledger::BlockUndo;
use synod_primitives::{BlockHash, Height};
use synod_service::ApiError;

use super::lookup::{self, LocatedBlock};
use super::transaction_offsets::transaction_offsets;
use crate::http::error;
use crate::http::problems::BlockProblem;
use crate::http::response_cache::{BlockSpent, SpentIndex};
use crate::long_reads::MAX_INLINE_ITEMS;
use crate::state::AppState;

/// Finds a block of any branch.
///
/// # Errors
/// 404: it is unknown. The store failed.
pub(crate) async fn by_hash(state: &AppState, hash: HashHex) -> Result<LocatedBlock, ApiError> {
    let hash = BlockHash::from_bytes(hash.to_internal());
    let found = lookup::find(&state.reader, hash)
        .await
        .map_err(error::store)?;
    found.ok_or_else(|| unknown(hash))
}

/// Checks that a block is known, with one query where [`by_hash`] needs several.
///
/// # Errors
/// 404: it is unknown. The store failed.
pub(crate) async fn check_known(state: &AppState, hash: BlockHash) -> Result<(), ApiError> {
    let found = state.reader.find_header(hash).await.map_err(error::store)?;
    found.map(drop).ok_or_else(|| unknown(hash))
}

fn unknown(hash: BlockHash) -> ApiError {
    BlockProblem::NotFound.error(format!("No block {hash} is known."))
}

/// Finds the block of the active chain at a height.
///
/// # Errors
/// 404: the height is above the tip. The store failed.
pub(crate) async fn by_height(state: &AppState, height: u32) -> Result<LocatedBlock, ApiError> {
    let found = lookup::find_at(&state.reader, Height(height))
        .await
        .map_err(error::store)?;
    found.ok_or_else(|| {
        let tip = state.chain.view().height;
        let detail = format!("There is no block at height {height}; the tip is at {tip}.");
        BlockProblem::NotFound.error(detail)
    })
}

/// Reads a block's bytes.
///
/// # Errors
/// 404: only its header is stored. 410: it was pruned. The store failed.
pub(crate) async fn raw(state: &AppState, hash: BlockHash) -> Result<Bytes, ApiError> {
    let load = async {
        let found = state.reader.block(hash).await.map_err(error::store)?;
        match found {
            Some(raw) => Ok(raw),
            None => Err(missing(state, hash).await),
        }
    };
    state
        .caches
        .raw_blocks
        .get_or_insert_async(&hash, load)
        .await
}

/// Returns why the bytes of a block are missing: they were pruned or never downloaded.
pub(crate) async fn missing(state: &AppState, hash: BlockHash) -> ApiError {
    let record = match state.reader.find_header(hash).await {
        Ok(record) => record,
        Err(error) => return error::store(error),
    };
    let height = record.map(|it| it.height.0);
    match (height, state.chain.prune_height()) {
        (Some(height), Some(pruned_below)) if height < pruned_below => {
            let detail = format!(
                "Block {hash} at height {height} was pruned: this node has the blocks from \
                 height {pruned_below} on."
            );
            BlockProblem::Pruned
                .error(detail)
                .with("prune_height", pruned_below)
        }
        _ => not_stored(hash),
    }
}

fn not_stored(hash: BlockHash) -> ApiError {
    BlockProblem::NotStored.error(format!("Only the header of block {hash} is stored."))
}

/// Reads the coins that a block spent; `None` if it was never connected.
///
/// # Errors
/// The store failed or is damaged.
pub(crate) async fn undo(
    state: &AppState,
    located: &LocatedBlock,
) -> Result<Option<BlockUndo>, ApiError> {
    decode_undo(located, raw_undo(state, located).await?.as_deref())
}

/// Reads the input of [`decode_undo`].
pub(super) async fn raw_undo(
    state: &AppState,
    located: &LocatedBlock,
) -> Result<Option<Bytes>, ApiError> {
    if located.record.height == Height::GENESIS {
        return Ok(None);
    }
    state
        .reader
        .undo(located.record.hash)
        .await
        .map_err(error::store)
}

pub(super) fn decode_undo(
    located: &LocatedBlock,
    raw: Option<&[u8]>,
) -> Result<Option<BlockUndo>, ApiError> {
    let hash = located.record.hash;
    if located.record.height == Height::GENESIS {
        // Its coinbase spends nothing, and it is never disconnected.
        return Ok(Some(BlockUndo::default()));
    }
    let damaged = |cause| ApiError::internal(format!("undo data of {hash}: {cause}"));
    raw.map(|it| BlockUndo::decode(it, hash))
        .transpose()
        .map_err(damaged)
}

/// Reads the offsets of a block's transactions and the coins that they spent.
///
/// # Errors
/// The store is busy or damaged, or the block or its undo data is not stored.
pub(crate) async fn spent(
    state: &AppState,
    located: &LocatedBlock,
) -> Result<SpentIndex, ApiError> {
    let load = async {
        let is_long = located.record.transaction_count as usize > MAX_INLINE_ITEMS;
        let index = index_spent(state.clone(), located.clone());
        state.long_reads.excerpts.run_if(is_long, index).await
    };
    let hash = &located.record.hash;
    state.caches.spent.get_or_insert_async(hash, load).await
}

async fn index_spent(state: AppState, located: LocatedBlock) -> Result<SpentIndex, ApiError> {
    let hash = located.record.hash;
    let raw = raw(&state, hash).await?;
    let undo = undo(&state, &located).await?;
    let damaged = |what: &dyn std::fmt::Display| ApiError::internal(format!("{hash}: {what}"));
    let undo = undo.ok_or_else(|| damaged(&"undo data is missing"))?;
    let (offsets, first_inputs) = transaction_offsets(&raw).map_err(|error| damaged(&error))?;
    Ok(SpentIndex(Arc::new(BlockSpent {
        offsets,
        first_inputs,
        undo,
    })))
}
