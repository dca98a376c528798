//! Synchronous coin lookups on the calling thread.
//!
//! A call through sqlx switches to a SQLite worker thread and back, which costs ten times as much
//! as reading a row. Callers that make many small lookups use this reader instead.

use std::path::Path;
use std::sync::Arc;

use rusqlite::{Connection, OpenFlags};
use synod_primitives::OutPoint;
use synod_storage::Coin;

use crate::coins::{coin_key, decode_coins};
use crate::connection::{BUSY_TIMEOUT, cache_pages};
use crate::directory::{DATABASE_FILE, DataDirectory};
use crate::error::StoreError;
use crate::keyed::COINS;
use crate::options::Options;

/// A blocking, single-threaded connection for coin lookups.
#[derive(Debug)]
pub struct CoinReader {
    connection: Connection,
    _directory: Arc<DataDirectory>,
}

impl CoinReader {
    pub(crate) fn open(
        directory: Arc<DataDirectory>,
        options: &Options,
    ) -> Result<Self, StoreError> {
        let connection = connect(&directory.path().join(DATABASE_FILE), options)?;
        Ok(Self {
            connection,
            _directory: directory,
        })
    }

    /// Reads those of the coins that are found, sorted by outpoint, as
    /// [`Reader::coins`](crate::Reader::coins) does.
    ///
    /// # Errors
    /// The database failed, or a coin is damaged.
    pub fn coins(&self, outpoints: &[OutPoint]) -> Result<Vec<(OutPoint, Coin)>, StoreError> {
        let keys: Vec<Vec<u8>> = outpoints.iter().map(coin_key).collect();
        decode_coins(&COINS.find(&self.connection, &keys)?)
    }
}

/// Opens a blocking, read-only connection.
pub(crate) fn connect(path: &Path, options: &Options) -> Result<Connection, rusqlite::Error> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    let mapped = options.mapped.min(i64::MAX.cast_unsigned()).to_string();
    for (pragma, value) in [
        ("trusted_schema", "OFF"),
        ("temp_store", "MEMORY"),
        ("mmap_size", &mapped),
        ("cache_size", &cache_pages(options.reader_cache)),
    ] {
        connection.pragma_update(None, pragma, value)?;
    }
    Ok(connection)
}
