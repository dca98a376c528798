//! Snapshots of a database in use, and merging its WAL before its file is moved.

use std::{path::Path, time::Duration};

use sqlx::{
    Connection, Row, SqliteConnection,
    sqlite::{SqliteConnectOptions, SqliteSynchronous},
};

use super::{BUSY_TIMEOUT, Store, StoreError, result_code, wal};

const SQLITE_BUSY: u32 = 5;

impl Store {
    /// Copies the last commit of the open database at `source` into the empty file `target`, for a backup.
    ///
    /// Correctness: it reads on a connection of its own, which in WAL mode blocks no writer.
    pub(crate) async fn copy(source: &Path, target: &Path) -> Result<(), StoreError> {
        let options = SqliteConnectOptions::new().filename(source);
        // The copy inherits this setting. It is temporary, and syncing it would delay the wallet's own commits.
        let options = options.read_only(true).synchronous(SqliteSynchronous::Off);
        // A container may have no writable temporary directory.
        let options = options
            .pragma("temp_store", "MEMORY")
            .busy_timeout(BUSY_TIMEOUT);
        let mut connection = SqliteConnection::connect_with(&options).await?;
        let vacuum = sqlx::query("VACUUM INTO ?").bind(target.to_string_lossy().into_owned());
        let copied = vacuum.execute(&mut connection).await;
        connection.close().await?;
        copied?;
        Ok(super::restored_copy::mark_backup(target).await?)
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
        let mut connection = wal::connect(&options).await?;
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
