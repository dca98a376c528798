//! How the connection behaves while another process holds the wallet.

use std::{
    sync::atomic::{AtomicBool, AtomicU8, Ordering::Relaxed},
    time::{Duration, Instant},
};

use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection};
use synod_service::atomic_file::lock;

use super::{Store, StoreError, result_code};
use crate::reads;

/// How long a write waits for a process that has timed out before. Reads wait behind it, since they share the connection.
const HELD_TIMEOUT: Duration = Duration::from_millis(100);

const SQLITE_BUSY: u32 = 5;
const SQLITE_READONLY: u32 = 8;

/// The settings of a connection that change with its use.
#[derive(Debug, Default)]
pub(super) struct Access {
    /// Whether the last wait for the write lock has timed out.
    is_held: AtomicBool,
    /// The present settings, one bit for each.
    applied: AtomicU8,
}

impl Access {
    pub(super) fn set_held(&self, is_held: bool) {
        self.is_held.store(is_held, Relaxed);
    }

    /// Call it before each use of the connection.
    pub(super) async fn apply(&self, connection: &mut SqliteConnection) -> Result<(), sqlx::Error> {
        let (is_held, is_read_only) = (self.is_held.load(Relaxed), reads::is_unlocked());
        let wanted = u8::from(is_held) | (u8::from(is_read_only) << 1);
        if self.applied.load(Relaxed) != wanted {
            // Correctness: the statements run even if this future is dropped.
            self.applied.store(u8::MAX, Relaxed);
            let timeout = if is_held { HELD_TIMEOUT } else { lock::TIMEOUT }.as_millis();
            let set =
                format!("PRAGMA busy_timeout = {timeout}; PRAGMA query_only = {is_read_only}");
            sqlx::raw_sql(AssertSqlSafe(set))
                .execute(&mut *connection)
                .await?;
            self.applied.store(wanted, Relaxed);
        }
        Ok(())
    }
}

impl Store {
    /// Fails if another process stays in the middle of a write.
    pub(crate) async fn check_free(&self) -> Result<(), StoreError> {
        let began = Instant::now();
        loop {
            let result = self.try_write().await;
            let is_held = result.as_ref().is_err_and(StoreError::is_held);
            if !is_held || self.access.is_held.load(Relaxed) || began.elapsed() >= lock::TIMEOUT {
                self.access.set_held(is_held);
                return result;
            }
            tokio::time::sleep(HELD_TIMEOUT).await;
        }
    }

    /// It waits only briefly, because reads need the connection.
    async fn try_write(&self) -> Result<(), StoreError> {
        let mut connection = self.connection().await?;
        self.access.applied.store(u8::MAX, Relaxed);
        let set = format!("PRAGMA busy_timeout = {}", HELD_TIMEOUT.as_millis());
        sqlx::raw_sql(AssertSqlSafe(set))
            .execute(&mut *connection)
            .await?;
        let transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
        Ok(transaction.rollback().await?)
    }
}

impl StoreError {
    /// Returns whether a write was refused because another process holds the wallet.
    pub(crate) fn is_held(&self) -> bool {
        let Self::Sql(error) = self else {
            return false;
        };
        match result_code(error) {
            Some(SQLITE_BUSY) => true,
            Some(SQLITE_READONLY) => reads::is_unlocked(),
            _ => false,
        }
    }
}
