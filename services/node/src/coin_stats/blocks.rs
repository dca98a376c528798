//! Reads blocks together with the coins that they spent.

use bytes::Bytes;
use synod_ledger::BlockUndo;
use synod_primitives::{Block, BlockHash};
use synod_sqlite::{ActiveBlock, Reader, StoreError};

use super::{MAX_BLOCKS_PER_STEP, MAX_BYTES_PER_STEP};

/// Reads a block that has left the active chain, and one step of its ancestors that have too.
pub(super) async fn load_stale(
    reader: &Reader,
    end: BlockHash,
) -> Result<Vec<(Block, BlockUndo)>, StoreError> {
    let mut decoded = Vec::new();
    for (hash, raw) in reader
        .stale_blocks(end, MAX_BLOCKS_PER_STEP, MAX_BYTES_PER_STEP)
        .await?
    {
        decoded.push(decode(reader, hash, &raw).await?);
    }
    if decoded.is_empty() {
        // It is active again, or this reports it as missing.
        decoded.push(load_block(reader, end).await?);
    }
    Ok(decoded)
}

/// Reads a block and the coins that it spent.
pub(super) async fn load_block(
    reader: &Reader,
    hash: BlockHash,
) -> Result<(Block, BlockUndo), StoreError> {
    let missing = || corrupt("blocks", &hash, &"block data is missing");
    let raw = reader.block(hash).await?.ok_or_else(missing)?;
    decode(reader, hash, &raw).await
}

/// Decodes blocks and reads the coins that they spent.
pub(super) async fn with_undo(
    reader: &Reader,
    blocks: Vec<ActiveBlock>,
) -> Result<Vec<(Block, BlockUndo)>, StoreError> {
    let mut decoded = Vec::with_capacity(blocks.len());
    for it in blocks {
        decoded.push(decode(reader, it.hash, &it.raw).await?);
    }
    Ok(decoded)
}

async fn decode(
    reader: &Reader,
    hash: BlockHash,
    raw: &Bytes,
) -> Result<(Block, BlockUndo), StoreError> {
    let block = Block::decode(raw).map_err(|error| corrupt("blocks", &hash, &error))?;
    if block.transactions().len() <= 1 {
        // It spends nothing, like most blocks of a quiet network.
        return Ok((block, BlockUndo::default()));
    }
    let missing = || corrupt("undo", &hash, &"undo data is missing");
    let undo = reader.undo(hash).await?.ok_or_else(missing)?;
    let undo = BlockUndo::decode(&undo, hash).map_err(|error| corrupt("undo", &hash, &error))?;
    Ok((block, undo))
}

/// Makes the error for a damaged row.
pub(super) fn corrupt(table: &'static str, key: &dyn ToString, what: &dyn ToString) -> StoreError {
    StoreError::Corrupt {
        table,
        key: key.to_string(),
        what: what.to_string(),
    }
}
