//! Ends the process of a network that has lost its data directory.
//!
//! Correctness: the services write and remove files by path, above all while they stop, and another network may be at that
//! path by now. So the process exits as in a crash, which loses nothing that was acknowledged.

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::ephemeral::{NetworkFiles, remove_marked};
use super::hints::data_option;
use super::layout::{LOCK_FILE, NODES, files_of};
use crate::failure::{Exit, Failure};

/// The code of the failure for a network whose directory was moved while it was running.
pub(crate) const MOVED: &str = "moved";
/// How often the lock file is checked.
const POLL: Duration = Duration::from_millis(50);

/// Watches the lock file until it is dropped.
pub(crate) struct DirectoryWatch(Arc<Mutex<Option<Watched>>>);

/// Lets the control API refuse steps after a move.
pub(crate) struct MoveCheck(Weak<Mutex<Option<Watched>>>);

struct Watched {
    /// The data directory's path at the start.
    path: PathBuf,
    lock: File,
    /// The folder of an ephemeral network, if it is outside the data directory. No other network has its name.
    memory: Option<PathBuf>,
}

/// What has happened to the data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Directory {
    /// Nothing, or an IO error hides it.
    InPlace,
    Moved,
    /// It was moved, and another network has started at the path to which this one writes.
    Replaced,
    Deleted,
}

impl DirectoryWatch {
    /// Starts to watch.
    ///
    /// # Errors
    /// The lock file cannot be opened.
    pub(crate) fn start(files: &NetworkFiles) -> Result<Self> {
        let (path, data) = (files.named().to_owned(), files.data().path());
        let lock = path.join(LOCK_FILE);
        let lock = File::open(&lock).with_context(|| format!("opening {}", lock.display()))?;
        let memory = (!data.starts_with(&path)).then(|| data.to_owned());
        let watched = Watched { path, lock, memory };
        // Some file systems report no link counts, or other inode numbers for a path.
        let is_reliable = watched.state() == Directory::InPlace;
        let shared = Arc::new(Mutex::new(is_reliable.then_some(watched)));
        let polled = Arc::clone(&shared);
        thread::Builder::new()
            .name("directory".to_owned())
            .spawn(move || {
                while check(&polled, false) {
                    thread::sleep(POLL);
                }
            })?;
        Ok(Self(shared))
    }

    pub(crate) fn move_check(&self) -> MoveCheck {
        MoveCheck(Arc::downgrade(&self.0))
    }

    /// Exits unless the directory is still at its path. Called before a stop writes or removes files.
    pub(crate) fn exit_if_displaced(&self) {
        check(&self.0, true);
    }
}

impl MoveCheck {
    /// Refuses a step, which would read and write at the directory's former path.
    ///
    /// # Errors
    /// The directory was moved.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let Some(shared) = self.0.upgrade() else {
            return Ok(());
        };
        let watched = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(moved) = watched
            .as_ref()
            .filter(|it| it.state() != Directory::InPlace)
        else {
            return Ok(());
        };
        // Only Linux reports the new path.
        let lock = fs::read_link(format!("/proc/self/fd/{}", moved.lock.as_raw_fd())).ok();
        let flag = lock
            .and_then(|it| it.parent().map(data_option))
            .unwrap_or_default();
        let message = format!(
            "{} was moved while its network was running",
            moved.path.display()
        );
        Err(Failure::new(Exit::Refused, MOVED, message).hint(format!(
            "restart it with `synod down{flag}` and `synod up --detach{flag}`"
        )))
    }
}

impl Drop for DirectoryWatch {
    fn drop(&mut self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

/// Exits if the network must not write any more; returns whether it is still watched.
fn check(watched: &Mutex<Option<Watched>>, is_stopping: bool) -> bool {
    let watched = watched.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(watched) = &*watched else {
        return false;
    };
    match watched.state() {
        Directory::Moved if is_stopping => watched.exit(Exit::Ok, "was moved"),
        Directory::InPlace | Directory::Moved => true,
        Directory::Replaced => watched.exit(
            Exit::Internal,
            "was moved, and another network has started there",
        ),
        Directory::Deleted => watched.exit(Exit::Internal, "or its lock file was deleted"),
    }
}

impl Watched {
    fn state(&self) -> Directory {
        let Ok(own) = self.lock.metadata() else {
            return Directory::InPlace;
        };
        if own.nlink() == 0 {
            return Directory::Deleted;
        }
        match fs::metadata(self.path.join(LOCK_FILE)) {
            Ok(found) if (found.dev(), found.ino()) == (own.dev(), own.ino()) => Directory::InPlace,
            // A start that fails, as on a taken port, leaves a lock file but no nodes.
            Ok(_) if self.memory.is_none() && files_of(&self.path).join(NODES).exists() => {
                Directory::Replaced
            }
            Err(error) if error.kind() != ErrorKind::NotFound => Directory::InPlace,
            _ => Directory::Moved,
        }
    }

    fn exit(&self, exit: Exit, cause: &str) -> ! {
        // In the background, standard error is the open log file. It may be closed.
        let path = self.path.display();
        let _ = writeln!(
            std::io::stderr(),
            "synod: the network has stopped, because {path} {cause}"
        );
        if let Some(memory) = &self.memory {
            // The next ephemeral network deletes what is left.
            let _ = remove_marked(memory);
        }
        std::process::exit(exit as i32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deletion_is_told_apart_from_a_move_and_from_an_io_error() {
        let folder = tempfile::tempdir().expect("a folder");
        let (path, moved) = (folder.path().join("data"), folder.path().join("moved"));
        let create = || {
            fs::create_dir(&path).expect("created");
            File::create(path.join(LOCK_FILE)).expect("created")
        };
        let watched = Watched {
            path: path.clone(),
            lock: create(),
            memory: None,
        };
        assert_eq!(watched.state(), Directory::InPlace);
        fs::rename(&path, &moved).expect("moved");
        assert_eq!(watched.state(), Directory::Moved);
        // A link to itself fails every lookup.
        std::os::unix::fs::symlink(&path, &path).expect("linked");
        assert_eq!(watched.state(), Directory::InPlace);
        fs::remove_file(&path).expect("unlinked");
        create();
        assert_eq!(watched.state(), Directory::Moved);
        fs::create_dir(path.join(NODES)).expect("created");
        assert_eq!(watched.state(), Directory::Replaced);
        fs::remove_dir_all(moved).expect("deleted");
        assert_eq!(watched.state(), Directory::Deleted);
    }
}
