//! The mempool on disk, so that a restart does not lose it.
//!
//! `mempool.dat` is the mempool as it was last saved ([`MempoolFile`]); `mempool.log` is what was
//! accepted since ([`MempoolJournal`]), written before the response.

pub(crate) mod dropped;
mod file;
mod journal;
mod journal_writer;
mod restore;

use std::path::Path;

use synod_node_core::{Node, StorageError};
use tokio::task::spawn_blocking;

use crate::chain::ChainHandle;
use crate::locks::read;
pub use file::{LoadError, MEMPOOL_FILE, MempoolFile};
pub use journal::{JOURNAL_FILE, MempoolJournal};
pub(crate) use journal_writer::JournalWriter;

/// Both files of one data directory.
#[derive(Clone)]
pub(crate) struct MempoolStore {
    file: MempoolFile,
    journal: MempoolJournal,
}

impl MempoolStore {
    pub(crate) fn new(directory: &Path, journal: MempoolJournal) -> Self {
        Self {
            file: MempoolFile::in_directory(directory),
            journal,
        }
    }

    /// Saves the mempool as it is now and shortens the journal; returns whether that worked. A
    /// failure is logged, and the journal still has everything.
    pub(crate) async fn save(&self, chain: &ChainHandle) -> bool {
        let (mempool, store) = (chain.mempool().clone(), self.clone());
        let saving = spawn_blocking(move || {
            // Correctness: the journal's end is taken before the mempool is read, so everything
            // before that end is in the saved mempool.
            let end = store.journal.end();
            // The lock is released before anything is written.
            let saved = read(&mempool).save();
            store.file.save(&saved)?;
            store.journal.remove_before(end)
        });
        match saving.await {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => tracing::warn!(%error, "the mempool was not saved"),
            Err(error) => tracing::error!(%error, "saving the mempool panicked"),
        }
        false
    }

    /// Restores what the last process left into the node's mempool; blocks until that is done.
    ///
    /// # Errors
    /// The node's storage failed. Both files are unchanged then.
    pub(crate) fn restore(&self, node: &mut Node, now: u64) -> Result<(), StorageError> {
        let mut parts = Vec::new();
        match self.file.load() {
            Ok(saved) => parts.extend(saved),
            Err(error) => {
                tracing::warn!(%error, "{MEMPOOL_FILE} is ignored; only {JOURNAL_FILE} is restored");
            }
        }
        parts.extend(self.journal.take_recovered());
        restore::restore(node, parts, now)
    }

    /// Returns whether nothing was accepted since the last save.
    pub(crate) fn is_journal_empty(&self) -> bool {
        self.journal.end() == 0
    }

    /// Waits until the journal is so long that the mempool should be saved.
    pub(crate) async fn save_is_urgent(&self) {
        self.journal.is_long().await;
    }
}
