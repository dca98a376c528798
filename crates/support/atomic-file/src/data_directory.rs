//! Creates and removes data directories. They hold keys and tokens, so a new one is private and ignored by Git.

use std::fs;
use std::io::{self, Write as _};
use std::path::Path;

use crate::private;

const IGNORE_FILE: &str = ".gitignore";
const IGNORE_ALL: &[u8] = b"# Created by Synod. This directory can hold keys and tokens.\n*\n";

/// Creates a missing data directory with mode 0700 and a `.gitignore`.
///
/// An existing directory is not changed, since it may be the user's project.
///
/// # Errors
/// The directory or the file cannot be created.
pub fn create(path: &Path) -> io::Result<()> {
    // An empty path is the working directory.
    if path.join(".").is_dir() {
        return Ok(());
    }
    private::create_directory(path)?;
    let mut options = private::options();
    match options
        .write(true)
        .create_new(true)
        .open(path.join(IGNORE_FILE))
    {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        file => file?.write_all(IGNORE_ALL),
    }
}

/// Removes a directory that holds nothing but the `.gitignore` of [`create`].
///
/// A directory that stays, such as `.` or one with the user's files, keeps that file for the next keys.
pub fn remove_if_empty(path: &Path) {
    let file = path.join(IGNORE_FILE);
    let has_only_ours = fs::read_dir(path).is_ok_and(|entries| entries.take(2).count() == 1)
        && fs::read(&file).is_ok_and(|bytes| bytes == IGNORE_ALL);
    let is_unprotected = has_only_ours && fs::remove_file(&file).is_ok();
    if fs::remove_dir(path).is_err() && is_unprotected {
        let _ = private::append(&file).and_then(|mut file| file.write_all(IGNORE_ALL));
    }
}
