//! Keeps a WAL from being applied to a file that it does not belong to (ADR 47).
//!
//! SQLite applies the WAL of a killed program to whatever file has the database's name. The mixture would have the newest
//! revision, but lack the payments in between. So each WAL begins by writing two stamps into the database's header:
//! a new random one as `user_version`, and the one before as `application_id`. The WAL's own file has one of the two.
//! If it has the new one, it has merged a part of the WAL, so its generation is at most that of the WAL.

use std::{
    fs,
    hash::{BuildHasher as _, RandomState},
    path::Path,
};

use sqlx::{
    AssertSqlSafe, Connection as _, Sqlite, SqliteConnection, Transaction,
    sqlite::SqliteConnectOptions,
};
use synod_service::atomic_file::with_suffix;

use super::{StoreError, result_code, work::empty_if_missing};

const SQLITE_CORRUPT: u32 = 11;
const SQLITE_NOTADB: u32 = 26;

/// What a file shows, alone or with its WAL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct State {
    /// The newest stamp and the one before.
    stamps: [i32; 2],
    generation: i64,
}

/// Connects to a database, unless the WAL beside it belongs to another file. Then neither is changed.
pub(super) async fn connect(
    options: &SqliteConnectOptions,
) -> Result<SqliteConnection, StoreError> {
    check(options.get_filename()).await?;
    Ok(SqliteConnection::connect_with(options).await?)
}

/// Fails if the WAL beside a database belongs to another file, or there is no file.
pub(super) async fn check(path: &Path) -> Result<(), StoreError> {
    let has_bytes = |path: &Path| fs::metadata(path).is_ok_and(|it| it.len() > 0);
    // SQLite would delete the WAL beside an empty file. A failure other than damage proves nothing.
    if has_bytes(&with_suffix(path, "-wal"))
        && (!has_bytes(path) || Box::pin(is_mismatched(path)).await.unwrap_or(false))
    {
        return Err(StoreError::ForeignWal(path.to_owned()));
    }
    Ok(())
}

/// Correctness: another process may merge or go on to a later WAL at any time, so only two equal readings count.
async fn is_mismatched(path: &Path) -> Result<bool, sqlx::Error> {
    // An immutable connection ignores the WAL.
    let (alone, with_wal) = (reader(path).immutable(true), reader(path));
    let (file, pair) = (read(&alone).await?, read(&with_wal).await?);
    let fits = match (file, pair) {
        (Some(file), Some(pair)) => {
            pair.stamps.contains(&file.stamps[0]) && file.generation <= pair.generation
        }
        // After a checkpoint that was cut off, the WAL has all that the file lacks.
        (None, Some(_)) => is_whole(&with_wal).await?,
        (_, None) => false,
    };
    Ok(!fits && (read(&alone).await?, read(&with_wal).await?) == (file, pair))
}

/// Unlike other connections, one that only reads does not merge the WAL when it closes.
fn reader(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(path).read_only(true)
}

/// Returns `None` if the database is damaged.
async fn read(options: &SqliteConnectOptions) -> Result<Option<State>, sqlx::Error> {
    let read = async {
        let mut connection = SqliteConnection::connect_with(options).await?;
        let query = "BEGIN; PRAGMA user_version; PRAGMA application_id";
        let stamps = sqlx::query_scalar(query).fetch_all(&mut connection).await;
        let generation = read_generation(&mut connection).await;
        connection.close().await?;
        Ok(State {
            stamps: stamps?.try_into().map_err(|_| sqlx::Error::RowNotFound)?,
            generation: generation?,
        })
    };
    unless_damaged(read.await)
}

async fn is_whole(options: &SqliteConnectOptions) -> Result<bool, sqlx::Error> {
    let mut connection = SqliteConnection::connect_with(options).await?;
    let check = sqlx::query_scalar::<_, String>("PRAGMA quick_check(1)");
    let result = check.fetch_one(&mut connection).await;
    connection.close().await?;
    Ok(unless_damaged(result)?.is_some_and(|it| it == "ok"))
}

fn unless_damaged<T>(result: Result<T, sqlx::Error>) -> Result<Option<T>, sqlx::Error> {
    let is_damage = |code: u32| [SQLITE_CORRUPT, SQLITE_NOTADB].contains(&(code & 0xff));
    match result {
        Err(error) if result_code(&error).is_some_and(is_damage) => Ok(None),
        result => result.map(Some),
    }
}

/// An earlier schema has only the revision, from which the generation continues.
async fn read_generation(connection: &mut SqliteConnection) -> Result<i64, sqlx::Error> {
    for query in [
        "SELECT number FROM generation",
        "SELECT revision FROM wallet",
    ] {
        let found = sqlx::query_scalar(query).fetch_optional(&mut *connection);
        if let Some(number) = empty_if_missing(found.await)? {
            return Ok(number);
        }
    }
    Ok(0)
}

/// Returns whether the file has all of the WAL, so that the next commit may begin another.
pub(super) async fn is_merged(connection: &mut SqliteConnection) -> Result<bool, sqlx::Error> {
    let count = sqlx::query_as("PRAGMA wal_checkpoint(NOOP)");
    let (is_busy, frames, merged): (bool, i64, i64) = count.fetch_one(connection).await?;
    Ok(!is_busy && merged >= frames)
}

/// Merges the WAL, and returns a transaction that has written a new stamp; `None` if another connection was in the way.
pub(super) async fn stamp(
    connection: &mut SqliteConnection,
) -> Result<Option<Transaction<'_, Sqlite>>, sqlx::Error> {
    let before = newest_stamp(connection).await?;
    sqlx::query("PRAGMA wal_checkpoint(PASSIVE)")
        .execute(&mut *connection)
        .await?;
    // Correctness: a checkpoint syncs the file only if nothing was committed meanwhile, which its own counts do not show.
    if !is_merged(connection).await? {
        return Ok(None);
    }
    let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
    // Correctness: if another process was faster, the file may not have its stamp yet.
    if newest_stamp(&mut transaction).await? != before {
        transaction.rollback().await?;
        return Ok(None);
    }
    let stamp = RandomState::new().hash_one(before) >> 33;
    let write = format!("PRAGMA application_id = {before}; PRAGMA user_version = {stamp}");
    sqlx::raw_sql(AssertSqlSafe(write))
        .execute(&mut *transaction)
        .await?;
    Ok(Some(transaction))
}

async fn newest_stamp(connection: &mut SqliteConnection) -> Result<i32, sqlx::Error> {
    sqlx::query_scalar("PRAGMA user_version")
        .fetch_one(connection)
        .await
}
