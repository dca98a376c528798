//! Deletes the files of a stopped network.

use std::collections::HashSet;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use synod_service::atomic_file::{self, Mode};

use super::clock::CLOCK_FILE;
use super::interfaces::{CONF_FILE, has_users_conf};
use super::remembered::OPTIONS_FILE;
use super::snapshots::{self, FOLDERS, SNAPSHOTS};
use crate::layout::{ENDPOINTS_FILE, SEED_FILE, SPEC_FILE};

/// The file that a running network has locked.
pub(crate) const LOCK_FILE: &str = "lock";
/// The paths that were in the network's folders before it was created, each ended by a NUL.
const USERS_FILES: &str = "preexisting";
/// The files of a network beside its folders. The seed marks the directory as a network's, so it goes late.
const FILES: [&str; 11] = [
    CLOCK_FILE,
    OPTIONS_FILE,
    ENDPOINTS_FILE,
    SPEC_FILE,
    "control.sock",
    "control.token",
    "synod.log",
    "synod.log.1",
    SEED_FILE,
    USERS_FILES,
    LOCK_FILE,
];

/// Records what the folders of a new network already hold, so that [`delete_files`] leaves it.
///
/// # Errors
/// A folder cannot be read, or the record cannot be written.
pub(super) fn record_users_files(data: &Path) -> Result<()> {
    let mut record = Vec::new();
    for name in FOLDERS.into_iter().chain([SNAPSHOTS]) {
        for entry in entries(data, name)? {
            record.extend(entry.as_os_str().as_bytes());
            record.push(0);
        }
    }
    if record.is_empty() {
        return Ok(());
    }
    let path = data.join(USERS_FILES);
    let written = atomic_file::replace(&path, &record, Mode::Private);
    written.with_context(|| format!("writing {}", path.display()))
}

/// Deletes what a network has written, and its directory if that is then empty: `--data` may name one that also holds
/// files of the user. The caller holds the directory's lock.
///
/// # Errors
/// A file cannot be deleted.
pub(crate) fn delete_files(data: &Path) -> Result<()> {
    snapshots::finish_revert(data)?;
    let record = match fs::read(data.join(USERS_FILES)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.with_context(|| format!("reading {USERS_FILES} in {}", data.display()))?,
    };
    let kept: HashSet<&[u8]> = record.split(|it| *it == 0).collect();
    // A folder of that name with other contents is the user's.
    let saved = snapshots::list(data).is_ok().then_some(SNAPSHOTS);
    for name in FOLDERS.into_iter().chain(saved) {
        for entry in entries(data, name)? {
            if !kept.contains(entry.as_os_str().as_bytes()) {
                remove(&data.join(entry))?;
            }
        }
        let _ = fs::remove_dir(data.join(name));
    }
    let conf = (!has_users_conf(data)).then_some(CONF_FILE);
    for name in conf.into_iter().chain(FILES) {
        remove(&data.join(name))?;
    }
    let _ = fs::remove_dir(data);
    Ok(())
}

/// Lists the contents of a folder, relative to the data directory; a file or link of that name is listed itself.
fn entries(data: &Path, name: &str) -> Result<Vec<PathBuf>> {
    let path = data.join(name);
    let listed = match fs::symlink_metadata(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Ok(found) if !found.is_dir() => Ok(vec![name.into()]),
        _ => fs::read_dir(&path).and_then(|all| {
            all.map(|entry| entry.map(|it| Path::new(name).join(it.file_name())))
                .collect()
        }),
    };
    listed.with_context(|| format!("reading {}", path.display()))
}

fn remove(path: &Path) -> Result<()> {
    let removed = if path.is_dir() {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    };
    match removed {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("deleting {}", path.display())),
    }
}
