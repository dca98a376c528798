//! Errors of opening, reading and writing the database.

use std::fmt;
use std::path::{Path, PathBuf};

use synod_primitives::BlockHash;
use synod_schema::SchemaError;

use crate::mark::NewerMark;

/// A failure while reading or writing.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The disk is full; nothing of the batch was written.
    #[error("no space left for the database")]
    DiskFull,
    /// The database, or a connection to it, was in use for too long.
    #[error("the database is busy: {0}")]
    Busy(String),
    /// The operating system could not allocate memory or a thread.
    #[error("cannot allocate memory or a thread for the database: {0}")]
    OutOfResources(String),
    /// Stored data is corrupt; it is never returned to the caller.
    #[error("the database is damaged: table {table}, key {key}: {what}")]
    Corrupt {
        /// The table, `database` when SQLite itself found the damage.
        table: &'static str,
        /// The row's key as text.
        key: String,
        /// The check that failed.
        what: String,
    },
    /// The operating system failed to read or write; after this only a restart is safe.
    #[error("reading or writing the database failed: {0}")]
    Io(String),
    /// The batch contradicts stored data: a bug in the caller, or corruption.
    #[error("the change conflicts with stored data: {0}")]
    Inconsistent(String),
    /// A copy would have to overwrite this file.
    #[error("{} exists already or is being written; choose another directory", .0.display())]
    Exists(PathBuf),
    /// A directory or file of a copy cannot be created.
    #[error("cannot create {}: {}", .0.display(), .1)]
    Create(PathBuf, std::io::Error),
    /// Anything else that SQLite reports.
    #[error("the database failed: {0}")]
    Failed(String),
}

impl StoreError {
    /// Names the kind of failure for logs and metrics.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::DiskFull => "store-disk-full",
            Self::Busy(_) => "store-busy",
            Self::OutOfResources(_) => "store-starved",
            Self::Corrupt { .. } => "store-corrupt",
            Self::Io(_) | Self::Create(..) => "store-io",
            Self::Inconsistent(_) => "store-inconsistent",
            Self::Exists(_) => "store-exists",
            Self::Failed(_) => "store-failed",
        }
    }

    /// Returns whether the same call can succeed later without a restart.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::DiskFull | Self::Busy(_) | Self::OutOfResources(_)
        )
    }

    /// Returns the block whose bytes are damaged or missing, if that is the failure.
    #[must_use]
    pub fn damaged_block(&self) -> Option<BlockHash> {
        match self {
            Self::Corrupt { table, key, .. } if *table == crate::blocks::TABLE => key.parse().ok(),
            _ => None,
        }
    }

    /// Returns a conversion that names the path which could not be created.
    pub(crate) fn creating(path: &Path) -> impl Fn(std::io::Error) -> Self {
        |error| match error.kind() {
            std::io::ErrorKind::StorageFull => Self::DiskFull,
            _ => Self::Create(path.to_owned(), error),
        }
    }

    pub(crate) fn corrupt(
        table: &'static str,
        key: impl fmt::Display,
        what: impl fmt::Display,
    ) -> Self {
        Self::Corrupt {
            table,
            key: key.to_string(),
            what: what.to_string(),
        }
    }
}

// SQLite's primary result codes, https://www.sqlite.org/rescode.html.
const SQLITE_BUSY: i32 = 5;
const SQLITE_LOCKED: i32 = 6;
const SQLITE_NOMEM: i32 = 7;
const SQLITE_READONLY: i32 = 8;
const SQLITE_IOERR: i32 = 10;
const SQLITE_CORRUPT: i32 = 11;
const SQLITE_FULL: i32 = 13;
const SQLITE_CANTOPEN: i32 = 14;
const SQLITE_NOTADB: i32 = 26;
/// The shared-memory index could not grow: the only place where a full disk is not
/// reported as `SQLITE_FULL`.
const SQLITE_IOERR_SHMSIZE: i32 = SQLITE_IOERR | 19 << 8;
/// The file needs a rollback, but the connection is read-only.
const SQLITE_READONLY_ROLLBACK: i32 = SQLITE_READONLY | 3 << 8;

/// Returns SQLite's extended result code of an error.
pub(crate) fn sqlite_code(error: &sqlx::Error) -> Option<i32> {
    error.as_database_error()?.code()?.parse().ok()
}

/// Returns whether the file is not a SQLite database.
pub(crate) fn is_not_a_database(error: &sqlx::Error) -> bool {
    sqlite_code(error).is_some_and(|code| code & 0xff == SQLITE_NOTADB)
}

/// Returns whether an interrupted transaction must be rolled back before the file can be read,
/// which a read-only connection cannot do.
pub(crate) fn needs_rollback(error: &sqlx::Error) -> bool {
    sqlite_code(error) == Some(SQLITE_READONLY_ROLLBACK)
}

/// Maps a SQLite result code to an error.
fn of_code(code: i32, text: String) -> StoreError {
    match (code, code & 0xff) {
        (SQLITE_IOERR_SHMSIZE, _) | (_, SQLITE_FULL) => StoreError::DiskFull,
        (_, SQLITE_BUSY | SQLITE_LOCKED) => StoreError::Busy(text),
        (_, SQLITE_NOMEM) => StoreError::OutOfResources(text),
        (_, SQLITE_CORRUPT | SQLITE_NOTADB) => StoreError::corrupt("database", "file", text),
        (_, SQLITE_IOERR | SQLITE_CANTOPEN | SQLITE_READONLY) => StoreError::Io(text),
        _ => StoreError::Failed(text),
    }
}

impl From<rusqlite::Error> for StoreError {
    fn from(error: rusqlite::Error) -> Self {
        let text = error.to_string();
        match error.sqlite_error() {
            Some(code) => of_code(code.extended_code, text),
            None => Self::Failed(text),
        }
    }
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> Self {
        let text = error.to_string();
        if let Some(code) = sqlite_code(&error) {
            return of_code(code, text);
        }
        match error {
            sqlx::Error::Io(error) => error.into(),
            sqlx::Error::PoolTimedOut => Self::Busy(text),
            sqlx::Error::ColumnDecode { index, .. } => Self::corrupt("database", index, text),
            sqlx::Error::Decode(_) | sqlx::Error::ColumnIndexOutOfBounds { .. } => {
                Self::corrupt("database", "row", text)
            }
            _ => Self::Failed(text),
        }
    }
}

impl From<std::io::Error> for StoreError {
    fn from(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::StorageFull => Self::DiskFull,
            // A thread for a connection could not be started: EAGAIN or ENOMEM.
            std::io::ErrorKind::WouldBlock | std::io::ErrorKind::OutOfMemory => {
                Self::OutOfResources(error.to_string())
            }
            _ => Self::Io(error.to_string()),
        }
    }
}

/// Why a data directory cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process has it open.
    #[error("the data directory {0} is in use by another process")]
    InUse(PathBuf),
    /// It holds another network.
    #[error("the data directory holds the network {found} (genesis {genesis}), not {wanted}")]
    OtherNetwork {
        /// The stored network's name and chain id.
        found: String,
        /// The stored network's genesis block.
        genesis: BlockHash,
        /// The requested network's name and chain id.
        wanted: String,
    },
    /// A newer program wrote it.
    #[error("{0}")]
    NewerSchema(SchemaError),
    /// The file is not a Synod database.
    #[error("{0} is not a database of a Synod node")]
    NotADatabase(PathBuf),
    /// The directory has no database.
    #[error("there is no database of a Synod node in {0}")]
    NoDatabase(PathBuf),
    /// The first page is lost, which makes all others unreachable.
    #[error(
        "the first page of the database {path} is missing, and {commits} commits were acknowledged: \
         restore a backup, or move the data directory away and sync the chain again"
    )]
    LostBeginning {
        /// The file.
        path: PathBuf,
        /// The number of acknowledged commits, if it can be read.
        commits: u64,
    },
    /// Acknowledged commits are missing: the log was truncated, or this is an old copy.
    #[error(
        "the database is at commit {found} (height {found_height}) but commit {marked} \
         (height {marked_height}) was acknowledged: its write-ahead log was truncated or an \
         older copy was restored; start once with --accept-older, or with --reindex"
    )]
    BehindMark {
        /// The last commit in the database.
        found: u64,
        /// The height of the tip there; 0 without one.
        found_height: u32,
        /// The last commit that was acknowledged.
        marked: u64,
        /// The height of the tip then.
        marked_height: u32,
    },
    /// The file that records the last acknowledged commit is missing, unreadable, or belongs to
    /// another database.
    #[error(
        "the mark of the last acknowledged commit ({path}) {what}, so the database may be \
         incomplete; start once with --accept-older, or with --reindex"
    )]
    Mark {
        /// The mark's file.
        path: PathBuf,
        /// What is wrong with it.
        what: &'static str,
    },
    /// A newer program wrote the mark.
    #[error(transparent)]
    NewerMark(NewerMark),
    /// The directory cannot be used.
    #[error("cannot use {path}: {source}")]
    Directory {
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The database cannot be read or brought to the current schema.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl OpenError {
    /// Wraps an I/O error with the path that it concerns.
    pub(crate) fn of_file(path: &Path, source: std::io::Error) -> Self {
        match source.downcast() {
            Ok(newer) => Self::NewerMark(newer),
            Err(source) => Self::Directory {
                path: path.to_owned(),
                source,
            },
        }
    }

    /// Returns whether accepting an older state gets past the error.
    #[must_use]
    pub fn is_lost_commit(&self) -> bool {
        matches!(self, Self::BehindMark { .. } | Self::Mark { .. })
    }
}

impl From<sqlx::Error> for OpenError {
    fn from(error: sqlx::Error) -> Self {
        Self::Store(error.into())
    }
}

impl From<SchemaError> for OpenError {
    fn from(error: SchemaError) -> Self {
        match error {
            SchemaError::Newer { .. } => Self::NewerSchema(error),
            SchemaError::Sql(error) => error.into(),
            SchemaError::Different { .. } => Self::Store(StoreError::Failed(error.to_string())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_system_does_not_give_may_be_there_later() {
        use std::io::ErrorKind;
        for kind in [ErrorKind::WouldBlock, ErrorKind::OutOfMemory] {
            let error = StoreError::from(std::io::Error::from(kind));
            assert!(matches!(error, StoreError::OutOfResources(_)) && error.is_transient());
        }
        let error = of_code(SQLITE_NOMEM, "out of memory".to_owned());
        assert!(matches!(error, StoreError::OutOfResources(_)) && error.is_transient());
        let error = StoreError::from(std::io::Error::from(ErrorKind::UnexpectedEof));
        assert!(matches!(error, StoreError::Io(_)) && !error.is_transient());
        // The file is missing or no descriptor is free; SQLite does not say which.
        let error = of_code(SQLITE_CANTOPEN, "unable to open".to_owned());
        assert!(matches!(error, StoreError::Io(_)) && !error.is_transient());
    }
}
