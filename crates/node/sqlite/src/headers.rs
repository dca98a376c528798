//! The `headers` table.

use std::collections::HashMap;
use std::sync::LazyLock;

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use sqlx::SqliteConnection;
use synod_primitives::{BlockHash, Height};
use synod_storage::HeaderRecord;

use crate::error::StoreError;
use crate::header_row::{TABLE, bind, decode};
use crate::row::Columns;
use crate::statement::{BulkStatement, chunks, padded_chunks, placeholders, value_rows};

macro_rules! columns {
    () => {
        "hash, header, height, chainwork, status, failure_code, failed_at, arrival, \
         transaction_count, proof, checksum"
    };
}

static INSERT: LazyLock<BulkStatement> = LazyLock::new(|| {
    BulkStatement::new(|rows| {
        format!(
            "INSERT INTO headers ({}) VALUES {} ON CONFLICT (hash) DO UPDATE SET \
             status = excluded.status, failure_code = excluded.failure_code, \
             failed_at = excluded.failed_at, arrival = excluded.arrival, \
             transaction_count = excluded.transaction_count, proof = excluded.proof, \
             checksum = excluded.checksum RETURNING hash, id",
            columns!(),
            value_rows(rows, 11)
        )
    })
});

static FIND_IDS: LazyLock<BulkStatement> = LazyLock::new(|| {
    BulkStatement::new(|rows| {
        format!(
            "SELECT hash, id FROM headers WHERE hash IN ({})",
            placeholders(rows)
        )
    })
});

/// Inserts headers with their proofs, or updates their status, and returns their ids.
///
/// Ids are assigned without gaps, so the largest is the number of headers.
pub(crate) async fn insert(
    connection: &mut SqliteConnection,
    records: &[HeaderRecord],
    proofs: &[(BlockHash, Bytes)],
) -> Result<HashMap<BlockHash, i64>, StoreError> {
    let mut ids = HashMap::with_capacity(records.len());
    // Proofs come in the order of the headers that have one.
    let mut proofs = proofs.iter().peekable();
    for chunk in chunks(records) {
        let mut query = sqlx::query(INSERT.of(chunk.len()));
        for record in chunk {
            let proof = proofs.next_if(|(hash, _)| *hash == record.hash);
            query = bind(query, record, proof.map_or(&[], |(_, proof)| proof));
        }
        for row in query.fetch_all(&mut *connection).await? {
            let row = Columns::new(&row, TABLE);
            ids.insert(BlockHash::from_bytes(row.array(0)?), row.int(1)?);
        }
    }
    Ok(ids)
}

/// Adds the ids of headers that `ids` does not have yet.
///
/// # Errors
/// A header is not there.
pub(crate) async fn find_ids(
    connection: &mut SqliteConnection,
    hashes: impl Iterator<Item = BlockHash>,
    ids: &mut HashMap<BlockHash, i64>,
) -> Result<(), StoreError> {
    let mut wanted: Vec<BlockHash> = hashes.filter(|hash| !ids.contains_key(hash)).collect();
    wanted.sort_unstable();
    wanted.dedup();
    for (chunk, size) in padded_chunks(&wanted) {
        let mut query = sqlx::query(FIND_IDS.of(size));
        for hash in chunk
            .iter()
            .chain(std::iter::repeat_n(&chunk[0], size - chunk.len()))
        {
            query = query.bind(hash.as_bytes().to_vec());
        }
        for row in query.fetch_all(&mut *connection).await? {
            let row = Columns::new(&row, TABLE);
            ids.insert(BlockHash::from_bytes(row.array(0)?), row.int(1)?);
        }
    }
    match wanted.iter().find(|hash| !ids.contains_key(hash)) {
        None => Ok(()),
        Some(hash) => Err(unknown(*hash)),
    }
}

/// The error for a block without a header in the table.
///
/// A node knows all its headers, so a failed lookup means that the hash index is corrupt. It must
/// not be reported as an ordinary "not found".
pub(crate) fn unknown(hash: BlockHash) -> StoreError {
    StoreError::Inconsistent(format!("no header of block {hash}"))
}

/// Reads one header and its id.
///
/// # Errors
/// The header is not there.
pub(crate) async fn find(
    connection: &mut SqliteConnection,
    hash: BlockHash,
) -> Result<(i64, HeaderRecord), StoreError> {
    let row = sqlx::query(concat!(
        "SELECT id, ",
        columns!(),
        " FROM headers WHERE hash = ?"
    ))
    .bind(hash.as_bytes().to_vec())
    .fetch_optional(connection)
    .await?
    .ok_or_else(|| unknown(hash))?;
    let (id, record, _) = decode(&row)?;
    Ok((id, record))
}

/// Reads one header; `None` when it is not there.
pub(crate) async fn find_optional(
    connection: &mut SqliteConnection,
    hash: BlockHash,
) -> Result<Option<HeaderRecord>, StoreError> {
    let row = sqlx::query(concat!(
        "SELECT id, ",
        columns!(),
        " FROM headers WHERE hash = ?"
    ))
    .bind(hash.as_bytes().to_vec())
    .fetch_optional(connection)
    .await?;
    Ok(row
        .as_ref()
        .map(decode)
        .transpose()?
        .map(|(_, record, _)| record))
}

/// Reads the header with an id.
pub(crate) async fn find_by_id(
    connection: &mut SqliteConnection,
    id: i64,
) -> Result<Option<HeaderRecord>, StoreError> {
    let row = sqlx::query(concat!(
        "SELECT id, ",
        columns!(),
        " FROM headers WHERE id = ?"
    ))
    .bind(id)
    .fetch_optional(connection)
    .await?;
    Ok(row
        .as_ref()
        .map(decode)
        .transpose()?
        .map(|(_, record, _)| record))
}

/// Visits the headers in insertion order, ids 1 to `count`.
///
/// # Errors
/// A header is missing or damaged, or `visit` fails.
pub(crate) async fn scan(
    connection: &mut SqliteConnection,
    count: u64,
    mut visit: impl FnMut(i64, HeaderRecord) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let mut rows = sqlx::query(concat!(
        "SELECT id, ",
        columns!(),
        " FROM headers WHERE id >= 1 ORDER BY id"
    ))
    .fetch(connection);
    let mut next = 1;
    while let Some(row) = rows.try_next().await? {
        let (id, record, _) = decode(&row)?;
        if id != next {
            return Err(StoreError::corrupt(TABLE, next, "the row is missing"));
        }
        visit(id, record)?;
        next += 1;
    }
    if next - 1 != count.cast_signed() {
        return Err(StoreError::corrupt(
            TABLE,
            next,
            "the last rows are missing",
        ));
    }
    Ok(())
}

/// Visits the ids of the headers in a half-open range of heights.
pub(crate) async fn ids_between(
    connection: &mut SqliteConnection,
    from: Height,
    below: Height,
) -> Result<Vec<i64>, StoreError> {
    let rows = sqlx::query("SELECT id FROM headers WHERE height >= ? AND height < ?")
        .bind(i64::from(from.0))
        .bind(i64::from(below.0))
        .fetch_all(connection)
        .await?;
    rows.iter()
        .map(|row| Columns::new(row, TABLE).int(0))
        .collect()
}
