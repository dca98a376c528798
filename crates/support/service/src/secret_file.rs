//! Files that hold one secret: created once, atomically, with mode 0600.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use synod_atomic_file::{AtomicFile, private};

use crate::LogOnce;

/// The size limit of a file that holds one secret.
const MAX_FILE_BYTES: u64 = 64 * 1024;

/// Why a secret could not be read or created.
#[derive(Debug, thiserror::Error)]
pub enum SecretFileError {
    /// Others than the owner may read the file.
    #[error("the file {0} is readable by others; run chmod 600 on it")]
    Exposed(PathBuf),
    /// The file cannot be read or made, or holds no text.
    #[error("cannot use the file {path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The system's reason.
        error: io::Error,
    },
}

/// Reads a secret of at most `max_bytes`, without trailing whitespace; `None` if there is no file.
///
/// # Errors
/// The file is readable by others, longer, no text, or cannot be read.
pub fn read_secret(path: &Path, max_bytes: usize) -> Result<Option<String>, SecretFileError> {
    let io = |error| SecretFileError::Io {
        path: path.to_owned(),
        error,
    };
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io(error)),
    };
    if private::is_exposed(path, &file.metadata().map_err(io)?) {
        return Err(SecretFileError::Exposed(path.to_owned()));
    }
    warn_if_public(path);
    let text = read_secret_text(file).map_err(io)?;
    let secret = text.trim_end();
    if secret.len() > max_bytes {
        return Err(io(io::ErrorKind::FileTooLarge.into()));
    }
    Ok(Some(secret.to_owned()))
}

/// Reads the text of a file that holds one secret.
pub(crate) fn read_secret_text(file: File) -> io::Result<String> {
    synod_input::read_text_up_to(file, MAX_FILE_BYTES)
}

/// Logs a warning, once for each path, if every user has access to a secret file.
pub fn warn_if_public(path: &Path) {
    static LOGGED: LogOnce<PathBuf> = LogOnce::new();
    if path.metadata().is_ok_and(|it| private::is_public(&it)) && LOGGED.is_first(path.to_owned()) {
        tracing::warn!(file = %path.display(), "every user has access to a secret file; restrict its mode");
    }
}

/// Writes a secret into a new file; returns false if the file already exists.
///
/// # Errors
/// The file cannot be made.
pub fn create_secret(path: &Path, secret: &str) -> Result<bool, SecretFileError> {
    let file = AtomicFile::private_with(path, format!("{secret}\n").as_bytes());
    match file.and_then(AtomicFile::commit_new) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(SecretFileError::Io {
            path: path.to_owned(),
            error,
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[cfg(unix)]
    #[test]
    fn a_secret_file_is_created_once_with_mode_0600() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("secret");
        assert_eq!(read_secret(&path, 8).expect("readable"), None);
        assert!(create_secret(&path, "12345678").expect("made"));
        assert!(!create_secret(&path, "other").expect("there"));
        let read = || read_secret(&path, 8);
        assert_eq!(read().expect("readable").as_deref(), Some("12345678"));
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 1);
        let mode = fs::metadata(&path).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        assert!(matches!(
            read_secret(&path, 7),
            Err(SecretFileError::Io { .. })
        ));
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("set");
        assert!(matches!(read(), Err(SecretFileError::Exposed(_))));
    }
}
