//! The `block_parts` table: raw blocks, split into rows of a fixed size.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use sqlx::SqliteConnection;
use sqlx::sqlite::SqliteRow;
use synod_primitives::{BlockHash, Header, Height};

use crate::checksum::row_sum;
use crate::error::StoreError;
use crate::row::{Columns, values};
use crate::statement::{BulkStatement, chunks, value_rows};
use crate::{chain, lookups};

pub(crate) const TABLE: &str = "block_parts";

/// The size of one part, in bytes.
pub(crate) const PART_SIZE: usize = 64 * 1024;
/// The maximum number of parts per block.
const PARTS_PER_BLOCK: i64 = 1024;
/// The largest block that can be stored, in bytes; far above any consensus limit.
pub const MAX_BLOCK_SIZE: usize = PART_SIZE * 1024;

static INSERT: LazyLock<BulkStatement> = LazyLock::new(|| {
    BulkStatement::new(|rows| {
        format!(
            "INSERT OR REPLACE INTO block_parts (id, block_size, bytes, checksum) VALUES {}",
            value_rows(rows, 4)
        )
    })
});

/// A block on the active chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ActiveBlock {
    /// Its height.
    pub height: Height,
    /// Its hash.
    pub hash: BlockHash,
    /// Its bytes.
    pub raw: Bytes,
}

/// One row of a block.
struct Part<'a> {
    id: i64,
    block_size: u32,
    bytes: &'a [u8],
    checksum: i64,
}

fn checksum(hash: &BlockHash, index: i64, block_size: u32, bytes: &[u8]) -> i64 {
    row_sum(&[
        hash.as_bytes(),
        &index.to_le_bytes(),
        &block_size.to_le_bytes(),
        bytes,
    ])
}

/// Inserts blocks.
///
/// # Errors
/// A block is smaller than a header, larger than [`MAX_BLOCK_SIZE`], or does not match its hash.
pub(crate) async fn insert(
    connection: &mut SqliteConnection,
    blocks: &[(BlockHash, Bytes)],
    ids: &HashMap<BlockHash, i64>,
) -> Result<(), StoreError> {
    let mut parts = Vec::with_capacity(blocks.len());
    for (hash, raw) in blocks {
        let block_size = u32::try_from(raw.len()).unwrap_or(u32::MAX);
        if raw.len() > MAX_BLOCK_SIZE || header_hash(raw) != Some(*hash) {
            return Err(StoreError::Inconsistent(format!(
                "the bytes do not match block {hash}"
            )));
        }
        let first = ids.get(hash).expect("the ids of all blocks were found") * PARTS_PER_BLOCK;
        for (index, bytes) in (0..).zip(raw.chunks(PART_SIZE)) {
            parts.push(Part {
                id: first + index,
                block_size,
                bytes,
                checksum: checksum(hash, index, block_size, bytes),
            });
        }
    }
    for chunk in chunks(&parts) {
        let mut query = sqlx::query(INSERT.of(chunk.len()));
        for part in chunk {
            query = query
                .bind(part.id)
                .bind(i64::from(part.block_size))
                .bind(part.bytes.to_vec())
                .bind(part.checksum);
        }
        query.execute(&mut *connection).await?;
    }
    Ok(())
}

fn header_hash(raw: &[u8]) -> Option<BlockHash> {
    raw.first_chunk()
        .map(|header| Header::decode(header).block_hash())
}

/// Reassembles a block from its parts.
pub(crate) struct BlockAssembler {
    hash: BlockHash,
    /// The number of zero bytes to put before the block.
    room: usize,
    bytes: Vec<u8>,
    block_size: u32,
    next: i64,
}

impl BlockAssembler {
    pub(crate) fn new(hash: BlockHash) -> Self {
        Self::after(hash, 0)
    }

    /// Reserves a prefix of zero bytes before the block.
    fn after(hash: BlockHash, room: usize) -> Self {
        Self {
            hash,
            room,
            bytes: Vec::new(),
            block_size: 0,
            next: 0,
        }
    }

    fn damaged(&self, what: &str) -> StoreError {
        StoreError::corrupt(TABLE, self.hash, what)
    }

    /// Appends the next part: the columns id, `block_size`, bytes and checksum, starting at
    /// `column`.
    pub(crate) fn push(&mut self, row: &SqliteRow, column: usize) -> Result<(), StoreError> {
        self.push_columns(Columns::new(row, TABLE), column)
    }

    fn push_columns(&mut self, row: Columns<'_>, column: usize) -> Result<(), StoreError> {
        let index = row.int(column)?.rem_euclid(PARTS_PER_BLOCK);
        let (Ok(size), Ok(bytes), Ok(stored)) = (
            row.unsigned(column + 1),
            row.blob(column + 2),
            row.int(column + 3),
        ) else {
            return Err(self.damaged("unexpected type or value out of range"));
        };
        if index != self.next || checksum(&self.hash, index, size, bytes) != stored {
            return Err(self.damaged("a part is missing or its checksum differs"));
        }
        if index == 0 {
            // Security: the checksum covers the size, so corruption cannot cause a huge allocation.
            self.bytes.reserve_exact(self.room + size as usize);
            self.bytes.resize(self.room, 0);
            self.block_size = size;
        }
        self.bytes.extend_from_slice(bytes);
        self.next += 1;
        Ok(())
    }

    /// Returns the block; `None` if there was no part.
    pub(crate) fn finish(self) -> Result<Option<Vec<u8>>, StoreError> {
        if self.next == 0 {
            return Ok(None);
        }
        let block = &self.bytes[self.room..];
        if block.len() != self.block_size as usize || header_hash(block) != Some(self.hash) {
            return Err(self.damaged("the block is incomplete or has another hash"));
        }
        Ok(Some(self.bytes))
    }
}

/// Reads a block, preceded by `room` zero bytes; `None` if the block or its header is not stored.
pub(crate) async fn load(
    connection: &mut SqliteConnection,
    hash: BlockHash,
    room: usize,
) -> Result<Option<Vec<u8>>, StoreError> {
    let mut assembly = BlockAssembler::after(hash, room);
    let mut rows = sqlx::query(
        "SELECT p.id, p.block_size, p.bytes, p.checksum FROM headers h \
         CROSS JOIN block_parts p ON p.id >= h.id * 1024 AND p.id < (h.id + 1) * 1024 \
         WHERE h.hash = ? ORDER BY p.id",
    )
    .bind(hash.as_bytes().to_vec())
    .fetch(connection);
    while let Some(row) = rows.try_next().await? {
        assembly.push(&row, 0)?;
    }
    assembly.finish()
}

/// Like [`load`], but also `None` for a block that is too large for a lookup.
pub(crate) fn load_small(
    connection: &rusqlite::Connection,
    hash: BlockHash,
    room: usize,
) -> Result<Option<Vec<u8>>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT p.id, p.block_size, p.bytes, p.checksum FROM headers h \
         CROSS JOIN block_parts p ON p.id = h.id * 1024 WHERE h.hash = ? AND p.block_size <= ?",
    )?;
    let mut rows = statement.query((hash.as_bytes().as_slice(), lookups::MAX_BYTES))?;
    let mut assembly = BlockAssembler::after(hash, room);
    if let Some(row) = rows.next()? {
        assembly.push_columns(Columns::from_values(&values(row)?, TABLE), 0)?;
    }
    assembly.finish()
}

/// Reads a range of a block's bytes; `None` when the block is not stored.
///
/// # Errors
/// The range ends after the block.
pub(crate) fn load_range(
    connection: &rusqlite::Connection,
    hash: BlockHash,
    range: Range<u32>,
) -> Result<Option<Bytes>, StoreError> {
    let (start, end) = (range.start as usize, range.end as usize);
    let first = start / PART_SIZE;
    let last = end.saturating_sub(1).max(start) / PART_SIZE;
    if end < start || end > MAX_BLOCK_SIZE {
        return Err(StoreError::Inconsistent(format!(
            "no such range: {range:?}"
        )));
    }
    let mut statement = connection.prepare_cached(
        "SELECT p.id, p.block_size, p.bytes, p.checksum FROM headers h \
         CROSS JOIN block_parts p ON p.id >= h.id * 1024 + ? AND p.id <= h.id * 1024 + ? \
         WHERE h.hash = ? ORDER BY p.id",
    )?;
    let parts = (part_index(first), part_index(last));
    let mut rows = statement.query((parts.0, parts.1, hash.as_bytes().as_slice()))?;
    let mut assembly = BlockAssembler::new(hash);
    assembly.next = parts.0;
    while let Some(row) = rows.next()? {
        assembly.push_columns(Columns::from_values(&values(row)?, TABLE), 0)?;
    }
    if assembly.next == parts.0 {
        return Ok(None);
    }
    let start = start - first * PART_SIZE;
    let end = end - first * PART_SIZE;
    if end > assembly.bytes.len() {
        return Err(assembly.damaged("the block ends before the range"));
    }
    Ok(Some(Bytes::from(assembly.bytes).slice(start..end)))
}

fn part_index(index: usize) -> i64 {
    i64::try_from(index).unwrap_or(PARTS_PER_BLOCK)
}

/// Reads the blocks of the active chain between two heights, both included, until
/// `max_bytes` were read or one is missing.
///
/// The genesis block need not be stored, and is skipped if it is not.
pub(crate) async fn load_active(
    connection: &mut SqliteConnection,
    first: Height,
    last: Height,
    max_bytes: usize,
) -> Result<Vec<ActiveBlock>, StoreError> {
    let mut rows = sqlx::query(ACTIVE_BLOCKS)
        .bind(i64::from(first.0))
        .bind(i64::from(last.0))
        .fetch(connection);
    let mut found: Vec<ActiveBlock> = Vec::new();
    let mut read = 0;
    let mut current: Option<(Height, BlockAssembler)> = None;
    while let Some(row) = rows.try_next().await? {
        let (height, hash) = chain::decode(&row)?;
        let height = Height(u32::try_from(height).unwrap_or(u32::MAX));
        if current.as_ref().is_none_or(|(at, _)| *at != height) {
            read += finish_active(&mut found, current.take())?;
            let expected = first.0 as usize + found.len();
            if read >= max_bytes || height.0 as usize != expected {
                return Ok(found);
            }
            current = Some((height, BlockAssembler::new(hash)));
        }
        if let Some((_, assembly)) = &mut current {
            assembly.push(&row, 3)?;
        }
        // sqlx reads ahead, so many small blocks would otherwise keep this thread from all other tasks.
        tokio::task::coop::consume_budget().await;
    }
    finish_active(&mut found, current)?;
    Ok(found)
}

/// Reads a block and its ancestors as far as they are stored and not active, until `limit` or `max_bytes` is reached.
pub(crate) async fn load_stale(
    connection: &mut SqliteConnection,
    mut hash: BlockHash,
    limit: u32,
    max_bytes: usize,
) -> Result<Vec<(BlockHash, Bytes)>, StoreError> {
    let mut rows = sqlx::query(STALE_BLOCKS)
        .bind(hash.as_bytes().to_vec())
        .bind(i64::from(limit))
        .fetch(connection);
    let (mut found, mut read) = (Vec::new(), 0);
    let mut assembly = BlockAssembler::new(hash);
    while read < max_bytes
        && let Some(row) = rows.try_next().await?
    {
        assembly.push(&row, 0)?;
        if assembly.bytes.len() < assembly.block_size as usize {
            continue;
        }
        let raw = assembly.finish()?.unwrap_or_default();
        let header = Header::decode(raw.first_chunk().expect("its hash was checked"));
        read += raw.len();
        found.push((hash, Bytes::from(raw)));
        hash = header.previous_block_hash;
        assembly = BlockAssembler::new(hash);
    }
    Ok(found)
}

/// Bytes 5 to 36 of a header are its parent's hash. The join yields the parts in order, which their checksums confirm;
/// `ORDER BY` would hold all of them in memory.
const STALE_BLOCKS: &str = "WITH RECURSIVE branch (id, parent) AS (SELECT NULL, ? UNION ALL \
     SELECT h.id, substr(h.header, 5, 32) FROM branch b CROSS JOIN headers h ON h.hash = b.parent \
     WHERE h.id IS NOT (SELECT header_id FROM active_chain WHERE height = h.height) LIMIT ? + 1) \
     SELECT p.id, p.block_size, p.bytes, p.checksum FROM branch b \
     CROSS JOIN block_parts p ON p.id >= b.id * 1024 AND p.id < (b.id + 1) * 1024";

const ACTIVE_BLOCKS: &str = "SELECT a.height, h.hash, a.checksum, \
     p.id, p.block_size, p.bytes, p.checksum FROM active_chain a \
     CROSS JOIN headers h ON h.id = a.header_id \
     CROSS JOIN block_parts p ON p.id >= h.id * 1024 AND p.id < (h.id + 1) * 1024 \
     WHERE a.height >= ? AND a.height <= ? ORDER BY a.height, p.id";

fn finish_active(
    found: &mut Vec<ActiveBlock>,
    current: Option<(Height, BlockAssembler)>,
) -> Result<usize, StoreError> {
    let Some((height, assembly)) = current else {
        return Ok(0);
    };
    let hash = assembly.hash;
    let raw = assembly.finish()?;
    let raw = raw.ok_or_else(|| StoreError::corrupt(TABLE, hash, "rows are missing"))?;
    let raw = Bytes::from(raw);
    let length = raw.len();
    found.push(ActiveBlock { height, hash, raw });
    Ok(length)
}

/// Reads the stored blocks whose headers have ids above `after`, at most `limit`.
pub(crate) async fn load_after(
    connection: &mut SqliteConnection,
    after: u64,
    limit: u32,
) -> Result<Vec<(u64, Result<Bytes, StoreError>)>, StoreError> {
    let mut found = Vec::new();
    let mut after = after.cast_signed();
    while found.len() < limit as usize {
        let row =
            sqlx::query("SELECT id, bytes FROM block_parts WHERE id >= ? ORDER BY id LIMIT 1")
                .bind((after + 1) * PARTS_PER_BLOCK)
                .fetch_optional(&mut *connection)
                .await?;
        let Some(row) = row else { break };
        let row = Columns::new(&row, TABLE);
        let id = row.int(0)?.div_euclid(PARTS_PER_BLOCK);
        let block = match row.blob(1).ok().and_then(header_hash) {
            Some(hash) => load_by_id(connection, id, hash).await,
            None => Err(StoreError::corrupt(TABLE, id, "the header is truncated")),
        };
        found.push((id.cast_unsigned(), block));
        after = id;
    }
    Ok(found)
}

async fn load_by_id(
    connection: &mut SqliteConnection,
    id: i64,
    hash: BlockHash,
) -> Result<Bytes, StoreError> {
    let mut assembly = BlockAssembler::new(hash);
    let rows = sqlx::query(
        "SELECT id, block_size, bytes, checksum FROM block_parts \
         WHERE id >= ? AND id < ? ORDER BY id",
    )
    .bind(id * PARTS_PER_BLOCK)
    .bind((id + 1) * PARTS_PER_BLOCK)
    .fetch_all(connection)
    .await?;
    for row in &rows {
        assembly.push(row, 0)?;
    }
    let block = assembly.finish()?.map(Bytes::from);
    block.ok_or_else(|| StoreError::corrupt(TABLE, hash, "rows are missing"))
}

/// Deletes a block and its undo data.
pub(crate) async fn delete(connection: &mut SqliteConnection, id: i64) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM block_parts WHERE id >= ? AND id < ?")
        .bind(id * PARTS_PER_BLOCK)
        .bind((id + 1) * PARTS_PER_BLOCK)
        .execute(&mut *connection)
        .await?;
    sqlx::query("DELETE FROM undo WHERE header_id = ?")
        .bind(id)
        .execute(connection)
        .await?;
    Ok(())
}
