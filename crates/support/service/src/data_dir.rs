//! A service's data directory, locked against other processes.

use std::fs::TryLockError;
use std::io;
use std::path::{Path, PathBuf};

use synod_atomic_file::{data_directory, private::DirectoryLock};

/// Why a data directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// Another process holds the lock.
    #[error("the data directory {0} is in use by another process")]
    InUse(PathBuf),
    /// It cannot be made, read or locked.
    #[error("the data directory {path} cannot be used: {error}")]
    Io {
        /// The directory.
        path: PathBuf,
        /// The system's reason.
        error: io::Error,
    },
}

/// A directory that no other process opens while this value lives.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    _lock: DirectoryLock,
}

impl DataDir {
    /// Creates the directory (mode 0700, ignored by Git) if it is missing, and locks it.
    ///
    /// # Errors
    /// Another process holds the lock, or the directory cannot be created or locked.
    pub fn open(path: &Path) -> Result<Self, DataDirError> {
        let io = |error| DataDirError::Io {
            path: path.to_owned(),
            error,
        };
        data_directory::create(path).map_err(io)?;
        match DirectoryLock::acquire(path) {
            Ok(lock) => Ok(Self {
                path: path.to_owned(),
                _lock: lock,
            }),
            Err(TryLockError::WouldBlock) => Err(DataDirError::InUse(path.to_owned())),
            Err(TryLockError::Error(error)) => Err(io(error)),
        }
    }

    /// Returns the directory's path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path of a file or directory in it.
    #[must_use]
    pub fn join(&self, name: impl AsRef<Path>) -> PathBuf {
        self.path.join(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_data_directory_is_locked_until_its_handle_is_dropped() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("deep/data");
        let first = DataDir::open(&path).expect("free");
        let refused = DataDir::open(&path).expect_err("in use").to_string();
        assert_eq!(
            refused,
            format!(
                "the data directory {} is in use by another process",
                path.display()
            )
        );
        drop(first);
        assert_eq!(DataDir::open(&path).expect("free again").path(), path);
    }

    #[test]
    fn opening_a_file_as_the_data_directory_is_an_io_error() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("file");
        std::fs::write(&path, "").expect("written");
        assert!(matches!(DataDir::open(&path), Err(DataDirError::Io { .. })));
    }
}
