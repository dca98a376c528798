//! The encoding of a header as a row.

use sqlx::sqlite::SqliteRow;
use synod_primitives::{BlockHash, Header, Height, Work};
use synod_storage::{BlockStatus, HeaderRecord};

use crate::checksum::row_sum;
use crate::error::StoreError;
use crate::row::Columns;

pub(crate) const TABLE: &str = "headers";

fn status_number(status: &BlockStatus) -> i64 {
    match status {
        BlockStatus::HeaderOnly => 0,
        BlockStatus::Stored => 1,
        BlockStatus::Valid => 2,
        BlockStatus::Failed { .. } => 3,
    }
}

fn failure(status: &BlockStatus) -> Option<(&str, &BlockHash)> {
    match status {
        BlockStatus::Failed { code, at } => Some((code, at)),
        _ => None,
    }
}

fn checksum(record: &HeaderRecord, proof: &[u8]) -> i64 {
    let failure = failure(&record.status);
    row_sum(&[
        record.hash.as_bytes(),
        &record.header.encode(),
        &record.height.0.to_le_bytes(),
        &record.chainwork.to_be_bytes(),
        &status_number(&record.status).to_le_bytes(),
        failure.map_or(&[], |(code, _)| code.as_bytes()),
        failure.map_or(&[], |(_, at)| at.as_bytes()),
        &record.arrival.to_le_bytes(),
        &record.transaction_count.to_le_bytes(),
        proof,
    ])
}

pub(crate) type Query = sqlx::query::Query<'static, sqlx::Sqlite, sqlx::sqlite::SqliteArguments>;

/// Binds a header and its proof, in the order of the columns.
pub(crate) fn bind(query: Query, record: &HeaderRecord, proof: &[u8]) -> Query {
    let failure = failure(&record.status);
    query
        .bind(record.hash.as_bytes().to_vec())
        .bind(record.header.encode().to_vec())
        .bind(i64::from(record.height.0))
        .bind(record.chainwork.to_be_bytes().to_vec())
        .bind(status_number(&record.status))
        .bind(failure.map(|(code, _)| code.to_owned()))
        .bind(failure.map(|(_, at)| at.to_bytes().to_vec()))
        .bind(record.arrival.cast_signed())
        .bind(i64::from(record.transaction_count))
        .bind(proof.to_vec())
        .bind(checksum(record, proof))
}

/// Reads a row: the id, the header and its proof.
pub(crate) fn decode(row: &SqliteRow) -> Result<(i64, HeaderRecord, &[u8]), StoreError> {
    decode_columns(Columns::new(row, TABLE))
}

/// Like [`decode`], for a row of either kind of connection.
pub(crate) fn decode_columns(row: Columns<'_>) -> Result<(i64, HeaderRecord, &[u8]), StoreError> {
    let id = row.int(0)?;
    let damaged = |what| StoreError::corrupt(TABLE, id, what);
    let status = match row.int(5)? {
        0 => BlockStatus::HeaderOnly,
        1 => BlockStatus::Stored,
        2 => BlockStatus::Valid,
        3 => BlockStatus::Failed {
            code: row.text_or_null(6)?.unwrap_or_default().to_owned(),
            at: BlockHash::from_bytes(row.array_or_null(7)?.unwrap_or_default()),
        },
        _ => return Err(damaged("unknown status")),
    };
    let record = HeaderRecord {
        hash: BlockHash::from_bytes(row.array(1)?),
        header: Header::decode(&row.array(2)?),
        height: Height(row.unsigned(3)?),
        chainwork: Work::from_be_bytes(row.array(4)?),
        status,
        arrival: row.unsigned(8)?,
        transaction_count: row.unsigned(9)?,
    };
    let proof = row.blob(10)?;
    if checksum(&record, proof) != row.int(11)? {
        return Err(damaged("checksum differs"));
    }
    if record.header.block_hash() != record.hash {
        return Err(damaged("the header has another hash"));
    }
    Ok((id, record, proof))
}
