//! Creates, opens and migrates a wallet's database file. The caller holds the wallet's lock file.

use std::{io::Write as _, path::Path, time::Duration};

use sqlx::{
    ConnectOptions as _, Connection as _, SqliteConnection,
    sqlite::{SqliteAutoVacuum, SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous},
};
use synod_service::atomic_file::{AtomicFile, Mode, lock, private, with_suffix};
use tokio::{
    sync::OnceCell,
    time::{Instant, sleep},
};

use super::{Store, StoreError, make_private, schema::SCHEMA, wal};

/// The capacity of the channels to and from the connection's thread. It pauses whenever that of the rows is full.
const CHANNEL_CAPACITY: usize = 4096;

/// How long a migration waits for other connections to close, such as that of a list of wallets.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// With this target at the level `trace`, the log counts the steps of SQLite's virtual machine. Unlike the rows that a query
/// returns, they include those that it scans.
const STEPS_TARGET: &str = "sqlite_steps";
const STEPS_PER_EVENT: i32 = 100;

/// Speed: a process runs the migrations for its first new database only, and copies the result.
static EMPTY_DATABASE: OnceCell<Vec<u8>> = OnceCell::const_new();
const TEMPORARY: &str = ".empty";

/// Connects to a database of the current schema.
pub(super) async fn connect(path: &Path) -> Result<SqliteConnection, StoreError> {
    // A crash can leave this behind, even as a link to the database.
    let leftover = with_suffix(path, TEMPORARY);
    if leftover.exists() {
        std::fs::remove_file(leftover).map_err(sqlx::Error::Io)?;
    }
    if !path.exists() {
        wal::check(path).await?;
        create(path).await?;
    }
    private::restrict_database(path);
    let mut connection = wal::connect(&options(path)).await?;
    if SCHEMA.is_outdated(&mut connection).await? {
        connection.close().await?;
        wait_until_unused(path).await?;
        connection = options(path).connect().await?;
        migrate(&mut connection).await?;
    } else {
        SCHEMA.update(&mut connection).await?;
    }
    if tracing::enabled!(target: STEPS_TARGET, tracing::Level::TRACE) {
        let mut handle = connection.lock_handle().await?;
        handle.set_progress_handler(STEPS_PER_EVENT, || {
            tracing::trace!(target: STEPS_TARGET, steps = STEPS_PER_EVENT);
            true
        });
    }
    Ok(connection)
}

fn options(path: &Path) -> SqliteConnectOptions {
    synod_schema::durable(SqliteConnectOptions::new())
        .filename(path)
        // A wallet that is renamed must leave no empty file behind.
        .create_if_missing(false)
        .journal_mode(SqliteJournalMode::Wal)
        .auto_vacuum(SqliteAutoVacuum::None)
        .foreign_keys(true)
        .pragma("wal_autocheckpoint", "0")
        // A container may have no writable temporary directory.
        .pragma("temp_store", "MEMORY")
        .row_buffer_size(CHANNEL_CAPACITY)
        .command_buffer_size(CHANNEL_CAPACITY)
        .busy_timeout(lock::TIMEOUT)
}

async fn create(path: &Path) -> Result<(), StoreError> {
    // Correctness: SQLite discards the journal of a deleted database only beside an empty file.
    if with_suffix(path, "-wal").exists() || with_suffix(path, "-journal").exists() {
        return make_private(path);
    }
    let (temporary, path) = (with_suffix(path, TEMPORARY), path.to_owned());
    let bytes = EMPTY_DATABASE
        .get_or_try_init(|| empty_database(&temporary))
        .await?;
    let written = tokio::task::spawn_blocking(move || {
        let mut file = AtomicFile::create(&path, TEMPORARY, Mode::Private)?;
        file.write_all(bytes)?;
        file.commit_new()
    });
    let written = written.await.unwrap_or_else(|error| Err(error.into()));
    Ok(written.map_err(sqlx::Error::Io)?)
}

async fn empty_database(temporary: &Path) -> Result<Vec<u8>, StoreError> {
    make_private(temporary)?;
    let mut connection = options(temporary)
        .synchronous(SqliteSynchronous::Off)
        .connect()
        .await?;
    migrate(&mut connection).await?;
    connection.close().await?;
    Ok(synod_input::read(temporary).map_err(sqlx::Error::Io)?)
}

/// Gives the file itself the current schema and a stamp, which tells it from all files without one.
async fn migrate(connection: &mut SqliteConnection) -> Result<(), StoreError> {
    if let Some(stamped) = wal::stamp(connection).await? {
        stamped.commit().await?;
    }
    SCHEMA.update(connection).await?;
    // Closing would do the same, but ignore a full disk.
    sqlx::query("PRAGMA wal_checkpoint")
        .execute(connection)
        .await?;
    Ok(())
}

/// A program of an earlier release that has the database open could not pay after a migration.
async fn wait_until_unused(path: &Path) -> Result<(), StoreError> {
    let deadline = Instant::now() + MIGRATION_TIMEOUT;
    while !Store::merge_wal(path).await? {
        if Instant::now() >= deadline {
            return Err(StoreError::InUse);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
