//! Creates and removes data directories. They hold keys and tokens, so a new one is private and ignored by Git.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::process::geteuid;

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

/// Refuses to let root maintain the directory of a service that runs as another user, who could not open root's new files.
///
/// That user is the owner of the directory's lock file, or of the directory if the service has not run yet.
///
/// # Errors
/// [`io::ErrorKind::PermissionDenied`], with a message that says how to run the command.
pub fn check_user(path: &Path) -> io::Result<()> {
    check_user_by(path, Some(&path.join(private::LOCK_FILE)))
}

/// As [`check_user`], where another file shows who uses the directory.
///
/// # Errors
/// As [`check_user`].
pub fn check_user_by(path: &Path, file: Option<&Path>) -> io::Result<()> {
    let mut known = file.into_iter().chain([path]);
    match known.find_map(|it| it.metadata().ok()).map(|it| it.uid()) {
        Some(user) if user != 0 && geteuid().is_root() => {
            let message = format!(
                "{} belongs to user {user}, who could not open the files that root creates there; \
                 run this command as that user, with `sudo -u '#{user}'` before it",
                path.display()
            );
            Err(io::Error::new(io::ErrorKind::PermissionDenied, message))
        }
        _ => Ok(()),
    }
}

/// Removes a directory that holds nothing but the `.gitignore` of [`create`].
///
/// A directory that stays, such as `.` or one with the user's files, keeps that file for the next keys.
pub fn remove_if_empty(path: &Path) {
    let file = path.join(IGNORE_FILE);
    let has_only_ours = fs::read_dir(path).is_ok_and(|entries| entries.take(2).count() == 1)
        && synod_input::read(&file).is_ok_and(|bytes| bytes == IGNORE_ALL);
    let is_unprotected = has_only_ours && fs::remove_file(&file).is_ok();
    if fs::remove_dir(path).is_err() && is_unprotected {
        let _ = private::append(&file).and_then(|mut file| file.write_all(IGNORE_ALL));
    }
}
