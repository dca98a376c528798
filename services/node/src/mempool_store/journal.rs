//! `mempool.log`: what the mempool accepted since it was last saved.
//!
//! The file is a sequence of saved mempools ([`SavedMempool`], which have a version and a checksum),
//! each after its length in 4 bytes little-endian. A transaction is appended before the response,
//! so an acknowledged one survives the end of the process. The file is not synced: a power cut may
//! lose what came since the mempool was saved. An incomplete entry at the end was never
//! acknowledged, and is overwritten.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use synod_mempool::SavedMempool;
use synod_service::atomic_file::{AtomicFile, Mode, private};
use tokio::sync::Notify;

/// The file's name in the data directory.
pub const JOURNAL_FILE: &str = "mempool.log";
/// The size from which on the mempool is saved without waiting for the next interval.
const LONG_BYTES: u64 = 64 << 20;
/// The maximum size; at it nothing is accepted until the mempool is saved.
const MAX_BYTES: u64 = 512 << 20;
const LENGTH_SIZE: usize = 4;

/// The journal of one data directory; clones share it.
#[derive(Clone, Debug)]
pub struct MempoolJournal(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    path: PathBuf,
    written: Mutex<Written>,
    grew_long: Notify,
}

#[derive(Debug)]
struct Written {
    file: File,
    /// The end of the last complete entry.
    end: u64,
    /// Entries that the last process left.
    recovered: Vec<SavedMempool>,
}

impl MempoolJournal {
    /// Opens the journal and reads what the last process left in it.
    ///
    /// # Errors
    /// The file cannot be created, read or written.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let path = directory.join(JOURNAL_FILE);
        let mut file = open_file(&path)?;
        let mut bytes = Vec::new();
        (&mut file).take(MAX_BYTES).read_to_end(&mut bytes)?;
        let (recovered, end) = read_entries(&bytes.into());
        file.set_len(end)?;
        let written = Mutex::new(Written {
            file,
            end,
            recovered,
        });
        Ok(Self(Arc::new(Shared {
            path,
            written,
            grew_long: Notify::new(),
        })))
    }

    /// Returns the entries that the last process left, oldest first; later calls return none.
    #[must_use]
    pub fn take_recovered(&self) -> Vec<SavedMempool> {
        std::mem::take(&mut self.lock().recovered)
    }

    /// Appends an entry, which then survives the end of the process.
    ///
    /// # Errors
    /// The disk fails, or the disk or the journal is full; nothing is appended.
    pub fn append(&self, entry: &SavedMempool) -> io::Result<()> {
        let content = entry.encode();
        let length = u32::try_from(content.len()).map_err(|_| full())?;
        let bytes = [&length.to_le_bytes()[..], &content].concat();
        let mut written = self.lock();
        let end = written.end + bytes.len() as u64;
        if end > MAX_BYTES {
            self.0.grew_long.notify_one();
            return Err(full());
        }
        // Correctness: this overwrites what a failed write left after the end.
        let start = SeekFrom::Start(written.end);
        written.file.seek(start)?;
        written.file.write_all(&bytes)?;
        written.end = end;
        if end > LONG_BYTES {
            self.0.grew_long.notify_one();
        }
        Ok(())
    }

    /// Returns the offset after the last entry, for [`MempoolJournal::remove_before`].
    #[must_use]
    pub fn end(&self) -> u64 {
        self.lock().end
    }

    /// Removes the entries before an offset, once the saved mempool has them.
    ///
    /// # Errors
    /// The disk is full or fails; nothing is removed.
    pub fn remove_before(&self, offset: u64) -> io::Result<()> {
        let mut written = self.lock();
        let mut rest = Vec::new();
        written.file.seek(SeekFrom::Start(offset))?;
        let length = written.end.saturating_sub(offset);
        (&mut written.file).take(length).read_to_end(&mut rest)?;
        if rest.is_empty() {
            written.file.set_len(0)?;
        } else {
            let mut file = AtomicFile::create(&self.0.path, ".new", Mode::Private)?;
            file.write_all(&rest)?;
            written.file = file.commit_without_sync()?;
        }
        written.end = rest.len() as u64;
        Ok(())
    }

    /// Waits until the journal is so long that the mempool should be saved.
    pub async fn is_long(&self) {
        self.0.grew_long.notified().await;
    }

    fn lock(&self) -> MutexGuard<'_, Written> {
        let written = self.0.written.lock();
        written.unwrap_or_else(PoisonError::into_inner)
    }
}

fn open_file(path: &Path) -> io::Result<File> {
    let mut options = private::options();
    options.read(true).write(true).create(true).truncate(false);
    options.open(path)
}

fn full() -> io::Error {
    let detail = "the mempool journal is full until the mempool is saved";
    io::Error::new(io::ErrorKind::StorageFull, detail)
}

/// Reads the complete entries, and the end of the last of them.
fn read_entries(bytes: &Bytes) -> (Vec<SavedMempool>, u64) {
    let mut entries = Vec::new();
    let mut end = 0;
    while let Some(length) = bytes[end..].first_chunk::<LENGTH_SIZE>() {
        let start = end + LENGTH_SIZE;
        let length = u32::from_le_bytes(*length) as usize;
        if length > bytes.len() - start {
            break;
        }
        match SavedMempool::decode(&bytes.slice(start..start + length)) {
            Ok(entry) => entries.push(entry),
            Err(error) => {
                tracing::warn!(%error, "the rest of {JOURNAL_FILE} is damaged and ignored");
                break;
            }
        }
        end = start + length;
    }
    (entries, end as u64)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use synod_primitives::Txid;

    use super::*;

    fn part(delta: i64) -> SavedMempool {
        SavedMempool {
            transactions: Vec::new(),
            fee_deltas: vec![(Txid::ZERO, delta)],
        }
    }

    fn journal_of(folder: &Path, deltas: &[i64]) -> MempoolJournal {
        let journal = MempoolJournal::open(folder).expect("opened");
        for delta in deltas {
            journal.append(&part(*delta)).expect("room");
        }
        journal
    }

    fn recovered(folder: &Path) -> Vec<SavedMempool> {
        MempoolJournal::open(folder)
            .expect("opened")
            .take_recovered()
    }

    #[test]
    fn appended_records_are_recovered_after_reopening() {
        let folder = tempfile::tempdir().expect("a folder");
        assert!(recovered(folder.path()).is_empty());
        journal_of(folder.path(), &[1, 2]);
        journal_of(folder.path(), &[3]);
        assert_eq!(recovered(folder.path()), [part(1), part(2), part(3)]);
    }

    #[test]
    fn only_a_torn_last_record_is_discarded_and_overwritten() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join(JOURNAL_FILE);
        journal_of(folder.path(), &[1]);
        let whole = fs::read(&path).expect("there");
        for length in whole.len()..2 * whole.len() {
            let torn = [&whole[..], &whole[..length - whole.len()]].concat();
            fs::write(&path, torn).expect("written");
            assert_eq!(recovered(folder.path()), [part(1)], "{length}");
        }
        let mut damaged = whole.repeat(2);
        damaged[whole.len() + 20] ^= 1;
        fs::write(&path, damaged).expect("written");
        journal_of(folder.path(), &[2]);
        assert_eq!(recovered(folder.path()), [part(1), part(2)]);
    }

    #[test]
    fn a_journal_with_an_unknown_version_is_ignored() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join(JOURNAL_FILE);
        journal_of(folder.path(), &[1]);
        let mut newer = fs::read(&path).expect("there");
        newer[LENGTH_SIZE + 8] = 2;
        fs::write(&path, newer).expect("written");
        assert!(recovered(folder.path()).is_empty());
    }

    #[test]
    fn compaction_removes_saved_records_and_keeps_later_ones() {
        let folder = tempfile::tempdir().expect("a folder");
        let journal = journal_of(folder.path(), &[1, 2]);
        let end = journal.end();
        journal.append(&part(3)).expect("room");
        journal.remove_before(end).expect("forgotten");
        journal.append(&part(4)).expect("room");
        assert_eq!(recovered(folder.path()), [part(3), part(4)]);
        journal.remove_before(journal.end()).expect("forgotten");
        assert_eq!(journal.end(), 0);
        journal.append(&part(5)).expect("room");
        assert_eq!(recovered(folder.path()), [part(5)]);
    }

    #[test]
    fn a_full_journal_refuses_appends_until_it_is_compacted() {
        let folder = tempfile::tempdir().expect("a folder");
        let journal = journal_of(folder.path(), &[1]);
        journal.lock().end = MAX_BYTES;
        let refused = journal.append(&part(2)).expect_err("full");
        assert_eq!(refused.kind(), io::ErrorKind::StorageFull);
        journal.remove_before(MAX_BYTES).expect("forgotten");
        journal.append(&part(3)).expect("room");
        assert_eq!(recovered(folder.path()), [part(3)]);
    }
}
