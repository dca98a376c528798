//! Waits for file locks that other processes hold, with a timeout. A lock is never taken from its holder, which may continue.
//!
//! The system's wait has no timeout and cannot be cancelled, so one thread for each contended file does the waiting. The process
//! does not wait for that thread at its exit. Once a holder has used up [`TIMEOUT`], all requests fail at once until it releases the lock.

use std::collections::VecDeque;
use std::collections::btree_map::{BTreeMap, Entry};
use std::fs::{File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant, SystemTime};

/// How long one holder is waited for. A line of processes that take turns may take longer.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// A file's device and inode.
type FileId = (u64, u64);
type Deliver = Box<dyn FnOnce(io::Result<File>) + Send>;

static QUEUES: Mutex<BTreeMap<FileId, Queue>> = Mutex::new(BTreeMap::new());

/// The requests of this process for one file. It exists as long as the file's thread.
struct Queue {
    requests: VecDeque<(File, Deliver)>,
    path: PathBuf,
    /// The file's time, which each holder that had to wait sets.
    modified: Option<SystemTime>,
    /// When the present holder was first seen.
    since: Instant,
}

impl Queue {
    fn remaining(&mut self) -> io::Result<Duration> {
        let modified = modified(&self.path);
        if modified != self.modified {
            (self.modified, self.since) = (modified, Instant::now());
        }
        TIMEOUT.checked_sub(self.since.elapsed()).ok_or_else(|| {
            let message = format!(
                "another process has held the lock for {} seconds; it may be suspended, or wait at a prompt",
                TIMEOUT.as_secs()
            );
            io::Error::new(ErrorKind::TimedOut, message)
        })
    }
}

/// A request that waits for its lock.
#[derive(Debug)]
pub struct Pending(FileId);

impl Pending {
    /// Returns how long to wait for the delivery before asking again.
    ///
    /// # Errors
    /// [`ErrorKind::TimedOut`] if the holder has used up [`TIMEOUT`].
    pub fn remaining(&self) -> io::Result<Duration> {
        let mut queues = queues();
        queues
            .get_mut(&self.0)
            .map_or(Ok(TIMEOUT), Queue::remaining)
    }
}

/// Locks the file that was opened at `path`, until it is closed. This blocks the thread.
///
/// # Errors
/// [`ErrorKind::TimedOut`] if one holder keeps the lock for [`TIMEOUT`]; the system refuses.
pub fn take(file: File, path: &Path) -> io::Result<File> {
    if try_take(&file)? {
        return Ok(file);
    }
    let (sender, receiver) = mpsc::channel();
    let pending = request(file, path, move |locked| drop(sender.send(locked)))?;
    loop {
        if let Ok(locked) = receiver.recv_timeout(pending.remaining()?) {
            return locked;
        }
    }
}

/// Locks a file if it is free, and returns whether it was.
///
/// # Errors
/// The system refuses.
pub fn try_take(file: &File) -> io::Result<bool> {
    match file.try_lock() {
        Ok(()) => Ok(true),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// As [`take`], without blocking, for a file that is not free. `deliver` gets the locked file on another thread, and must
/// drop it if the caller no longer waits.
///
/// # Errors
/// As [`take`].
pub fn request(
    file: File,
    path: &Path,
    deliver: impl FnOnce(io::Result<File>) + Send + 'static,
) -> io::Result<Pending> {
    let metadata = file.metadata()?;
    let id = (metadata.dev(), metadata.ino());
    let mut queues = queues();
    let queue = match queues.entry(id) {
        Entry::Occupied(entry) => entry.into_mut(),
        Entry::Vacant(entry) => {
            std::thread::Builder::new().spawn(move || serve(id))?;
            entry.insert(Queue {
                requests: VecDeque::new(),
                path: path.to_owned(),
                modified: modified(path),
                since: Instant::now(),
            })
        }
    };
    queue.remaining()?;
    queue.requests.push_back((file, Box::new(deliver)));
    Ok(Pending(id))
}

fn serve(id: FileId) {
    while let Some((file, deliver)) = next_request(id) {
        let locked = file.lock();
        // Without this sign of progress, other processes only give up earlier.
        let _ = file.set_modified(SystemTime::now());
        deliver(locked.map(|()| file));
    }
}

fn next_request(id: FileId) -> Option<(File, Deliver)> {
    let mut queues = queues();
    let queue = queues.get_mut(&id)?;
    queue.since = Instant::now();
    let request = queue.requests.pop_front();
    if request.is_none() {
        queues.remove(&id);
    }
    request
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|it| it.modified()).ok()
}

fn queues() -> MutexGuard<'static, BTreeMap<FileId, Queue>> {
    QUEUES.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::private::open_or_create;

    /// Lets the present holder of a file appear to have used up its time.
    fn expire(pending: &Pending) {
        let mut queues = queues();
        let queue = queues.get_mut(&pending.0).expect("a queue");
        queue.since -= 2 * TIMEOUT;
    }

    #[test]
    fn the_timeout_counts_for_each_holder_and_ends_with_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("lock");
        let open = || open_or_create(&path).expect("opened");
        let holder = take(open(), &path).expect("free");
        let (sender, receiver) = mpsc::channel();
        let deliver = move |locked| drop(sender.send(locked));
        let pending = request(open(), &path, deliver).expect("queued");
        while !queues()[&pending.0].requests.is_empty() {
            std::thread::yield_now();
        }

        expire(&pending);
        holder.set_modified(SystemTime::UNIX_EPOCH).expect("set");
        assert!(
            pending.remaining().is_ok(),
            "another holder has its own time"
        );

        expire(&pending);
        let refused = take(open(), &path).expect_err("held");
        assert_eq!(refused.kind(), ErrorKind::TimedOut);

        drop(holder);
        let locked = receiver.recv().expect("delivered").expect("locked");
        assert!(!try_take(&open()).expect("tried"));
        drop(locked);
        take(open(), &path).expect("free again");
    }
}
