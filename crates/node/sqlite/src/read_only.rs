//! Reading another data directory, such as a backup.

use std::path::Path;

use bytes::Bytes;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _, SqliteConnection};
use synod_primitives::BlockHash;

use crate::connection::{check_kind, connect};
use crate::directory::DATABASE_FILE;
use crate::error::{OpenError, StoreError};
use crate::rebuild::check_exists;
use crate::verify_report::{VerifyLevel, VerifyReport};
use crate::{blocks, verify};

/// A database that is neither locked nor migrated; another process may be writing to it.
#[derive(Debug)]
pub struct ReadOnlyStore(SqliteConnection);

impl ReadOnlyStore {
    /// Opens the database of a data directory.
    ///
    /// # Errors
    /// There is none, or a newer program wrote it.
    pub async fn open(directory: &Path) -> Result<Self, OpenError> {
        check_exists(directory)?;
        let path = directory.join(DATABASE_FILE);
        let base = SqliteConnectOptions::new().filename(&path);
        check_kind(&path, &base).await?;
        let options = base
            .read_only(true)
            .pragma("trusted_schema", "OFF")
            .disable_statement_logging();
        connect(&options, &path).await.map(Self)
    }

    /// Reads a block; `None` if it is not stored.
    ///
    /// # Errors
    /// The database failed, or the block is damaged.
    pub async fn block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StoreError> {
        Ok(blocks::load(&mut self.0, hash, 0).await?.map(Bytes::from))
    }

    /// Checks every row, as [`crate::Maintenance::verify`] does.
    ///
    /// # Errors
    /// The database could not be read at all.
    pub async fn verify(&mut self) -> Result<VerifyReport, StoreError> {
        verify::run(&mut self.0, VerifyLevel::Everything, |_| ()).await
    }

    /// Closes the connection.
    ///
    /// # Errors
    /// The database failed.
    pub async fn close(self) -> Result<(), StoreError> {
        Ok(self.0.close().await?)
    }
}
