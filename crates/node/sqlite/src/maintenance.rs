//! Checkpoints, backups and size statistics, concurrent with the writer.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, SqliteConnection};
use synod_atomic_file::private;

use crate::directory::{DATABASE_FILE, DataDirectory, create_for_owner};
use crate::error::StoreError;
use crate::mark::MarkFile;
use crate::rebuild::remove;
use crate::row::Columns;
use crate::state::ChainState;
use crate::unfinished::auxiliary_files;
use crate::verify;
use crate::verify_report::{VerifyLevel, VerifyReport};

/// What a checkpoint did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CheckpointReport {
    /// The pages in the write-ahead log.
    pub log_pages: u64,
    /// How many of them are now in the database.
    pub moved_pages: u64,
    /// The size of the log afterwards, in bytes.
    pub log_bytes: u64,
}

/// The disk usage of the database, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SizeReport {
    /// The database, with the pages that are still in the log.
    pub database_bytes: u64,
    /// The part of it that is free for new rows.
    pub free_bytes: u64,
    /// The write-ahead log.
    pub log_bytes: u64,
}

/// The handle for work on the database as a whole.
#[derive(Debug)]
pub struct Maintenance {
    connection: SqliteConnection,
    /// The mark's file, to sync it.
    mark: Arc<File>,
    log_limit: u64,
    pub(crate) directory: Arc<DataDirectory>,
}

impl Maintenance {
    pub(crate) fn new(
        connection: SqliteConnection,
        mark: File,
        log_limit: u64,
        directory: Arc<DataDirectory>,
    ) -> Self {
        Self {
            connection,
            mark: Arc::new(mark),
            log_limit,
            directory,
        }
    }

    /// Moves committed pages from the write-ahead log into the database.
    ///
    /// Readers and the writer continue meanwhile. A log above its size limit is reset, which
    /// briefly blocks the writer; a long read transaction can prevent the reset, and the report
    /// shows that. The writer bounds the log by itself; this completes the database file before it is closed.
    ///
    /// # Errors
    /// The database failed. [`StoreError::DiskFull`] leaves the log as it is.
    pub async fn checkpoint(&mut self) -> Result<CheckpointReport, StoreError> {
        self.sync_mark().await?;
        let mut report = self
            .run_checkpoint("PRAGMA wal_checkpoint(PASSIVE)")
            .await?;
        if report.log_bytes > self.log_limit {
            report = self
                .run_checkpoint("PRAGMA wal_checkpoint(TRUNCATE)")
                .await?;
        }
        Ok(report)
    }

    /// Syncs deferred commits and the commit mark.
    ///
    /// # Errors
    /// The disk failed.
    pub async fn sync(&self) -> Result<(), StoreError> {
        self.write_back().await?;
        self.sync_mark().await
    }

    async fn sync_mark(&self) -> Result<(), StoreError> {
        let mark = Arc::clone(&self.mark);
        let synced = tokio::task::spawn_blocking(move || mark.sync_data()).await;
        Ok(synced.map_err(|error| StoreError::Failed(error.to_string()))??)
    }

    /// Flushes deferred commits to disk in the background, so that the next synced commit has less
    /// to wait for.
    ///
    /// This gives no durability guarantee; only that commit does.
    ///
    /// # Errors
    /// The log could not be written back.
    pub async fn write_back(&self) -> Result<(), StoreError> {
        let path = self.log_path();
        // Correctness: SQLite holds no lock on the log, so closing it here drops none (as it would
        // on the database).
        let written = tokio::task::spawn_blocking(move || match File::open(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            opened => opened?.sync_data(),
        });
        let written = written.await;
        Ok(written.map_err(|error| StoreError::Failed(error.to_string()))??)
    }

    async fn run_checkpoint(
        &mut self,
        statement: &'static str,
    ) -> Result<CheckpointReport, StoreError> {
        let row = sqlx::query(statement)
            .fetch_one(&mut self.connection)
            .await?;
        let row = Columns::new(&row, "database");
        let pages = |value: i64| value.max(0).cast_unsigned();
        Ok(CheckpointReport {
            log_pages: pages(row.int(1)?),
            moved_pages: pages(row.int(2)?),
            log_bytes: length(&self.log_path())?,
        })
    }

    /// Writes a consistent copy into a directory without a database. The copy can be opened there,
    /// or replace a lost data directory.
    ///
    /// # Errors
    /// The directory has a database; the disk is full; the database failed.
    pub async fn backup(&mut self, directory: &Path) -> Result<(), StoreError> {
        // The copy would otherwise get the page size that this connection has for new databases.
        let size: i64 = sqlx::query_scalar("PRAGMA page_size")
            .fetch_one(&mut self.connection)
            .await?;
        sqlx::query(AssertSqlSafe(format!("PRAGMA page_size = {size}")))
            .execute(&mut self.connection)
            .await?;
        copy(&mut self.connection, directory).await
    }

    /// Reads and checks every row of every table, and runs SQLite's integrity check.
    ///
    /// `progress` gets the name of each step as it starts. Faults are listed, not returned
    /// as errors.
    ///
    /// # Errors
    /// The database could not be read at all.
    pub async fn verify(
        &mut self,
        progress: impl FnMut(&'static str),
    ) -> Result<VerifyReport, StoreError> {
        self.verify_level(VerifyLevel::Everything, progress).await
    }

    /// Like [`Maintenance::verify`], but only up to a level.
    ///
    /// # Errors
    /// The database could not be read at all.
    pub async fn verify_level(
        &mut self,
        level: VerifyLevel,
        progress: impl FnMut(&'static str),
    ) -> Result<VerifyReport, StoreError> {
        verify::run(&mut self.connection, level, progress).await
    }

    /// Returns the sizes on the disk.
    ///
    /// # Errors
    /// The database or its files could not be read.
    pub async fn size(&mut self) -> Result<SizeReport, StoreError> {
        let row = sqlx::query(
            "SELECT freelist_count * page_size, page_count * page_size \
             FROM pragma_freelist_count, pragma_page_count, pragma_page_size",
        )
        .fetch_one(&mut self.connection)
        .await?;
        Ok(SizeReport {
            database_bytes: Columns::new(&row, "database").unsigned(1)?,
            free_bytes: Columns::new(&row, "database").unsigned(0)?,
            log_bytes: length(&self.log_path())?,
        })
    }

    /// Closes the connection.
    ///
    /// # Errors
    /// The database failed.
    pub async fn close(self) -> Result<(), StoreError> {
        Ok(self.connection.close().await?)
    }

    fn log_path(&self) -> PathBuf {
        self.directory.path().join(format!("{DATABASE_FILE}-wal"))
    }
}

/// Writes a consistent copy into a directory without a database.
pub(crate) async fn copy(
    connection: &mut SqliteConnection,
    directory: &Path,
) -> Result<(), StoreError> {
    private::create_directory(directory).map_err(StoreError::creating(directory))?;
    // Correctness: a failed copy deletes the file, which must not be that of another backup.
    let lock = File::open(directory).map_err(StoreError::creating(directory))?;
    if matches!(lock.try_lock(), Err(TryLockError::WouldBlock)) {
        return Err(StoreError::Exists(directory.join(DATABASE_FILE)));
    }
    let path = directory.join(DATABASE_FILE);
    if length(&path)? > 0 {
        return Err(StoreError::Exists(path));
    }
    // A leftover such as root's `node.sqlite-shm` would keep the owner's node from opening the copy.
    for leftover in auxiliary_files(&path) {
        remove(&leftover).map_err(StoreError::creating(&leftover))?;
    }
    let name = path
        .to_str()
        .ok_or_else(|| StoreError::Inconsistent("the path of a backup is not UTF-8".to_owned()))?;
    let file = create_for_owner(directory, DATABASE_FILE)?;
    let copied = async {
        let vacuum = sqlx::query("VACUUM INTO ?").bind(name.to_owned());
        vacuum.execute(connection).await?;
        file.sync_all()?;
        adopt_copy(directory).await
    };
    // An incomplete copy is removed, so that the backup can be repeated.
    copied.await.inspect_err(|_| drop(remove(&path)))
}

/// Returns the length of a file, 0 when it is not there.
fn length(path: &Path) -> Result<u64, StoreError> {
    match std::fs::metadata(path) {
        Ok(metadata) => Ok(metadata.len()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(0),
        Err(error) => Err(error.into()),
    }
}

/// Turns a copy of a database into a data directory by writing its commit mark.
async fn adopt_copy(directory: &Path) -> Result<(), StoreError> {
    let path = directory.join(DATABASE_FILE);
    let options = SqliteConnectOptions::new()
        .filename(&path)
        .read_only(true)
        .disable_statement_logging();
    let mut connection = options.connect().await?;
    let state = ChainState::load(&mut connection).await?;
    connection.close().await?;
    let file = create_for_owner(directory, crate::mark::FILE)?;
    MarkFile::initialize(file, directory, &state.mark())?;
    Ok(())
}
