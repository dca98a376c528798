//! The data directory and its lock.

use std::fs::{File, TryLockError};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use synod_atomic_file::private::{self, DirectoryLock, LOCK_FILE};

use crate::error::{OpenError, StoreError};
use crate::rebuild::{REINDEX_DIRECTORY, SNAPSHOT_DIRECTORY, remove};
use crate::{mark, replaced};

/// The database's file name in the data directory.
pub const DATABASE_FILE: &str = "node.sqlite";
/// The files and folders of the store in the data directory, without SQLite's sidecar files.
pub const STORE_FILES: [&str; 7] = [
    LOCK_FILE,
    DATABASE_FILE,
    mark::FILE,
    REINDEX_DIRECTORY,
    SNAPSHOT_DIRECTORY,
    crate::rebuild::COMPACT_DIRECTORY,
    replaced::REPLACED_DIRECTORY,
];

/// A data directory that no other process has open.
///
/// Security: the directory is readable by its owner only and so are the files in it.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    path: PathBuf,
    _lock: DirectoryLock,
}

/// Returns whether a directory has a database; an empty file does not count.
pub(crate) fn is_database(directory: &Path) -> bool {
    let file = directory.join(DATABASE_FILE).metadata();
    file.is_ok_and(|it| !it.is_file() || it.len() > 0)
}

/// Returns whether a store was closed in this directory, so that opening it leaves no new file.
#[must_use]
pub fn was_closed(directory: &Path) -> bool {
    let has = |name: &str| directory.join(name).exists();
    // A read-only connection leaves an empty log.
    let log = directory.join(format!("{DATABASE_FILE}-wal")).metadata();
    has(LOCK_FILE) && has(mark::FILE) && !log.is_ok_and(|it| it.len() > 0)
}

/// Creates a file of a backup, in place of any of that name. One that root creates goes to the directory's owner, whose node can then open it.
///
/// Security: a link is removed and not followed, and the owner is set by descriptor.
pub(crate) fn create_for_owner(directory: &Path, name: &str) -> Result<File, StoreError> {
    let path = directory.join(name);
    let file = remove(&path)
        .and_then(|()| private::options().write(true).create_new(true).open(&path))
        .map_err(StoreError::creating(&path))?;
    let owner = directory.metadata()?;
    if file.metadata()?.uid() == 0
        && owner.uid() != 0
        && let Err(error) = fchown(&file, Some(owner.uid()), Some(owner.gid()))
    {
        tracing::warn!(%error, name, "only root can open this file of the backup");
    }
    Ok(file)
}

impl DataDirectory {
    /// Creates the directory if necessary, and locks it.
    pub(crate) fn lock(path: &Path) -> Result<Self, OpenError> {
        let failed = |path: &Path| {
            let path = path.to_owned();
            move |source| OpenError::Directory { path, source }
        };
        synod_atomic_file::data_directory::create(path).map_err(failed(path))?;
        let lock = DirectoryLock::acquire(path).map_err(|error| match error {
            TryLockError::WouldBlock => OpenError::InUse(path.to_owned()),
            TryLockError::Error(error) => failed(&path.join(LOCK_FILE))(error),
        })?;
        Ok(Self {
            path: path.to_owned(),
            _lock: lock,
        })
    }

    /// Returns the directory's path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path of the database file, creating the file if necessary.
    ///
    /// SQLite gives its log and index the permissions of the database.
    pub(crate) fn prepare_database(&self) -> Result<PathBuf, OpenError> {
        let path = self.path.join(DATABASE_FILE);
        match private::open_or_create(&path) {
            Ok(_) => Ok(path),
            Err(source) => Err(OpenError::Directory { path, source }),
        }
    }
}
