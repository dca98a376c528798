//! Finds the files that services keep. Snapshots and `down --delete` handle only those that a service names as its own.
//! `test_snapshot_state.py` fails if a network has any other.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use synod_service::EVENT_LOG_FILES;
use synod_service::atomic_file::data_directory;
use synod_validator::HIGH_WATER_SUFFIX;
use synod_wallet_service::{TOKEN_FILE, is_wallet_file};

use super::layout::{
    EXPLORER, FIRST_MINER, LIGHTNING, NODES, OTHER_MINERS, PASSPHRASE_FILE, VALIDATORS, WALLET,
    WALLETS, holds_service_data, is_service_number,
};

/// The suffixes of a file's sidecar files.
const COMPANIONS: [&str; 6] = [".new", ".tmp", ".shared", "-wal", "-shm", "-journal"];
/// The files of a Lightning node, beside its event log. That service is a separate workspace, so it cannot be asked.
const LIGHTNING_FILES: [&str; 5] = ["lock", "token", "seed", "url", "channels"];

/// Lists what the services keep under a top-level folder, relative to the data directory or snapshot.
///
/// # Errors
/// A folder cannot be read.
pub(super) fn service_entries(root: &Path, folder: &str) -> Result<Vec<PathBuf>> {
    let mut found = reserved_entries(root, Path::new(folder))?;
    for directory in directories(root, folder)? {
        if folder == WALLET || holds_service_data(&root.join(&directory)) {
            found.extend(reserved_entries(root, &directory)?);
        }
    }
    // Correctness: the token marks a directory as a service's, so it must outlast an interrupted deletion.
    found.sort_by_key(|path| path.ends_with("token"));
    Ok(found)
}

/// Lists the directories in a top-level folder that services would use, such as `nodes/2`.
///
/// # Errors
/// The folder cannot be read.
pub(super) fn directories(root: &Path, folder: &str) -> Result<Vec<PathBuf>> {
    entries(root, folder, |name| match folder {
        WALLET => [WALLETS, "seeded"].contains(&name),
        EXPLORER | FIRST_MINER => false,
        _ => is_service_number(name),
    })
}

/// Deletes those of the [`directories`] that are empty.
///
/// # Errors
/// The folder cannot be read.
pub(super) fn remove_empty_directories(root: &Path, folder: &str) -> Result<()> {
    for directory in directories(root, folder)? {
        // One with files of the user stays.
        data_directory::remove_if_empty(&root.join(directory));
    }
    Ok(())
}

/// Lists the entries of a top-level folder, or of one of its [`directories`], whose names a service uses.
///
/// # Errors
/// It cannot be read.
pub(super) fn reserved_entries(root: &Path, directory: &Path) -> Result<Vec<PathBuf>> {
    let directory = directory.to_string_lossy();
    let parts: Vec<&str> = directory.split('/').collect();
    entries(root, &directory, |full_name| {
        let stem = COMPANIONS
            .iter()
            .find_map(|suffix| full_name.strip_suffix(suffix));
        let name = stem.unwrap_or(full_name);
        let is_numbered = |suffix: &str| name.strip_suffix(suffix).is_some_and(is_service_number);
        match parts[..] {
            [EXPLORER] => synod_explorer::is_data_file(name),
            [WALLET] => name == TOKEN_FILE,
            [WALLET, "seeded"] => is_seeded_marker(&root.join(&*directory).join(full_name)),
            [WALLET, _] => is_wallet_file(name),
            [FIRST_MINER] | [OTHER_MINERS, _] => synod_miner::is_data_file(name),
            [NODES, _] => synod_node::is_data_file(name),
            [VALIDATORS] => name == PASSPHRASE_FILE || is_numbered(HIGH_WATER_SUFFIX),
            [VALIDATORS, _] => synod_validator::is_data_file(name),
            [LIGHTNING] => is_numbered(".log") || is_numbered(".shown"),
            [LIGHTNING, _] => LIGHTNING_FILES.contains(&name) || EVENT_LOG_FILES.contains(&name),
            _ => false,
        }
    })
}

/// Returns whether a file represents a wallet of `--wallet`: it has the wallet's name, and holds at most an amount.
pub(crate) fn is_seeded_marker(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| !name.to_string_lossy().contains('.'))
        && synod_input::read(path).is_ok_and(|amount| amount.iter().all(u8::is_ascii_digit))
}

/// Lists the entries of a folder whose names are wanted, relative to `root`. The folder may be missing, or be a file.
///
/// # Errors
/// The folder cannot be read.
pub(super) fn entries(
    root: &Path,
    folder: &str,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<PathBuf>> {
    let (path, mut found) = (root.join(folder), Vec::new());
    if !path.is_dir() {
        return Ok(found);
    }
    for entry in fs::read_dir(&path).with_context(|| format!("reading {}", path.display()))? {
        let name = entry?.file_name();
        if name.to_str().is_some_and(&is_wanted) {
            found.push(Path::new(folder).join(name));
        }
    }
    Ok(found)
}
