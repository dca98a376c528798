//! Directories and files that only their owner can access, and directory locks.

use std::fs::{DirBuilder, File, Metadata, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

/// The file whose lock indicates that its directory is in use.
pub const LOCK_FILE: &str = "lock";

/// Creates a directory and its missing parents with mode 0700.
///
/// # Errors
/// The directory is missing and cannot be created.
pub fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Returns options with which a new file gets mode 0600.
#[must_use]
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

/// Opens a file for appending. A missing file is created with mode 0600.
///
/// # Errors
/// The file cannot be opened or created.
pub fn append(path: &Path) -> io::Result<File> {
    options().create(true).append(true).open(path)
}

/// Opens a file for writing without truncating it. A missing file is created with mode 0600.
///
/// # Errors
/// The file cannot be opened or created.
pub fn open_or_create(path: &Path) -> io::Result<File> {
    options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
}

/// Returns whether users other than the owner have any access to a file.
#[must_use]
pub fn is_exposed(metadata: &Metadata) -> bool {
    metadata.mode() & 0o077 != 0
}

/// An exclusive lock on a directory. It is released on drop, and when the process exits for any reason.
#[derive(Debug)]
pub struct DirectoryLock(File);

impl DirectoryLock {
    /// Locks an existing directory without waiting.
    ///
    /// # Errors
    /// The directory is locked already, or its lock file cannot be opened.
    pub fn acquire(directory: &Path) -> Result<Self, TryLockError> {
        let file = open_or_create(&directory.join(LOCK_FILE)).map_err(TryLockError::Error)?;
        file.try_lock()?;
        Ok(Self(file))
    }
}

impl Drop for DirectoryLock {
    /// Correctness: a forked child holds a copy of every descriptor until it calls exec, so closing
    /// ours would not release the lock.
    fn drop(&mut self) {
        // If this fails, the lock is still released with the last descriptor.
        let _ = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_of_the_descriptor_in_a_child_does_not_keep_the_lock() {
        let folder = tempfile::tempdir().expect("a folder");
        let first = DirectoryLock::acquire(folder.path()).expect("locks");
        let _inherited = first.0.try_clone().expect("a copy");
        drop(first);
        DirectoryLock::acquire(folder.path()).expect("locks again");
    }
}
