//! `synod up --ephemeral`: a network whose files are deleted when it ends.
//!
//! The services write and sync as they always do, into a folder of their own. It is in memory where the machine has
//! enough, and there a sync costs nothing. The data directory gets a link to that folder, and links to the files that
//! clients look for.
//!
//! A killed process leaves all of it behind. The next start in the same directory removes the links, and the next start
//! of any ephemeral network frees the memory.
//!
//! Correctness: only links with the expected target and folders with [`MARKER_FILE`] are deleted, and no link is followed
//! to find them. So a durable network and the user's own files are never touched.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use synod_primitives::hex;
use synod_service::atomic_file::data_directory;
use synod_service::{DataDir, DataDirError};

use super::bitcoin_conf::CONF_FILE;
use super::delete::remove_lock;
use super::hints::{data_option, start_afresh};
use super::layout::{
    CONTROL_TOKEN_FILE, ENDPOINTS_FILE, EPHEMERAL_FOLDER, LOCK_FILE, SEED_FILE, SPEC_FILE,
};
use super::ownership::check_free;

/// Linux's file system in memory.
const MEMORY: &str = "/dev/shm";
/// The free space that it must have. Containers often have 64 MB, which the write-ahead logs alone can fill.
const MIN_FREE_BYTES: u64 = 1 << 30;
/// The start of the names of our folders in it.
const PREFIX: &str = "synod-ephemeral-";
/// The file that marks a folder as an ephemeral network's. It is created once the folder is locked.
const MARKER_FILE: &str = "delete-when-unlocked";
/// The files that are linked from the data directory.
const LINKED: [&str; 4] = [ENDPOINTS_FILE, CONTROL_TOKEN_FILE, SPEC_FILE, SEED_FILE];

/// The locked data directory of a network. The files of an ephemeral one are deleted when this value is dropped.
pub(crate) struct NetworkFiles {
    /// The directory that the user named.
    named: DataDir,
    /// The folder of an ephemeral network.
    ephemeral: Option<DataDir>,
    /// Whether this start created the named directory.
    is_created: bool,
}

impl NetworkFiles {
    /// Locks a data directory, and removes what a killed ephemeral network left in it.
    ///
    /// # Errors
    /// It is in use or cannot be written, or an ephemeral network is wanted where a durable one is stored.
    pub(crate) fn open(path: &Path, is_ephemeral: bool) -> Result<Self> {
        Self::open_with(path, is_ephemeral, Path::new(MEMORY))
    }

    fn open_with(path: &Path, is_ephemeral: bool, memory: &Path) -> Result<Self> {
        // Without a lock file no network has run here, as in a directory that a container has mounted.
        if path.join(LOCK_FILE).exists() {
            synod_service::atomic_file::data_directory::check_user(path)?;
        }
        let is_created = !path.exists();
        let named = DataDir::open(path).map_err(|error| match error {
            DataDirError::InUse(_) => {
                let flag = data_option(path);
                anyhow!("{error}; `synod status{flag}` shows its network, and `synod down{flag}` stops it")
            }
            DataDirError::Io { .. } => error.into(),
        })?;
        let mut files = Self {
            named,
            ephemeral: None,
            is_created,
        };
        let name = path.display();
        unlink(path).with_context(|| format!("removing an ephemeral network from {name}"))?;
        if !is_ephemeral {
            return Ok(files);
        }
        ensure!(
            !path.join(SEED_FILE).exists(),
            "{name} holds a durable network, which an ephemeral one does not replace; {}",
            start_afresh(path)
        );
        for name in LINKED.into_iter().chain([EPHEMERAL_FOLDER]) {
            check_free(&path.join(name)).inspect_err(|_| drop(remove_lock(path)))?;
        }
        let created = files.create(memory);
        created.with_context(|| format!("creating an ephemeral network in {name}"))?;
        Ok(files)
    }

    /// Returns the directory that the user named.
    pub(super) fn named(&self) -> &Path {
        self.named.path()
    }

    /// Returns the directory that the services write to.
    pub(crate) fn data(&self) -> &DataDir {
        self.ephemeral.as_ref().unwrap_or(&self.named)
    }

    fn create(&mut self, memory: &Path) -> Result<()> {
        free_abandoned(memory);
        let link = self.named.join(EPHEMERAL_FOLDER);
        let folder = match create_in_memory(memory) {
            Some(folder) => folder,
            None => create_private(link.clone())?,
        };
        self.ephemeral = Some(DataDir::open(&folder)?);
        File::create(folder.join(MARKER_FILE))?;
        if folder != link {
            symlink(folder, link)?;
        }
        // The user's own configuration stays.
        let conf = fs::symlink_metadata(self.named.join(CONF_FILE)).is_err();
        for name in LINKED.into_iter().chain(conf.then_some(CONF_FILE)) {
            symlink(link_target(name), self.named.join(name))?;
        }
        Ok(())
    }
}

impl Drop for NetworkFiles {
    fn drop(&mut self) {
        let Some(folder) = &self.ephemeral else {
            return;
        };
        let named = self.named.path();
        let removed = unlink(named).and(remove_marked(folder.path()));
        if let Err(error) = removed.and(remove_lock(named)) {
            tracing::warn!(%error, "the files of the ephemeral network were not all deleted");
        }
        if self.is_created {
            // It stays if the user has put files into it.
            data_directory::remove_if_empty(named);
        }
    }
}

/// Returns whether a network's files are those of an ephemeral one.
pub(crate) fn is_ephemeral(folder: &Path) -> bool {
    folder.join(MARKER_FILE).exists()
}

/// Deletes what a killed ephemeral network left, given its folder in a data directory. Returns whether it was one.
///
/// # Errors
/// The data directory is in use, or a file cannot be deleted.
pub(crate) fn delete_killed(folder: &Path) -> Result<bool> {
    let is_ephemeral = folder.ends_with(EPHEMERAL_FOLDER) && is_ephemeral(folder);
    let Some(named) = folder.parent().filter(|_| is_ephemeral) else {
        return Ok(false);
    };
    let _locked = NetworkFiles::open(named, false)?;
    free_abandoned(Path::new(MEMORY));
    remove_lock(named)?;
    // It stays if the user has put files into it.
    data_directory::remove_if_empty(named);
    Ok(true)
}

fn link_target(name: &str) -> PathBuf {
    Path::new(EPHEMERAL_FOLDER).join(name)
}

/// Removes an ephemeral network from a locked data directory; does nothing if there is none.
fn unlink(data: &Path) -> io::Result<()> {
    for name in LINKED.into_iter().chain([CONF_FILE]) {
        if fs::read_link(data.join(name)).is_ok_and(|it| it == link_target(name)) {
            fs::remove_file(data.join(name))?;
        }
    }
    let link = data.join(EPHEMERAL_FOLDER);
    match fs::read_link(&link) {
        Ok(target) if has_prefix(&target) => fs::remove_file(link),
        _ => remove_marked(&link),
    }
}

fn has_prefix(folder: &Path) -> bool {
    let name = folder.file_name().and_then(|it| it.to_str());
    name.is_some_and(|it| it.starts_with(PREFIX))
}

/// Returns whether a path is the folder of an ephemeral network of this user, and not a link.
fn is_marked(folder: &Path) -> bool {
    let user = rustix::process::geteuid().as_raw();
    let is_own = fs::symlink_metadata(folder).is_ok_and(|it| it.is_dir() && it.uid() == user);
    is_own && folder.join(MARKER_FILE).exists()
}

/// Deletes a folder if it is that of an ephemeral network.
pub(super) fn remove_marked(folder: &Path) -> io::Result<()> {
    match is_marked(folder).then(|| fs::remove_dir_all(folder)) {
        Some(Err(error)) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Deletes the folders in memory whose processes were killed.
fn free_abandoned(memory: &Path) {
    for entry in fs::read_dir(memory).into_iter().flatten().flatten() {
        let folder = entry.path();
        if has_prefix(&folder)
            && is_marked(&folder)
            && let Ok(lock) = File::open(folder.join(LOCK_FILE))
            && lock.try_lock().is_ok()
        {
            // A later start retries what cannot be deleted now.
            let _ = fs::remove_dir_all(folder);
        }
    }
}

/// Creates a folder in memory; `None` where there is no such file system, or too little space in it.
fn create_in_memory(memory: &Path) -> Option<PathBuf> {
    let space = rustix::fs::statvfs(memory).ok()?;
    if space.f_bavail.saturating_mul(space.f_frsize) < MIN_FREE_BYTES {
        return None;
    }
    let name = hex::encode(getrandom::u64().ok()?.to_le_bytes());
    create_private(memory.join(format!("{PREFIX}{name}"))).ok()
}

/// Security: it fails if the name is taken, since all users may write to the file system in memory.
fn create_private(folder: PathBuf) -> io::Result<PathBuf> {
    DirBuilder::new().mode(0o700).create(&folder)?;
    Ok(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).expect("listed").flatten();
        let mut names = Vec::from_iter(entries.map(|it| it.file_name().display().to_string()));
        names.sort();
        names
    }

    #[test]
    fn without_tmpfs_the_data_directory_is_used_and_cleaned_up() {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path();
        fs::write(data.join("notes"), "mine").expect("written");
        let files = NetworkFiles::open_with(data, true, &data.join("no-memory")).expect("opened");
        assert_eq!(files.data().path(), data.join(EPHEMERAL_FOLDER));
        fs::write(files.data().join(ENDPOINTS_FILE), "{}").expect("written");
        assert_eq!(fs::read(data.join(ENDPOINTS_FILE)).expect("linked"), b"{}");
        drop(files);
        assert_eq!(names(data), ["notes"]);
    }

    #[test]
    fn a_folder_of_the_user_with_the_same_name_is_kept() {
        let folder = tempfile::tempdir().expect("a folder");
        let (data, own) = (folder.path(), folder.path().join(EPHEMERAL_FOLDER));
        fs::create_dir(&own).expect("made");
        fs::write(own.join("notes"), "mine").expect("written");
        assert!(NetworkFiles::open_with(data, true, &data.join("no-memory")).is_err());
        drop(NetworkFiles::open(data, false).expect("a durable network"));
        assert_eq!(names(&own), ["notes"]);
    }

    #[test]
    fn only_marked_and_unlocked_folders_in_memory_are_freed() {
        let memory = tempfile::tempdir().expect("a folder");
        let make = |name: &str, is_marked: bool| {
            let folder = DataDir::open(&memory.path().join(name)).expect("made");
            if is_marked {
                File::create(folder.join(MARKER_FILE)).expect("marked");
            }
            folder
        };
        let _running = make("synod-ephemeral-running", true);
        make("synod-ephemeral-killed", true);
        make("synod-ephemeral-starting", false);
        make("other", true);
        symlink("other", memory.path().join("synod-ephemeral-link")).expect("linked");
        free_abandoned(memory.path());
        let kept = ["link", "running", "starting"].map(|it| format!("{PREFIX}{it}"));
        assert_eq!(names(memory.path())[1..], kept);
        assert!(is_marked(&memory.path().join("other")));
    }
}
