//! The `undo` table: the data that is needed to disconnect each block.

use std::collections::HashMap;
use std::sync::LazyLock;

use bytes::Bytes;
use sqlx::SqliteConnection;
use synod_primitives::BlockHash;

use crate::checksum::row_sum;
use crate::error::StoreError;
use crate::lookups;
use crate::row::{Columns, values};
use crate::statement::{BulkStatement, chunks, value_rows};

const TABLE: &str = "undo";

static INSERT: LazyLock<BulkStatement> = LazyLock::new(|| {
    BulkStatement::new(|rows| {
        format!(
            "INSERT OR REPLACE INTO undo (header_id, bytes, checksum) VALUES {}",
            value_rows(rows, 3)
        )
    })
});

/// Inserts undo data.
pub(crate) async fn insert(
    connection: &mut SqliteConnection,
    undo: &[(BlockHash, Bytes)],
    ids: &HashMap<BlockHash, i64>,
) -> Result<(), StoreError> {
    for chunk in chunks(undo) {
        let mut query = sqlx::query(INSERT.of(chunk.len()));
        for (hash, bytes) in chunk {
            let id = ids.get(hash).expect("the ids of all undo data were found");
            let checksum = row_sum(&[hash.as_bytes(), bytes]);
            query = query.bind(*id).bind(bytes.to_vec()).bind(checksum);
        }
        query.execute(&mut *connection).await?;
    }
    Ok(())
}

/// Reads undo data; `None` when there is none or there is no such header.
pub(crate) async fn load(
    connection: &mut SqliteConnection,
    hash: BlockHash,
) -> Result<Option<Bytes>, StoreError> {
    let row = sqlx::query(
        "SELECT u.bytes, u.checksum FROM headers h \
         CROSS JOIN undo u ON u.header_id = h.id WHERE h.hash = ?",
    )
    .bind(hash.as_bytes().to_vec())
    .fetch_optional(connection)
    .await?;
    row.map(|row| decode(Columns::new(&row, TABLE), hash))
        .transpose()
}

/// Like [`load`], but also `None` for undo data that is too large for a lookup.
pub(crate) fn load_small(
    connection: &rusqlite::Connection,
    hash: BlockHash,
) -> Result<Option<Bytes>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT u.bytes, u.checksum FROM headers h \
         CROSS JOIN undo u ON u.header_id = h.id WHERE h.hash = ? AND length(u.bytes) <= ?",
    )?;
    let mut rows = statement.query((hash.as_bytes().as_slice(), lookups::MAX_BYTES))?;
    let Some(row) = rows.next()? else {
        return Ok(None);
    };
    let values = values(row)?;
    decode(Columns::from_values(&values, TABLE), hash).map(Some)
}

fn decode(row: Columns<'_>, hash: BlockHash) -> Result<Bytes, StoreError> {
    let bytes = row.blob(0)?;
    if row_sum(&[hash.as_bytes(), bytes]) != row.int(1)? {
        return Err(StoreError::corrupt(TABLE, hash, "checksum differs"));
    }
    Ok(Bytes::copy_from_slice(bytes))
}
