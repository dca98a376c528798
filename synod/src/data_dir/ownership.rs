//! Which paths of a data directory belong to its network. `--data` may name a project folder, whose other files are
//! never copied, changed or deleted.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{ErrorKind, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use clap::ValueEnum as _;
use synod_service::atomic_file::{self, Mode};

use super::layout::{
    CHAIN_MARKER, CLOCK_FILE, CONTROL_TOKEN_FILE, ENDPOINTS_FILE, INSTANCE_FILE, LOG_FILE, NODES,
    OLD_LOG_FILE, OPTIONS_FILE, PASSPHRASE_FILE, SEED_FILE, SOCKET_FILE, SPEC_FILE, count_folders,
    holds_service_data,
};
use super::log_file::LoggedService;
use super::service_files::{directories, entries, reserved_entries};
use super::snapshots::{COMPLETE, FOLDERS, INCOMPLETE, SNAPSHOTS};

/// The paths that the user provided before the network was created, each ended by a NUL.
pub(super) const USERS_FILES: &str = "preexisting";
/// The files that a network overwrites.
pub(super) const WRITTEN: [&str; 5] = [
    OPTIONS_FILE,
    ENDPOINTS_FILE,
    CLOCK_FILE,
    INSTANCE_FILE,
    CHAIN_MARKER,
];
/// The files that a network creates only if the user has not provided them.
pub(super) const INPUTS: [&str; 2] = [SPEC_FILE, CONTROL_TOKEN_FILE];
/// The logs of a detached network.
pub(super) const LOGS: [&str; 2] = [LOG_FILE, OLD_LOG_FILE];

/// Returns whether a network was created in a directory. A seed and a spec alone may have been provided for a new one.
pub(crate) fn has_network(data: &Path) -> bool {
    let has = |name: &str| data.join(name).exists();
    // Earlier releases wrote no record, and their nodes may have been deleted to reset the chain.
    has(SEED_FILE)
        && (has(USERS_FILES)
            || (has(SPEC_FILE) && has("wallet/wallets/faucet.sqlite"))
            || count_folders(&data.join(NODES)).is_ok_and(|nodes| nodes > 0))
}

/// Refuses to create a network where it would overwrite a file of the user.
///
/// # Errors
/// A name is taken, or a folder cannot be read.
pub(crate) fn check_names(data: &Path, writes_log: bool) -> Result<()> {
    if has_network(data) {
        return Ok(());
    }
    let mut needed = Vec::from(WRITTEN.map(PathBuf::from));
    needed.extend([INCOMPLETE, COMPLETE].map(PathBuf::from));
    // An empty record is left by a first start that was interrupted.
    if fs::metadata(data.join(USERS_FILES)).is_ok_and(|found| found.len() > 0) {
        needed.push(USERS_FILES.into());
    }
    needed.extend(WRITTEN.map(|name| PathBuf::from(format!("{name}.new"))));
    let logs = LOGS
        .into_iter()
        .filter(|name| writes_log && !is_log(&data.join(name)));
    needed.extend(logs.map(PathBuf::from));
    if !fs::metadata(data.join(SOCKET_FILE)).is_ok_and(|found| found.file_type().is_socket()) {
        needed.push(SOCKET_FILE.into());
    }
    for folder in FOLDERS {
        needed.extend(reserved_entries(data, Path::new(folder))?);
        for directory in directories(data, folder)? {
            check_directory(data, &directory)?;
        }
    }
    // Secrets that the user provides are only read.
    let secrets = ["token", synod_wallet_service::TOKEN_FILE, PASSPHRASE_FILE];
    needed.retain(|path| !secrets.iter().any(|name| path.ends_with(name)));
    needed
        .iter()
        .try_for_each(|path| check_free(&data.join(path)))
}

/// Refuses a directory such as `nodes/2` where a service's name is taken, unless it was prepared for that service.
///
/// # Errors
/// A name is taken, or the directory cannot be read.
pub(crate) fn check_directory(data: &Path, directory: &Path) -> Result<()> {
    if holds_service_data(&data.join(directory)) {
        return Ok(());
    }
    let taken = reserved_entries(data, directory)?;
    taken
        .iter()
        .try_for_each(|path| check_free(&data.join(path)))
}

/// Refuses a path that exists, unless it is an empty folder.
///
/// # Errors
/// The name is taken.
pub(super) fn check_free(path: &Path) -> Result<()> {
    let is_empty = || fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none());
    if fs::symlink_metadata(path).is_err() || is_empty() {
        return Ok(());
    }
    bail!(
        "{} already exists, and the network would overwrite it; move it, or choose another directory with --data",
        path.display()
    )
}

/// Records the paths that a new network uses but has not created, so that deleting it leaves them.
///
/// # Errors
/// A folder cannot be read, or the record cannot be written.
pub(super) fn record_users_files(data: &Path) -> Result<()> {
    let names = FOLDERS
        .into_iter()
        .chain(INPUTS)
        .chain([SNAPSHOTS, SEED_FILE]);
    let mut paths: Vec<PathBuf> = names.map(PathBuf::from).collect();
    for folder in FOLDERS.into_iter().chain([SNAPSHOTS]) {
        paths.extend(entries(data, folder, |_| true)?);
    }
    // A recorded directory is kept whole, which only one that was prepared for a service needs.
    for folder in FOLDERS {
        let shared = directories(data, folder)?;
        paths.retain(|path| !shared.contains(path) || holds_service_data(&data.join(path)));
    }
    let mut record = Vec::new();
    for path in paths.iter().filter(|path| data.join(path).exists()) {
        record.extend(path.as_os_str().as_bytes());
        record.push(0);
    }
    let path = data.join(USERS_FILES);
    atomic_file::replace(&path, &record, Mode::Private)
        .with_context(|| format!("writing {}", path.display()))
}

/// Reads the paths that [`record_users_files`] found, relative to the data directory.
///
/// # Errors
/// The record cannot be read.
pub(crate) fn users_files(data: &Path) -> Result<HashSet<PathBuf>> {
    let record = match synod_input::read(data.join(USERS_FILES)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.with_context(|| format!("reading {USERS_FILES} in {}", data.display()))?,
    };
    let paths = record.split(|byte| *byte == 0);
    Ok(paths.map(|path| OsStr::from_bytes(path).into()).collect())
}

/// Returns whether a file is empty or begins as the log of a network does, with a service and a timestamp.
pub(super) fn is_log(path: &Path) -> bool {
    let mut head = [0; 64];
    let Ok(length) = File::open(path).and_then(|mut file| file.read(&mut head)) else {
        return false;
    };
    let head = String::from_utf8_lossy(&head[..length]);
    let mut words = head.split_whitespace();
    let (name, time) = (words.next(), words.next().unwrap_or_default());
    let mut services = LoggedService::value_variants().iter();
    length == 0
        || (services.any(|service| Some(service.name()) == name)
            && time.parse::<jiff::Timestamp>().is_ok())
}

/// Deletes a file or a folder, which may be missing.
///
/// # Errors
/// It cannot be deleted.
pub(super) fn remove(path: &Path) -> Result<()> {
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
