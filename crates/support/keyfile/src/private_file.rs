//! Private files (mode 0600): checked reads, atomic writes and locks.

use std::{
    fs::{File, OpenOptions},
    io::{self, Read},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use synod_atomic_file::{AtomicFile, lock, private};

const OWNER_ONLY: u32 = 0o600;

/// Why a private file could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum PrivateFileError {
    /// No such file.
    #[error("{0} does not exist")]
    NotFound(PathBuf),
    /// A file of that name is there already.
    #[error("{0} already exists")]
    Exists(PathBuf),
    /// The path is a symbolic link or no regular file.
    #[error("{0} is not a regular file; links are not followed")]
    NotRegular(PathBuf),
    /// Others may read the file.
    #[error("{0} can be read by others; run chmod 600 on it")]
    Permissions(PathBuf),
    /// Longer than the caller reads.
    #[error("{0} is too large")]
    TooLarge(PathBuf),
    /// The operating system refused.
    #[error("{path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
}

impl PrivateFileError {
    /// Returns whether the wait for another holder of the file's lock has timed out.
    pub fn is_held(&self) -> bool {
        matches!(self, Self::Io { source, .. } if source.kind() == io::ErrorKind::TimedOut)
    }
}

/// Reads a whole file that only its owner may read; links are not followed.
///
/// # Errors
/// When others may read it, it is no regular file, or longer than `max_bytes`.
pub fn read_private_file(path: &Path, max_bytes: u64) -> Result<Vec<u8>, PrivateFileError> {
    let file = OpenOptions::new()
        .read(true)
        .custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK)
        .open(path)
        .map_err(|e| open_error(path, e))?;
    let metadata = file.metadata().map_err(io_error(path))?;
    if !metadata.is_file() {
        return Err(PrivateFileError::NotRegular(path.to_owned()));
    }
    if private::is_exposed(path, &metadata) {
        return Err(PrivateFileError::Permissions(path.to_owned()));
    }
    let mut bytes = Vec::new();
    file.take(max_bytes + 1)
        .read_to_end(&mut bytes)
        .map_err(io_error(path))?;
    if bytes.len() as u64 > max_bytes {
        return Err(PrivateFileError::TooLarge(path.to_owned()));
    }
    Ok(bytes)
}

/// Creates a file with mode 0600 that must not exist yet, atomically; it is durable when this returns.
///
/// # Errors
/// When the file exists or the system refuses.
pub fn create_private_file(path: &Path, bytes: &[u8]) -> Result<(), PrivateFileError> {
    let file = AtomicFile::private_with(path, bytes).map_err(|e| open_error(path, e))?;
    file.commit_new().map_err(|e| open_error(path, e))
}

/// Replaces a file by one with mode 0600, atomically; the new content is durable when this returns.
///
/// # Errors
/// When the system refuses; the old file is then still whole.
pub fn replace_private_file(path: &Path, bytes: &[u8]) -> Result<(), PrivateFileError> {
    let file = AtomicFile::private_with(path, bytes).map_err(|e| open_error(path, e))?;
    file.commit().map(drop).map_err(io_error(path))
}

/// Takes the lock that belongs to a file; waits for another holder. It is released on drop.
///
/// # Errors
/// When another holder times out, or the system refuses.
pub fn lock_private_file(path: &Path) -> Result<File, PrivateFileError> {
    let lock_path = path.with_file_name(format!(".{}.lock", file_name(path)));
    let file = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .mode(OWNER_ONLY)
        .custom_flags(libc::O_NOFOLLOW)
        .open(&lock_path)
        .map_err(|e| open_error(&lock_path, e))?;
    lock::take(file, &lock_path).map_err(io_error(&lock_path))
}

fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

fn open_error(path: &Path, error: io::Error) -> PrivateFileError {
    match error.kind() {
        io::ErrorKind::NotFound => PrivateFileError::NotFound(path.to_owned()),
        io::ErrorKind::AlreadyExists => PrivateFileError::Exists(path.to_owned()),
        _ if error.raw_os_error() == Some(libc::ELOOP) => {
            PrivateFileError::NotRegular(path.to_owned())
        }
        _ => io_error(path)(error),
    }
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> PrivateFileError {
    let path = path.to_owned();
    move |source| PrivateFileError::Io { path, source }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn files_are_owner_only_and_overwritten_only_on_request() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.key");
        create_private_file(&path, b"one").expect("created");
        let mode = fs::metadata(&path).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, OWNER_ONLY);
        let again = create_private_file(&path, b"two");
        assert!(matches!(again, Err(PrivateFileError::Exists(_))));
        assert_eq!(read_private_file(&path, 3).expect("readable"), b"one");
        replace_private_file(&path, b"four").expect("replaced");
        let long = read_private_file(&path, 3);
        assert!(matches!(long, Err(PrivateFileError::TooLarge(_))));
        let files = fs::read_dir(directory.path()).expect("a directory");
        assert_eq!(files.count(), 1, "no temporary file is left");
    }

    #[test]
    fn links_directories_and_files_that_others_can_read_are_refused() {
        let directory = tempfile::tempdir().expect("a directory");
        let (path, link) = (directory.path().join("a"), directory.path().join("b"));
        create_private_file(&path, b"").expect("created");
        symlink(&path, &link).expect("a link");
        for other in [&link, directory.path()] {
            let refused = read_private_file(other, 1);
            assert!(matches!(refused, Err(PrivateFileError::NotRegular(_))));
        }
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("set");
        let refused = read_private_file(&path, 1);
        assert!(matches!(refused, Err(PrivateFileError::Permissions(_))));
        let missing = read_private_file(&directory.path().join("c"), 1);
        assert!(matches!(missing, Err(PrivateFileError::NotFound(_))));
    }
}
