//! Bounds the write-ahead log: the writer checkpoints before a transaction that finds it too long.

use std::path::{Path, PathBuf};
use std::time::Duration;

use sqlx::{AssertSqlSafe, SqliteConnection};

use crate::connection::BUSY_TIMEOUT;
use crate::directory::DATABASE_FILE;
use crate::error::StoreError;
use crate::maintenance::length;
use crate::row::Columns;

/// The log may have this fraction of the database's size,
const DATABASE_DIVISOR: u64 = 4;
/// and at least this many bytes, since small commits change the same pages again and again.
const MIN_BYTES: u64 = 4 << 20;
/// How long a checkpoint waits for readers of the log.
const READER_TIMEOUT: Duration = Duration::from_millis(100);

/// Decides when the writer runs a checkpoint.
#[derive(Debug)]
pub(crate) struct LogLimit {
    database: PathBuf,
    log: PathBuf,
    max_bytes: u64,
    /// The length of the log above which the next checkpoint is due.
    due_bytes: u64,
}

impl LogLimit {
    pub(crate) fn new(directory: &Path, max_bytes: u64) -> Self {
        Self {
            database: directory.join(DATABASE_FILE),
            log: directory.join(format!("{DATABASE_FILE}-wal")),
            max_bytes,
            due_bytes: MIN_BYTES.min(max_bytes),
        }
    }

    /// Moves a log above its limit into the database, so that the next transaction overwrites it.
    ///
    /// SQLite's automatic checkpoints would ignore disk errors, and never wait for a reader.
    pub(crate) async fn enforce(
        &mut self,
        connection: &mut SqliteConnection,
    ) -> Result<(), StoreError> {
        let log_bytes = length(&self.log)?;
        if log_bytes <= self.due_bytes {
            return Ok(());
        }
        let share = length(&self.database)? / DATABASE_DIVISOR;
        let limit = share.max(MIN_BYTES).min(self.max_bytes);
        set(connection, "journal_size_limit", limit.into()).await?;
        set(connection, "busy_timeout", READER_TIMEOUT.as_millis()).await?;
        let restarted = restart(connection).await;
        set(connection, "busy_timeout", BUSY_TIMEOUT.as_millis()).await?;
        match restarted {
            Ok(true) => self.due_bytes = limit,
            // A long reader, such as a backup, must not delay every commit.
            Ok(false) => self.due_bytes = log_bytes + MIN_BYTES.min(limit),
            // The transaction may still fit, and may be the one that prunes.
            Err(error) if error.is_transient() => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

/// Runs a checkpoint; returns false if a reader still needs the log.
async fn restart(connection: &mut SqliteConnection) -> Result<bool, StoreError> {
    let row = sqlx::query("PRAGMA wal_checkpoint(RESTART)")
        .fetch_one(connection)
        .await?;
    Ok(Columns::new(&row, "database").int(0)? == 0)
}

async fn set(
    connection: &mut SqliteConnection,
    pragma: &'static str,
    value: u128,
) -> Result<(), StoreError> {
    let statement = sqlx::query(AssertSqlSafe(format!("PRAGMA {pragma} = {value}")));
    statement.persistent(false).execute(connection).await?;
    Ok(())
}
