//! Rebuilding a database: salvaging the blocks of the old one, and replacing it with the new one.

use std::fs::File;
use std::path::Path;

use bytes::Bytes;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _, SqliteConnection};
use synod_atomic_file::private;
use synod_primitives::{BlockHash, Height};
use synod_storage::HeaderRecord;

use crate::connection::{check_kind, connect};
use crate::directory::{DATABASE_FILE, DataDirectory, is_database};
use crate::error::{OpenError, StoreError};
use crate::identity::{Identity, load_identity, other_network};
use crate::mark::{self, MarkFile};
use crate::meta;
use crate::replaced;
use crate::state::ChainState;
use crate::writer::ENGINE_RECORD;
use crate::{blocks, headers};

/// Where `--reindex` builds, inside of the data directory.
pub const REINDEX_DIRECTORY: &str = "reindex";
/// Where a snapshot is loaded, inside of the data directory.
pub const SNAPSHOT_DIRECTORY: &str = "snapshot";
/// Where a compacted copy is written, inside of the data directory.
pub(crate) const COMPACT_DIRECTORY: &str = "compact";
/// The directories from which a start finishes an interrupted installation.
const BUILD_DIRECTORIES: [&str; 3] = [REINDEX_DIRECTORY, SNAPSHOT_DIRECTORY, COMPACT_DIRECTORY];
/// A marker file: the database next to it is complete and must replace the one in the parent
/// directory.
const COMPLETE: &str = "complete";

/// Returns whether a data directory has a node database, or a rebuilt one that awaits installation.
#[must_use]
pub fn has_database(directory: &Path) -> bool {
    let built = BUILD_DIRECTORIES.map(|name| directory.join(name));
    is_database(directory) || built.iter().any(|it| it.join(COMPLETE).exists())
}

/// Rejects a directory without a database, before anything is created in it.
pub(crate) fn check_exists(directory: &Path) -> Result<(), OpenError> {
    if has_database(directory) {
        Ok(())
    } else {
        Err(OpenError::NoDatabase(directory.to_owned()))
    }
}

/// The blocks of a database that may be damaged or lack acknowledged commits.
#[derive(Debug)]
pub struct Salvage {
    connection: SqliteConnection,
    state: Option<ChainState>,
    _directory: DataDirectory,
}

impl Salvage {
    /// Locks a data directory and opens whatever remains of its database.
    ///
    /// # Errors
    /// The directory is in use, has no database of a node, or one of another network or a newer
    /// schema.
    pub async fn open(directory: &Path, identity: &Identity) -> Result<Self, OpenError> {
        check_exists(directory)?;
        let directory = DataDirectory::lock(directory)?;
        finish(&directory)?;
        let path = directory.path().join(DATABASE_FILE);
        let base = SqliteConnectOptions::new().filename(&path);
        check_kind(&path, &base).await?;
        let options = base
            .pragma("trusted_schema", "OFF")
            .pragma("wal_autocheckpoint", "0")
            .disable_statement_logging();
        let mut connection = connect(&options, &path).await?;
        // A corrupt row is no evidence of another network; validating the blocks will detect that.
        if let Ok(Some(found)) = load_identity(&mut connection).await {
            other_network(&found, identity)?;
        }
        let state = ChainState::load(&mut connection).await.ok();
        replaced::keep_damaged_log(&mut connection, directory.path()).await?;
        Ok(Self {
            connection,
            state,
            _directory: directory,
        })
    }

    /// Returns the height below which blocks were pruned, as far as that can be read.
    #[must_use]
    pub fn pruned_below(&self) -> Height {
        let state = self.state.as_ref();
        state.map_or(Height::GENESIS, |state| state.pruned_below)
    }

    /// Returns the height of the tip, as far as that can be read.
    #[must_use]
    pub fn height(&self) -> Option<Height> {
        self.state.as_ref()?.tip.map(|(height, _)| height)
    }

    /// Returns the hash of the tip, as far as that can be read.
    #[must_use]
    pub fn tip(&self) -> Option<BlockHash> {
        self.state.as_ref()?.tip.map(|(_, hash)| hash)
    }

    /// Reads the last header of the active chain, even if the chain state is damaged; `None` if it cannot be read.
    pub async fn tip_header(&mut self) -> Option<HeaderRecord> {
        let last = "SELECT header_id FROM active_chain ORDER BY height DESC LIMIT 1";
        let id = sqlx::query_scalar(last).fetch_one(&mut self.connection);
        let id = id.await.ok()?;
        headers::find_by_id(&mut self.connection, id).await.ok()?
    }

    /// Reads a header; `None` if it cannot be read.
    pub async fn header(&mut self, hash: BlockHash) -> Option<HeaderRecord> {
        let found = headers::find_optional(&mut self.connection, hash);
        found.await.ok()?
    }

    /// Reads stored blocks, as [`crate::Reader::stored_blocks`] does, and continues after a damaged page.
    ///
    /// # Errors
    /// The database failed.
    pub async fn stored_blocks(
        &mut self,
        after: u64,
        limit: u32,
    ) -> Result<Vec<(u64, Result<Bytes, StoreError>)>, StoreError> {
        let headers = self.state.as_ref().map(|state| state.headers);
        let mut found = Vec::new();
        let mut last = after;
        while found.len() < limit as usize {
            let next = match (
                blocks::load_after(&mut self.connection, last, 1).await,
                headers,
            ) {
                // A block has the id of its header, so their number ends the search for a readable page.
                (Err(error @ StoreError::Corrupt { .. }), Some(headers)) => {
                    (last < headers).then_some((last + 1, Err(error)))
                }
                (read, _) => read?.pop(),
            };
            let Some((id, block)) = next else { break };
            last = id;
            found.push((id, block));
        }
        Ok(found)
    }

    /// Reads the records of the consensus engine.
    ///
    /// # Errors
    /// They are damaged, or the database failed.
    pub async fn engine_records(&mut self) -> Result<Option<Bytes>, StoreError> {
        self.record(ENGINE_RECORD).await
    }

    /// Reads a record by its name.
    ///
    /// # Errors
    /// It is damaged, or the database failed.
    pub async fn record(&mut self, name: &str) -> Result<Option<Bytes>, StoreError> {
        let state = ChainState::load(&mut self.connection).await?;
        meta::load(&mut self.connection, &state, name).await
    }

    /// Releases the directory.
    ///
    /// # Errors
    /// The database failed.
    pub async fn close(self) -> Result<(), StoreError> {
        Ok(self.connection.close().await?)
    }
}

/// Replaces the database in `directory` with a rebuilt one: the last step of `--reindex` and of
/// loading a snapshot.
///
/// Both stores must be closed; `built` must be on the same file system, and is removed. Commit
/// numbers continue above the old database's, so that a copy of it is detected as older. A crash
/// leaves the old database; if `built` is one of the directories that [`crate::Store::open`]
/// checks, the next open finishes the replacement.
///
/// # Errors
/// A directory is in use or cannot be used, or the new store was not closed properly.
pub async fn install_rebuilt(directory: &Path, built: &Path) -> Result<(), OpenError> {
    let target = DataDirectory::lock(directory)?;
    let source = DataDirectory::lock(built)?;
    check_closed(&source)?;
    count_above(&source, last_commit(&target).await).await?;
    replace(&target, &source)
}

/// Commits to the replacement of a closed database, and performs it.
pub(crate) fn replace(target: &DataDirectory, source: &DataDirectory) -> Result<(), OpenError> {
    check_closed(source)?;
    let complete = source.path().join(COMPLETE);
    private::open_or_create(&complete)
        .and_then(|file| file.sync_all())
        .and_then(|()| File::open(source.path())?.sync_all())
        .map_err(|source| OpenError::Directory {
            path: complete,
            source,
        })?;
    install(target.path(), source.path())
}

fn check_closed(directory: &DataDirectory) -> Result<(), OpenError> {
    let log = directory.path().join(format!("{DATABASE_FILE}-wal"));
    if log.metadata().is_ok_and(|metadata| metadata.len() > 0) {
        let text = format!("{} was not closed", directory.path().display());
        return Err(StoreError::Inconsistent(text).into());
    }
    Ok(())
}

/// Returns the number of the last commit in a directory, by the mark and by the database, as far as
/// they can be read: either may be behind the other.
async fn last_commit(directory: &DataDirectory) -> u64 {
    let marked = MarkFile::read(directory.path()).ok().flatten();
    let options = SqliteConnectOptions::new()
        .filename(directory.path().join(DATABASE_FILE))
        .read_only(true)
        .disable_statement_logging();
    let stored = match options.connect().await {
        Ok(mut connection) => {
            let state = ChainState::load(&mut connection).await.ok();
            // The database is being replaced, so an error on closing does not matter.
            let _ = connection.close().await;
            state
        }
        Err(_) => None,
    };
    let marked = marked.map_or(0, |(mark, _)| mark.commits);
    marked.max(stored.map_or(0, |state| state.commits))
}

/// Makes a closed database continue its commit numbers above a commit.
async fn count_above(directory: &DataDirectory, last: u64) -> Result<(), OpenError> {
    let path = directory.path().join(DATABASE_FILE);
    let options = synod_schema::durable(SqliteConnectOptions::new().filename(&path));
    let mut connection = connect(&options.disable_statement_logging(), &path).await?;
    let state = ChainState::count_above(&mut connection, last).await?;
    connection.close().await?;
    let created = MarkFile::create(directory.path(), &state.mark());
    created
        .map(drop)
        .map_err(|error| OpenError::of_file(&directory.path().join(mark::FILE), error))
}

/// Finishes what a crash interrupted in [`install_rebuilt`].
pub(crate) fn finish(directory: &DataDirectory) -> Result<(), OpenError> {
    for name in BUILD_DIRECTORIES {
        let built = directory.path().join(name);
        if built.join(COMPLETE).exists() {
            install(directory.path(), &built)?;
        }
    }
    Ok(())
}

/// Correctness: every step is idempotent, so after a crash all of them are repeated. The old
/// database's log must be removed before SQLite could apply it to the new one, which has no log.
fn install(target: &Path, built: &Path) -> Result<(), OpenError> {
    let done = install_steps(target, built);
    done.map_err(|source| OpenError::Directory {
        path: built.to_owned(),
        source,
    })
}

fn install_steps(target: &Path, built: &Path) -> std::io::Result<()> {
    if built.join(DATABASE_FILE).exists() {
        replaced::move_aside(target, built)?;
        for suffix in ["-wal", "-shm"] {
            remove(&target.join(format!("{DATABASE_FILE}{suffix}")))?;
        }
        if built.join(mark::FILE).exists() {
            std::fs::rename(built.join(mark::FILE), target.join(mark::FILE))?;
        }
        std::fs::rename(built.join(DATABASE_FILE), target.join(DATABASE_FILE))?;
    }
    File::open(target)?.sync_all()?;
    std::fs::remove_dir_all(built)
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> std::io::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Copies a database into a directory that has none, also while another process writes to it.
///
/// # Errors
/// There is no database of this network; the directory has one; the disk is full.
pub async fn backup(directory: &Path, identity: &Identity, to: &Path) -> Result<(), OpenError> {
    check_exists(directory)?;
    let path = directory.join(DATABASE_FILE);
    let base = SqliteConnectOptions::new().filename(&path);
    check_kind(&path, &base).await?;
    let options = base
        .pragma("trusted_schema", "OFF")
        .pragma("wal_autocheckpoint", "0")
        .disable_statement_logging();
    let mut connection = connect(&options, &path).await?;
    let found = load_identity(&mut connection).await?;
    let found = found.ok_or(OpenError::NotADatabase(path))?;
    other_network(&found, identity)?;
    crate::maintenance::copy(&mut connection, to).await?;
    connection.close().await.map_err(StoreError::from)?;
    Ok(())
}
