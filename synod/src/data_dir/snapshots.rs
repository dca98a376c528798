//! Snapshots of a whole network: copies of all its files, taken while nothing runs.
//!
//! A revert first copies the snapshot beside the present files, then marks that copy as complete, and then links it
//! into their place. The next start completes a revert that was interrupted after the mark. The files that it
//! replaces are kept until the next revert, and the keys among them until the network is deleted.

pub(crate) mod first_lease;
mod keys;
mod producers;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result};
use synod_api::control::{MAX_SNAPSHOT_NAME, NetworkSnapshot, NetworkSnapshots};

pub(crate) use self::producers::SavedProducers;
use super::layout::{
    CHAIN_MARKER, CLOCK_FILE, EXPLORER, FIRST_MINER, LIGHTNING, NODES, OTHER_MINERS, VALIDATORS,
    WALLET,
};
use super::ownership::remove;
use super::secrets::write_private;
use super::service_files::{entries, remove_empty_directories, service_entries};
use crate::failure::{Exit, Failure};

/// The folder of the snapshots in the data directory.
pub(super) const SNAPSHOTS: &str = "snapshots";
/// The file with a snapshot's metadata.
const ABOUT_FILE: &str = "snapshot.json";
/// The folders in which the services keep their data, perhaps beside files of the user.
pub(super) const FOLDERS: [&str; 7] = [
    NODES,
    FIRST_MINER,
    OTHER_MINERS,
    EXPLORER,
    WALLET,
    LIGHTNING,
    VALIDATORS,
];
/// A copy for a revert that is not complete.
pub(super) const INCOMPLETE: &str = "revert.incomplete";
/// A copy for a revert that moves into the place of the present files.
pub(super) const COMPLETE: &str = "revert.complete";
/// The folder among the snapshots with the files that the last revert replaced.
const REPLACED: &str = ".replaced-by-revert";
/// The suffix of a snapshot that is being saved or deleted; its name also begins with a dot.
const PARTIAL: &str = ".partial-snapshot";

/// Returns the folder of a snapshot.
///
/// # Errors
/// The name is not a valid folder name.
fn folder(data: &Path, name: &str) -> Result<PathBuf, Failure> {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
    let is_name = (1..=MAX_SNAPSHOT_NAME).contains(&name.len())
        && !name.starts_with('.')
        && name.chars().all(is_plain);
    if is_name {
        return Ok(data.join(SNAPSHOTS).join(name));
    }
    let message = format!(
        "a snapshot's name has up to {MAX_SNAPSHOT_NAME} letters, digits, - and _, and does not begin with a dot"
    );
    Err(Failure::new(Exit::Usage, "usage", message))
}

/// Finds a snapshot.
///
/// # Errors
/// There is none of that name, or it cannot be read.
pub(crate) fn find(data: &Path, name: &str) -> Result<NetworkSnapshot, Failure> {
    let folder = folder(data, name)?;
    match synod_input::read(folder.join(ABOUT_FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let message = format!("there is no snapshot {name}");
            Err(Failure::new(Exit::Refused, "unknown-snapshot", message)
                .hint("`synod snapshot list` shows all"))
        }
        about => Ok(read_about(about, &folder)?),
    }
}

fn read_about(about: io::Result<Vec<u8>>, folder: &Path) -> Result<NetworkSnapshot> {
    let name = || folder.display().to_string();
    serde_json::from_slice(&about.with_context(name)?).with_context(name)
}

/// Lists all snapshots, the oldest first.
///
/// # Errors
/// One cannot be read.
pub(crate) fn list(data: &Path) -> Result<NetworkSnapshots> {
    let mut snapshots = Vec::new();
    for folder in entries(data, SNAPSHOTS, |name| !name.starts_with('.'))? {
        let folder = data.join(folder);
        if folder.join(ABOUT_FILE).exists() {
            snapshots.push(read_about(
                synod_input::read(folder.join(ABOUT_FILE)),
                &folder,
            )?);
        }
    }
    snapshots.sort_by(|a, b| (a.saved, &a.name).cmp(&(b.saved, &b.name)));
    Ok(NetworkSnapshots { snapshots })
}

/// Lists the folders of all snapshots, also of partial ones, relative to the data directory.
///
/// # Errors
/// They cannot be listed.
pub(crate) fn folders(data: &Path) -> Result<Vec<PathBuf>> {
    entries(data, SNAPSHOTS, |name| {
        [REPLACED, keys::FOLDER].contains(&name)
            || name.ends_with(PARTIAL)
            || find(data, name).is_ok()
    })
}

/// Checks that a new snapshot can have a name.
///
/// # Errors
/// The name is invalid or taken.
pub(crate) fn check_new(data: &Path, name: &str) -> Result<(), Failure> {
    if !folder(data, name)?.exists() {
        return Ok(());
    }
    let message = format!("snapshot {name} already exists");
    Err(Failure::new(Exit::Refused, "known-snapshot", message)
        .hint(format!("delete it with `synod snapshot delete {name}`")))
}

/// Copies the files of a network that does not run.
///
/// # Errors
/// They cannot be copied, as when the disk is full; then there is no snapshot.
pub(crate) fn save(
    data: &Path,
    snapshot: &NetworkSnapshot,
    producers: &SavedProducers,
) -> Result<()> {
    let place = data.join(SNAPSHOTS);
    let begun = place.join(format!(".{}{PARTIAL}", snapshot.name));
    remove(&begun)?;
    let saved = copy_parts(data, &begun).and_then(|()| {
        producers.store(&begun)?;
        let about = serde_json::to_string_pretty(snapshot)?;
        write_private(&begun.join(ABOUT_FILE), &about)?;
        Ok(fs::rename(&begun, place.join(&snapshot.name))?)
    });
    if saved.is_err() {
        // The error is the one to report.
        let _ = remove(&begun);
    }
    saved
}

/// Replaces the files of a stopped network with those of a snapshot.
///
/// Security: the validators' signing history goes back too only if `rewinds_keys`. That is safe while no node outside the
/// network has their later signatures (ADR 17).
///
/// # Errors
/// They cannot be copied; then the present ones stay.
pub(crate) fn revert(data: &Path, name: &str, rewinds_keys: bool) -> Result<()> {
    let copy = data.join(INCOMPLETE);
    remove(&copy)?;
    if let Err(error) = copy_parts(&data.join(SNAPSHOTS).join(name), &copy) {
        let _ = remove(&copy);
        return Err(error);
    }
    if !rewinds_keys {
        remove(&copy.join(VALIDATORS))?;
    }
    let replaced = copy.join(REPLACED);
    fs::create_dir(&replaced)?;
    for folder in FOLDERS
        .into_iter()
        .filter(|folder| is_replaced(&copy, folder))
    {
        copy_entries((data, &replaced), folder, link_file)?;
    }
    super::instance::count_revert(data)?;
    fs::rename(copy, data.join(COMPLETE))?;
    finish_revert(data)
}

/// Lightning nodes are always deleted: the coins of their channels are not on the snapshot's chain.
fn is_replaced(copy: &Path, folder: &str) -> bool {
    copy.join(folder).exists() || folder == LIGHTNING
}

/// Finishes an interrupted revert; does nothing if there is none.
///
/// # Errors
/// Files cannot be moved.
pub(crate) fn finish_revert(data: &Path) -> Result<()> {
    remove(&data.join(INCOMPLETE))?;
    let copy = data.join(COMPLETE);
    if !copy.exists() {
        return Ok(());
    }
    // The wallets go back with their chain, so they are no copies.
    remove(&data.join(CHAIN_MARKER))?;
    for folder in FOLDERS {
        if is_replaced(&copy, folder) {
            for entry in service_entries(data, folder)? {
                remove(&data.join(entry))?;
            }
            // Correctness: links leave the copy whole, so this can be repeated after a crash.
            copy_entries((&copy, data), folder, link_file)?;
            remove_empty_directories(data, folder)?;
        }
    }
    if copy.join(REPLACED).exists() {
        let kept_keys = data.join(SNAPSHOTS).join(keys::FOLDER);
        keys::keep(&copy.join(REPLACED), &copy, &kept_keys)
            .context("keeping the keys that the snapshot lacks")?;
        let kept = data.join(SNAPSHOTS).join(REPLACED);
        remove(&kept)?;
        // The snapshots may be behind a link to another file system.
        fs::rename(copy.join(REPLACED), &kept)
            .or_else(|_| copy_tree(&copy.join(REPLACED), &kept, copy_file))?;
    }
    // It stays in the copy, so that its absence there always means that the clock ran.
    let (saved, clock) = (copy.join(CLOCK_FILE), data.join(CLOCK_FILE));
    if saved.is_file() {
        fs::copy(saved, clock)?;
    } else if clock.is_file() {
        fs::remove_file(clock)?;
    }
    fs::rename(copy, data.join(INCOMPLETE))?;
    // Correctness: the services write to the linked files, so the mark must not return after a power cut.
    fs::File::open(data)?.sync_all()?;
    remove(&data.join(INCOMPLETE))
}

/// Deletes a snapshot.
///
/// # Errors
/// There is none of that name, or it cannot be deleted.
pub(crate) fn delete(data: &Path, name: &str) -> Result<(), Failure> {
    find(data, name)?;
    let folder = folder(data, name)?;
    // If this is interrupted, the remains no longer count as a snapshot.
    let begun = data.join(SNAPSHOTS).join(format!(".{name}{PARTIAL}"));
    remove(&begun)?;
    fs::rename(folder, &begun).map_err(anyhow::Error::from)?;
    Ok(remove(&begun)?)
}

/// Returns the present time in Unix seconds.
pub(crate) fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |it| it.as_secs())
}

fn copy_parts(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for folder in FOLDERS {
        copy_entries((from, to), folder, copy_file)?;
    }
    let clock = from.join(CLOCK_FILE);
    if clock.is_file() {
        fs::copy(clock, to.join(CLOCK_FILE))?;
    }
    Ok(())
}

type CopyFile = fn(&Path, &Path) -> io::Result<()>;

/// Copies what the services keep in one of [`FOLDERS`].
fn copy_entries((from, to): (&Path, &Path), folder: &str, copy: CopyFile) -> Result<()> {
    for entry in service_entries(from, folder)? {
        for parent in [Path::new(folder)].into_iter().chain(entry.parent()) {
            if !to.join(parent).exists() {
                fs::create_dir(to.join(parent))?;
                fs::set_permissions(
                    to.join(parent),
                    fs::metadata(from.join(parent))?.permissions(),
                )?;
            }
        }
        copy_tree(&from.join(&entry), &to.join(&entry), copy)
            .with_context(|| format!("copying {}", entry.display()))?;
    }
    Ok(())
}

/// Copies a file or a folder with its permissions.
fn copy_tree(from: &Path, to: &Path, copy: CopyFile) -> io::Result<()> {
    let found = fs::metadata(from)?;
    if !found.is_dir() {
        return copy(from, to);
    }
    fs::create_dir_all(to)?;
    fs::set_permissions(to, found.permissions())?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        copy_tree(&entry.path(), &to.join(entry.file_name()), copy)?;
    }
    Ok(())
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    fs::copy(from, to)?;
    fs::File::open(to)?.sync_all()
}

/// Links a file, or copies it where the file system cannot.
fn link_file(from: &Path, to: &Path) -> io::Result<()> {
    // Correctness: a link left by an interrupted revert is the same file, which a copy would truncate.
    if to.exists() {
        fs::remove_file(to)?;
    }
    fs::hard_link(from, to).or_else(|_| copy_file(from, to))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(data: &Path, name: &str, text: &str) {
        let path = data.join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("made");
        fs::write(path, text).expect("written");
    }

    fn read(data: &Path, name: &str) -> Option<String> {
        fs::read_to_string(data.join(name)).ok()
    }

    fn snapshot(name: &str) -> NetworkSnapshot {
        NetworkSnapshot {
            name: name.to_owned(),
            saved: now(),
            height: 7,
            best_block_hash: "00".repeat(32).parse().expect("a hash"),
        }
    }

    #[test]
    fn a_revert_interrupted_at_any_rename_is_completed_by_the_next_start() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path();
        write(data, "nodes/1/node.sqlite", "old");
        write(data, "wallet/wallets/a.sqlite", "old");
        save(data, &snapshot("one"), &SavedProducers::default()).expect("saved");
        assert!(check_new(data, "one").is_err());
        for moved in 0..=FOLDERS.len() {
            write(data, "nodes/1/node.sqlite", "new");
            write(data, "nodes/2/node.sqlite", "new");
            write(data, "wallet/wallets/a.sqlite", "new");
            write(data, CLOCK_FILE, "1");
            copy_parts(&data.join("snapshots/one"), &data.join(COMPLETE)).expect("copied");
            for name in &FOLDERS[..moved] {
                remove(&data.join(name)).expect("removed");
                let _ = fs::rename(data.join(COMPLETE).join(name), data.join(name));
            }
            finish_revert(data).expect("finished");
            assert_eq!(
                read(data, "nodes/1/node.sqlite").as_deref(),
                Some("old"),
                "{moved}"
            );
            assert_eq!(
                read(data, "wallet/wallets/a.sqlite").as_deref(),
                Some("old"),
                "{moved}"
            );
            assert_eq!(read(data, "nodes/2/node.sqlite"), None, "{moved}");
            assert_eq!(read(data, CLOCK_FILE), None, "{moved}");
        }
        write(data, "nodes/1/node.sqlite", "new");
        write(data, &format!("{INCOMPLETE}/nodes/1/node.sqlite"), "half");
        finish_revert(data).expect("nothing to do");
        assert_eq!(read(data, "nodes/1/node.sqlite").as_deref(), Some("new"));
        assert_eq!(
            list(data).expect("read").snapshots,
            [find(data, "one").expect("there")]
        );
        delete(data, "one").expect("deleted");
        assert!(find(data, "one").is_err() && list(data).expect("read").snapshots.is_empty());
    }

    #[test]
    fn a_revert_keeps_the_wallets_that_it_removes() {
        let folder = tempfile::tempdir().expect("a folder");
        let (data, newer) = (folder.path(), "wallet/wallets/newer.wallet");
        write(data, "wallet/wallets/a.wallet", "old");
        save(data, &snapshot("one"), &SavedProducers::default()).expect("saved");
        write(data, newer, "keys");
        revert(data, "one", true).expect("reverted");
        assert_eq!(read(data, newer), None);
        let kept = data.join(SNAPSHOTS).join(REPLACED);
        assert_eq!(read(&kept, newer).as_deref(), Some("keys"));
        assert_eq!(list(data).expect("read").snapshots.len(), 1);
    }

    #[test]
    fn keys_outlast_later_reverts_and_each_is_kept_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path();
        write(data, "wallet/wallets/a.wallet", "in the snapshot");
        save(data, &snapshot("one"), &SavedProducers::default()).expect("saved");
        for key in ["first", "second", "second"] {
            write(data, "wallet/wallets/newer.wallet", key);
            write(data, "wallet/wallets/newer.sqlite", "history");
            revert(data, "one", true).expect("reverted");
        }
        let kept = entries(data, "snapshots/.replaced-keys/wallet/wallets", |_| true);
        let mut keys: Vec<_> = kept
            .expect("listed")
            .iter()
            .map(|path| fs::read_to_string(data.join(path)).expect("read"))
            .collect();
        keys.sort();
        assert_eq!(keys, ["first", "second"]);
    }

    #[test]
    fn the_signing_history_is_reverted_only_on_request() {
        let folder = tempfile::tempdir().expect("a folder");
        let (data, history) = (folder.path(), "validators/1/protection.sqlite");
        write(data, history, "old");
        save(data, &snapshot("one"), &SavedProducers::default()).expect("saved");
        write(data, history, "new");
        for (rewinds_keys, wanted) in [(false, "new"), (true, "old")] {
            revert(data, "one", rewinds_keys).expect("reverted");
            assert_eq!(read(data, history).as_deref(), Some(wanted));
        }
    }

    #[test]
    fn a_lightning_node_is_reverted_together_with_its_rollback_detection_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path();
        let files = [
            "lightning/1/seed",
            "lightning/1/channels/node.sqlite",
            "lightning/1.shown",
        ];
        for snapshot_name in ["old", "new"] {
            for file in files {
                write(data, file, snapshot_name);
            }
            save(data, &snapshot(snapshot_name), &SavedProducers::default()).expect("saved");
        }
        revert(data, "old", false).expect("reverted");
        for file in files {
            assert_eq!(read(data, file).as_deref(), Some("old"), "{file}");
        }
    }

    #[test]
    fn snapshot_names_cannot_escape_the_snapshot_directory() {
        for bad in [
            "",
            ".",
            "..",
            ".a",
            "a/b",
            "a b",
            "ä",
            &"a".repeat(MAX_SNAPSHOT_NAME + 1),
        ] {
            assert!(folder(Path::new("data"), bad).is_err(), "{bad}");
        }
        assert!(folder(Path::new("data"), "before-the_sale.2").is_ok());
    }
}
