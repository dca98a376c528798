//! Connection settings, and the check that a file is a Synod database.

use std::io::Read as _;
use std::path::Path;
use std::time::Duration;

use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteRow};
use sqlx::{ConnectOptions as _, Connection as _, SqliteConnection};
use synod_schema::Schema;

use crate::error::{OpenError, is_not_a_database, needs_rollback};
use crate::options::Options;
use crate::row::Columns;

pub(crate) static SCHEMA: Schema = Schema::new(
    "database",
    &[
        (
            1,
            "node",
            include_str!("../../../../migrations/node/0001_node.sql"),
        ),
        (
            2,
            "without peers",
            include_str!("../../../../migrations/node/0002_without_peers.sql"),
        ),
    ],
);

/// "SYND" in the file's header.
const APPLICATION_ID: i64 = 0x5359_4e44;
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// Rows buffered between the SQLite worker thread and the reading task.
const ROW_BUFFER: usize = 512;

pub(crate) fn writer_options(
    base: &SqliteConnectOptions,
    options: &Options,
) -> SqliteConnectOptions {
    synod_schema::durable(shared_options(base, options))
        .page_size(options.page_size)
        .journal_mode(SqliteJournalMode::Wal)
        .pragma("cache_size", cache_pages(options.writer_cache))
        // `WalLimit` runs the checkpoints.
        .pragma("wal_autocheckpoint", "0")
        .pragma(
            "max_page_count",
            (options.size_limit / u64::from(options.page_size)).to_string(),
        )
        .thread_name(|_| "store-writer".to_owned())
}

pub(crate) fn reader_options(
    base: &SqliteConnectOptions,
    options: &Options,
) -> SqliteConnectOptions {
    shared_options(base, options)
        .read_only(true)
        .pragma("cache_size", cache_pages(options.reader_cache))
        .row_buffer_size(ROW_BUFFER)
        .thread_name(|n| format!("store-reader-{n}"))
}

fn shared_options(base: &SqliteConnectOptions, options: &Options) -> SqliteConnectOptions {
    base.clone()
        .busy_timeout(BUSY_TIMEOUT)
        .foreign_keys(true)
        .pragma("trusted_schema", "OFF")
        .pragma("temp_store", "MEMORY")
        .pragma(
            "mmap_size",
            options.mapped.min(i64::MAX.cast_unsigned()).to_string(),
        )
        .disable_statement_logging()
}

/// SQLite takes a negative cache size as KiB.
pub(crate) fn cache_pages(bytes: u64) -> String {
    format!("-{}", (bytes / 1024).clamp(256, 1 << 30))
}

pub(crate) async fn connect(
    options: &SqliteConnectOptions,
    path: &Path,
) -> Result<SqliteConnection, OpenError> {
    options
        .connect()
        .await
        .map_err(|error| open_error(error, path))
}

fn open_error(error: sqlx::Error, path: &Path) -> OpenError {
    if is_not_a_database(&error) {
        OpenError::NotADatabase(path.to_owned())
    } else {
        error.into()
    }
}

/// Rejects other programs' files and newer schemas before writing to them. The only exception is
/// the rollback of a transaction that a power cut interrupted.
pub(crate) async fn check_kind(path: &Path, base: &SqliteConnectOptions) -> Result<(), OpenError> {
    let unusable = |source| OpenError::Directory {
        path: path.to_owned(),
        source,
    };
    let mut magic = Vec::new();
    let file = std::fs::File::open(path).map_err(unusable)?;
    file.take(16).read_to_end(&mut magic).map_err(unusable)?;
    if magic.is_empty() {
        return Ok(());
    }
    if magic != b"SQLite format 3\0" {
        return Err(OpenError::NotADatabase(path.to_owned()));
    }
    let writing = base.clone().disable_statement_logging();
    let row = match read_kind(&writing.clone().read_only(true)).await {
        Err(error) if needs_rollback(&error) => read_kind(&writing).await,
        read => read,
    };
    let row = row.map_err(|error| open_error(error, path))?;
    let row = Columns::new(&row, "database");
    let (application, found, tables) = (row.int(0)?, row.int(1)?, row.int(2)?);
    // A process that was killed while it created the file leaves no more than sqlx's table.
    let is_unfinished = application == 0 && tables == 0;
    if application != APPLICATION_ID && !is_unfinished {
        return Err(OpenError::NotADatabase(path.to_owned()));
    }
    Ok(SCHEMA.check(found)?)
}

async fn read_kind(options: &SqliteConnectOptions) -> Result<SqliteRow, sqlx::Error> {
    let mut connection = options.connect().await?;
    let row = sqlx::query(
        "SELECT application_id, user_version, \
         (SELECT count(*) FROM sqlite_schema WHERE tbl_name <> '_sqlx_migrations') \
         FROM pragma_application_id, pragma_user_version",
    )
    .fetch_one(&mut connection)
    .await?;
    connection.close().await?;
    Ok(row)
}
