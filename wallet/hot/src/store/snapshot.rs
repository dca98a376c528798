//! Snapshots of a database in use, and merging its WAL before its file is moved.

use std::{path::Path, time::Duration};

use sqlx::{Connection, Row, SqliteConnection, sqlite::SqliteConnectOptions};

use super::{Store, StoreError, make_private, result_code};

const SQLITE_BUSY: u32 = 5;

impl Store {
    /// Returns a snapshot of the database as the bytes of one file, which is written at `temporary` and removed again.
    ///
    /// # Errors
    /// When SQLite or the disk fails.
    pub async fn copy(&self, temporary: &Path) -> Result<Vec<u8>, StoreError> {
        // A crash may have left one behind; if it cannot be removed, SQLite refuses to write into it.
        let _ = std::fs::remove_file(temporary);
        make_private(temporary)?;
        let vacuum = sqlx::query("VACUUM INTO ?").bind(temporary.to_string_lossy().into_owned());
        let copied = async {
            vacuum.execute(&mut *self.connection().await?).await?;
            super::restore::mark_backup(temporary).await
        };
        let bytes = copied.await.and_then(|()| Ok(std::fs::read(temporary)?));
        std::fs::remove_file(temporary).map_err(sqlx::Error::Io)?;
        Ok(bytes?)
    }

    /// Merges the WAL into the database file so that it can be moved. Returns `false` while another process has it open.
    ///
    /// # Errors
    /// When SQLite fails.
    pub async fn merge_wal(path: &Path) -> Result<bool, StoreError> {
        if !path.exists() {
            return Ok(true);
        }
        let options = SqliteConnectOptions::new().filename(path);
        let options = options.busy_timeout(Duration::from_secs(1));
        let mut connection = SqliteConnection::connect_with(&options).await?;
        let mode = sqlx::query("PRAGMA journal_mode = DELETE");
        let mode = mode.fetch_one(&mut connection).await;
        let is_settled = match mode {
            Ok(row) => row.try_get::<String, _>(0)? == "delete",
            Err(error) if result_code(&error).is_some_and(|code| code & 0xff == SQLITE_BUSY) => {
                false
            }
            Err(error) => return Err(error.into()),
        };
        connection.close().await?;
        Ok(is_settled)
    }
}
