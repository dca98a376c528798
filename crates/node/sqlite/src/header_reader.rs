//! Synchronous header lookups on the calling thread: for the block tree, for old blocks that have left memory, and for
//! clients.
//!
//! The storage has a connection of its own, so clients cannot delay or fail validation.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use rusqlite::{Connection, Row};
use synod_primitives::{BlockHash, Header, Height, Work};
use synod_storage::HeaderRecord;

use crate::coin_reader::connect;
use crate::directory::{DATABASE_FILE, DataDirectory};
use crate::error::StoreError;
use crate::options::Options;
use crate::reader::ActiveHeaders;
use crate::row::Columns;
use crate::state::ChainState;
use crate::{chain, header_row, headers};

/// The number of columns of the `headers` table.
const HEADER_COLUMNS: usize = 12;

const BY_HASH: &str = "SELECT * FROM headers WHERE hash = ?";
const BY_ID: &str = "SELECT * FROM headers WHERE id = ?";
const FROM_ID: &str = "SELECT * FROM headers WHERE id >= ? ORDER BY id";
/// The subquery reads only the index and the active chain, which are far smaller than the headers.
const STALE: &str = "SELECT * FROM headers WHERE chainwork >= ? AND id IN (SELECT h.id FROM headers h \
    LEFT JOIN active_chain a ON a.height = h.height WHERE a.header_id IS NOT h.id)";
const BY_HEIGHTS: &str = "SELECT h.*, a.checksum FROM active_chain a \
    JOIN headers h ON h.id = a.header_id WHERE a.height >= ? AND a.height < ? ORDER BY a.height";

/// A blocking, single-threaded connection for header lookups.
#[derive(Debug)]
pub(crate) struct HeaderReader {
    pub(crate) connection: Connection,
    _directory: Arc<DataDirectory>,
}

impl HeaderReader {
    pub(crate) fn open(
        directory: Arc<DataDirectory>,
        options: &Options,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            connection: connect(&directory.path().join(DATABASE_FILE), options)?,
            _directory: directory,
        })
    }

    /// Reads a header of any branch.
    pub(crate) fn find(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StoreError> {
        Ok(self.find_with_id(hash)?.map(|(_, record)| record))
    }

    /// Reads headers with their proofs, all of which must exist.
    pub(crate) fn with_proofs(
        &self,
        hashes: &[BlockHash],
    ) -> Result<Vec<(Header, Bytes)>, StoreError> {
        let snapshot = self.connection.unchecked_transaction()?;
        let mut statement = snapshot.prepare_cached(BY_HASH)?;
        let mut found = Vec::with_capacity(hashes.len());
        for hash in hashes {
            let mut rows = statement.query([hash.as_bytes().as_slice()])?;
            let row = rows.next()?.ok_or_else(|| headers::unknown(*hash))?;
            let (record, proof) = decode_then(row, |_, record, proof| {
                (record, Bytes::copy_from_slice(proof))
            })?;
            if record.hash != *hash {
                return Err(headers::unknown(*hash));
            }
            found.push((record.header, proof));
        }
        Ok(found)
    }

    /// Reads the header with an id.
    pub(crate) fn find_by_id(&self, id: i64) -> Result<Option<HeaderRecord>, StoreError> {
        let mut statement = self.connection.prepare_cached(BY_ID)?;
        let mut rows = statement.query([id])?;
        let found = rows.next()?.map(decode).transpose()?;
        Ok(found.map(|(_, record)| record))
    }

    fn find_with_id(&self, hash: BlockHash) -> Result<Option<(i64, HeaderRecord)>, StoreError> {
        let mut statement = self.connection.prepare_cached(BY_HASH)?;
        let mut rows = statement.query([hash.as_bytes().as_slice()])?;
        let record = rows.next()?.map(decode).transpose()?;
        if record
            .as_ref()
            .is_some_and(|(_, record)| record.hash != hash)
        {
            return Err(StoreError::corrupt(
                header_row::TABLE,
                hash,
                "another row was found",
            ));
        }
        Ok(record)
    }

    /// Reads a header and all that were inserted after it, which include its descendants.
    pub(crate) fn since(&self, hash: BlockHash) -> Result<Vec<HeaderRecord>, StoreError> {
        let snapshot = self.connection.unchecked_transaction()?;
        let count = ChainState::load_blocking(&snapshot)?.headers;
        let found = self.find_with_id(hash)?;
        let (mut next, _) = found.ok_or_else(|| headers::unknown(hash))?;
        let mut statement = snapshot.prepare_cached(FROM_ID)?;
        let mut rows = statement.query([next])?;
        let damaged = |id, what| StoreError::corrupt(header_row::TABLE, id, what);
        let mut records = Vec::new();
        while let Some(row) = rows.next()? {
            let (id, record) = decode(row)?;
            if id != next {
                return Err(damaged(next, "the row is missing"));
            }
            records.push(record);
            next += 1;
        }
        if next - 1 != count.cast_signed() {
            return Err(damaged(next, "the last rows are missing"));
        }
        Ok(records)
    }

    /// Reads the headers outside the active chain that have at least this chainwork.
    pub(crate) fn stale(&self, least: Work) -> Result<Vec<HeaderRecord>, StoreError> {
        let mut statement = self.connection.prepare_cached(STALE)?;
        let rows = statement.query([least.to_be_bytes().as_slice()])?;
        rows.and_then(|row| decode(row).map(|(_, record)| record))
            .collect()
    }

    /// Reads the tip, and at most `limit` headers of its chain from a height on.
    pub(crate) fn active_from(
        &self,
        first: Height,
        limit: usize,
    ) -> Result<ActiveHeaders, StoreError> {
        let snapshot = self.connection.unchecked_transaction()?;
        let tip = ChainState::load_blocking(&snapshot)?.tip;
        let above = tip.map_or(0, |(height, _)| height.0.saturating_add(1));
        let limit = u32::try_from(limit).unwrap_or(u32::MAX);
        let end = first.0.saturating_add(limit).min(above);
        let records = self.active(first.0..end)?;
        if let (Some((height, hash)), Some(last)) = (tip, records.last())
            && end == above
            && last.hash != hash
        {
            return Err(StoreError::corrupt(chain::TABLE, height, "is not the tip"));
        }
        Ok(ActiveHeaders { tip, records })
    }

    /// Reads the active headers at these heights, all of which must exist.
    pub(crate) fn active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StoreError> {
        let mut statement = self.connection.prepare_cached(BY_HEIGHTS)?;
        let mut rows = statement.query([heights.start, heights.end])?;
        let mut records = Vec::new();
        for height in heights {
            let damaged = |what| StoreError::corrupt(chain::TABLE, height, what);
            let row = rows.next()?.ok_or_else(|| damaged("the row is missing"))?;
            let (_, record) = decode(row)?;
            let checksum = chain::checksum(height.into(), &record.hash);
            if row.get::<_, i64>(HEADER_COLUMNS).ok() != Some(checksum) {
                return Err(damaged("checksum differs"));
            }
            records.push(record);
        }
        Ok(records)
    }
}

fn decode(row: &Row<'_>) -> Result<(i64, HeaderRecord), StoreError> {
    decode_then(row, |id, record, _| (id, record))
}

/// Passes the id, the header and the proof of a row to `select`.
fn decode_then<T>(
    row: &Row<'_>,
    select: impl FnOnce(i64, HeaderRecord, &[u8]) -> T,
) -> Result<T, StoreError> {
    let values = (0..HEADER_COLUMNS).map(|column| row.get_ref(column));
    let values = values.collect::<Result<Vec<_>, _>>()?;
    let columns = Columns::from_values(&values, header_row::TABLE);
    let (id, record, proof) = header_row::decode_columns(columns)?;
    Ok(select(id, record, proof))
}
