//! Deletes the files of a stopped network, or moves them aside.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context as _, Result};
use synod_service::atomic_file::{data_directory, private::create_directory};

use super::bitcoin_conf::{CONF_FILE, has_users_conf};
use super::clock::read_clock;
use super::layout::{CLOCK_FILE, LOCK_FILE, SEED_FILE, SOCKET_FILE};
use super::ownership::{self, INPUTS, LOGS, USERS_FILES, WRITTEN, remove};
use super::service_files::{directories, remove_empty_directories, service_entries};
use super::snapshots::{self, FOLDERS, SNAPSHOTS};

/// Deletes what a network has created, and its directory if that is then empty. The caller holds the directory's lock.
///
/// # Errors
/// A file cannot be deleted.
pub(crate) fn delete_files(data: &Path) -> Result<()> {
    clear(data, |path| remove(&data.join(path)))
}

/// Moves what [`delete_files`] would delete into a new data directory inside the old one, and returns that.
///
/// # Errors
/// A file cannot be moved.
pub(crate) fn move_aside(data: &Path) -> Result<PathBuf> {
    let mut names = (1..=u16::MAX).map(|number| data.join(format!("deleted-{number}")));
    let aside = names
        .find(|it| it.symlink_metadata().is_err())
        .context("too many networks were moved aside")?;
    data_directory::create(&aside).with_context(|| format!("creating {}", aside.display()))?;
    // Those that the user has provided stay, but the network needs them to start.
    for name in INPUTS
        .into_iter()
        .chain([SEED_FILE])
        .filter(|it| data.join(it).is_file())
    {
        fs::copy(data.join(name), aside.join(name)).with_context(|| format!("copying {name}"))?;
    }
    clear(data, |path| {
        let (from, to) = (data.join(path), aside.join(path));
        if from.symlink_metadata().is_err() {
            return Ok(());
        }
        create_directory(to.parent().unwrap_or(&aside))
            .and_then(|()| fs::rename(&from, &to))
            .with_context(|| format!("moving {} to {}", from.display(), to.display()))
    })?;
    Ok(aside)
}

/// Calls `take` with the relative path of all that a network may have created, and removes the folders that are then empty.
fn clear(data: &Path, take: impl Fn(&Path) -> Result<()>) -> Result<()> {
    snapshots::finish_revert(data)?;
    let kept = ownership::users_files(data)?;
    let mut created = snapshots::folders(data)?;
    // What the user keeps elsewhere, behind a link, stays.
    for folder in FOLDERS
        .into_iter()
        .filter(|name| !data.join(name).is_symlink())
    {
        created.extend(service_entries(data, folder)?);
        for directory in directories(data, folder)? {
            if kept.contains(&directory) || data.join(&directory).is_symlink() {
                created.retain(|path| !path.starts_with(&directory));
            }
        }
    }
    let logs = LOGS
        .into_iter()
        .filter(|name| ownership::is_log(&data.join(name)));
    let conf = (!has_users_conf(data)).then_some(CONF_FILE);
    // The seed marks the directory as a network's, so it is deleted late.
    let last = [SOCKET_FILE, SEED_FILE, USERS_FILES];
    let files = logs.chain(conf).chain(WRITTEN).chain(INPUTS).chain(last);
    created.extend(
        files
            .filter(|name| !data.join(name).is_dir())
            .filter(|name| *name != CLOCK_FILE || read_clock(data).is_ok())
            .map(PathBuf::from),
    );
    for path in created.iter().filter(|path| !kept.contains(*path)) {
        take(path)?;
    }
    remove_lock(data)?;
    for folder in FOLDERS {
        remove_empty_directories(data, folder)?;
    }
    // A folder that still has files stays.
    for folder in FOLDERS.into_iter().chain([SNAPSHOTS]) {
        if !kept.contains(Path::new(folder)) {
            data_directory::remove_if_empty(&data.join(folder));
        }
    }
    data_directory::remove_if_empty(data);
    Ok(())
}

/// Deletes the lock file. A network writes nothing into it, so one with contents is the user's.
pub(crate) fn remove_lock(data: &Path) -> io::Result<()> {
    let path = data.join(LOCK_FILE);
    match fs::symlink_metadata(&path) {
        Ok(found) if found.len() == 0 => fs::remove_file(path),
        _ => Ok(()),
    }
}
