//! Keeps a WAL from being applied to a file that it does not belong to (ADR 47).
//!
//! SQLite applies the WAL of a killed program to whatever file has the database's name. The mixture would have the newest
//! revision, but lack the payments in between. So each WAL begins by writing two stamps into the database's header:
//! a new random one as `user_version`, and the one before as `application_id`. The WAL's own file has one of the two.

use std::{
    fs,
    hash::{BuildHasher as _, RandomState},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::SystemTime,
};

use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use synod_service::atomic_file::with_suffix;

use super::StoreError;

/// Connects to a database, unless the WAL beside it belongs to another file. Then neither is changed.
pub(super) async fn connect(
    options: &SqliteConnectOptions,
) -> Result<SqliteConnection, StoreError> {
    let path = options.get_filename();
    // A failure to read proves nothing, because a checkpoint may be half done.
    if has_foreign_wal(path).await.unwrap_or(false) {
        return Err(StoreError::ForeignWal(path.to_owned()));
    }
    Ok(SqliteConnection::connect_with(options).await?)
}

async fn has_foreign_wal(path: &Path) -> Result<bool, sqlx::Error> {
    if !fs::metadata(with_suffix(path, "-wal")).is_ok_and(|it| it.len() > 0) {
        return Ok(false);
    }
    let with_wal = reader(path);
    let expected = read_stamps(&with_wal).await?;
    let present = file_stamp(path).await?;
    // Correctness: another process may have gone on to a later WAL in between.
    Ok(!expected.contains(&present) && read_stamps(&with_wal).await? == expected)
}

/// Unlike other connections, one that only reads does not merge the WAL when it closes.
fn reader(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(path).read_only(true)
}

/// Reads the stamp of the file alone: an immutable connection ignores the WAL.
async fn file_stamp(path: &Path) -> Result<i32, sqlx::Error> {
    Ok(read_stamps(&reader(path).immutable(true)).await?[0])
}

/// Reads the newest stamp and the one before. This needs no schema, which a mixture may have damaged.
async fn read_stamps(options: &SqliteConnectOptions) -> Result<[i32; 2], sqlx::Error> {
    let mut connection = SqliteConnection::connect_with(options).await?;
    let query = "BEGIN; PRAGMA user_version; PRAGMA application_id; COMMIT";
    let stamps = sqlx::query_scalar(query).fetch_all(&mut connection).await;
    connection.close().await?;
    stamps?.try_into().map_err(|_| sqlx::Error::RowNotFound)
}

/// Merges the WAL and commits a new stamp. Returns `false` if another connection was in the way.
pub(super) async fn stamp(connection: &mut SqliteConnection) -> Result<bool, sqlx::Error> {
    let before = newest_stamp(connection).await?;
    sqlx::query("PRAGMA wal_checkpoint(PASSIVE)")
        .execute(&mut *connection)
        .await?;
    // Correctness: a checkpoint syncs the file only if nothing was committed meanwhile, which its own counts do not show.
    let count = sqlx::query_as("PRAGMA wal_checkpoint(NOOP)");
    let (is_busy, frames, merged): (bool, i64, i64) = count.fetch_one(&mut *connection).await?;
    if is_busy || merged < frames {
        return Ok(false);
    }
    let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
    // Correctness: if another process was faster, the file may not have its stamp yet.
    let is_first = newest_stamp(&mut transaction).await? == before;
    if is_first {
        let stamp = RandomState::new().hash_one(before) >> 33;
        let write = format!("PRAGMA application_id = {before}; PRAGMA user_version = {stamp}");
        sqlx::raw_sql(AssertSqlSafe(write))
            .execute(&mut *transaction)
            .await?;
    }
    transaction.commit().await?;
    Ok(is_first)
}

async fn newest_stamp(connection: &mut SqliteConnection) -> Result<i32, sqlx::Error> {
    sqlx::query_scalar("PRAGMA user_version")
        .fetch_one(connection)
        .await
}

/// Stamps a database when it is opened, and after each checkpoint.
#[derive(Debug)]
pub(super) struct Stamper {
    database: PathBuf,
    /// The file's time when the WAL was last seen to have a stamp of its own.
    checked: Mutex<Option<SystemTime>>,
}

impl Stamper {
    pub(super) fn of(database: &Path) -> Arc<Self> {
        Arc::new(Self {
            database: database.to_owned(),
            checked: Mutex::default(),
        })
    }

    /// Call it before each use of the connection, outside a transaction.
    ///
    /// Speed: a WAL begins anew only after a checkpoint has written to the file, whose time costs less than a query.
    pub(super) async fn follow(
        &self,
        connection: &mut SqliteConnection,
    ) -> Result<(), sqlx::Error> {
        let checked = || self.checked.lock().unwrap_or_else(PoisonError::into_inner);
        let (last, modified) = (*checked(), fs::metadata(&self.database)?.modified()?);
        if last == Some(modified) {
            return Ok(());
        }
        // A WAL that is found at the opening may have been copied, so its stamp is not continued.
        let has_own =
            last.is_some() && file_stamp(&self.database).await? != newest_stamp(connection).await?;
        if has_own || stamp(connection).await? {
            *checked() = Some(modified);
        }
        Ok(())
    }
}
