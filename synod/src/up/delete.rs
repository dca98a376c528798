//! Deletes the files of a stopped network.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, Result};

use super::clock::CLOCK_FILE;
use super::interfaces::{CONF_FILE, has_users_conf};
use super::remembered::OPTIONS_FILE;
use super::snapshots::{self, FOLDERS, SNAPSHOTS};
use crate::layout::{ENDPOINTS_FILE, SEED_FILE, SPEC_FILE};

/// The file that a running network has locked.
pub(crate) const LOCK_FILE: &str = "lock";
/// The files of a network beside its folders. The seed marks the directory as a network's, so it goes late.
const FILES: [&str; 10] = [
    CLOCK_FILE,
    OPTIONS_FILE,
    ENDPOINTS_FILE,
    SPEC_FILE,
    "control.sock",
    "control.token",
    "synod.log",
    "synod.log.1",
    SEED_FILE,
    LOCK_FILE,
];

/// Deletes what a network has written, and its directory if that is then empty: `--data` may name one that also holds
/// files of the user. The caller holds the directory's lock.
///
/// # Errors
/// A file cannot be deleted.
pub(crate) fn delete_files(data: &Path) -> Result<()> {
    snapshots::finish_revert(data)?;
    // A folder of that name with other contents is the user's.
    let saved = snapshots::list(data).is_ok().then_some(SNAPSHOTS);
    let conf = (!has_users_conf(data)).then_some(CONF_FILE);
    for name in FOLDERS.into_iter().chain(saved).chain(conf).chain(FILES) {
        let path = data.join(name);
        let removed = if path.is_dir() {
            fs::remove_dir_all(&path)
        } else {
            fs::remove_file(&path)
        };
        match removed {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed.with_context(|| format!("deleting {}", path.display()))?,
        }
    }
    let _ = fs::remove_dir(data);
    Ok(())
}
