//! A simulated disk that survives restarts, loses unsynced writes in a power cut, and can be full or slow.

use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use synod_node_core::{
    Batch, Durability, HeaderRecord, MemoryStorage, Storage, StorageError, StoredChain,
};
use synod_primitives::{BlockHash, Height, OutPoint, Work};
use synod_storage::Coin;

use crate::queue::Micros;

/// The written and the durable state of a disk.
#[derive(Default)]
struct Contents {
    /// The state that the running node reads.
    written: MemoryStorage,
    /// The state at the last synced commit.
    synced: MemoryStorage,
    /// Commits since then.
    waiting: Vec<Batch>,
    /// Whether power cuts are simulated. If not, `synced` is not maintained.
    can_lose_power: bool,
    is_full: bool,
    /// The batch that did not fit, and what the running node reads until it is written.
    failed: Option<(Batch, MemoryStorage)>,
    /// How long a synced commit takes.
    sync_time: Micros,
    /// The time of the commits that the node has not waited for yet.
    delay: Micros,
}

/// A handle to a disk; clones share its contents.
#[derive(Clone)]
pub(crate) struct Disk(Arc<Mutex<Contents>>);

impl Disk {
    pub(crate) fn new(can_lose_power: bool) -> Self {
        Self(Arc::new(Mutex::new(Contents {
            can_lose_power,
            ..Contents::default()
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns an independent copy of the written state.
    pub(crate) fn copy(&self) -> Self {
        let contents = self.lock();
        Self(Arc::new(Mutex::new(Contents {
            written: contents.written.clone(),
            synced: contents.written.clone(),
            can_lose_power: contents.can_lose_power,
            ..Contents::default()
        })))
    }

    /// Simulates a power cut that only the first `kept` unsynced commits survive.
    pub(crate) fn cut_power(&self, kept: usize) {
        let mut contents = self.lock();
        if !contents.can_lose_power {
            return;
        }
        let waiting = std::mem::take(&mut contents.waiting);
        for batch in waiting.into_iter().take(kept) {
            contents.sync(batch);
        }
        contents.written = contents.synced.clone();
    }

    pub(crate) fn set_full(&self, is_full: bool) {
        self.lock().is_full = is_full;
    }

    pub(crate) fn is_full(&self) -> bool {
        self.lock().is_full
    }

    pub(crate) fn sync_time(&self) -> Micros {
        self.lock().sync_time
    }

    /// Returns whether a batch waits for disk space.
    pub(crate) fn has_failed_write(&self) -> bool {
        self.lock().failed.is_some()
    }

    /// Drops what only the memory of the process held.
    pub(crate) fn end_process(&self) {
        self.lock().failed = None;
    }

    pub(crate) fn set_sync_time(&self, sync_time: Micros) {
        self.lock().sync_time = sync_time;
    }

    /// Returns the time that the commits since the last call took.
    pub(crate) fn take_delay(&self) -> Micros {
        std::mem::take(&mut self.lock().delay)
    }

    /// Returns the number of unsynced commits.
    pub(crate) fn waiting(&self) -> usize {
        self.lock().waiting.len()
    }
}

impl Contents {
    fn readable(&mut self) -> &mut MemoryStorage {
        self.failed
            .as_mut()
            .map_or(&mut self.written, |(_, view)| view)
    }

    fn sync(&mut self, batch: Batch) {
        self.synced.commit(batch).expect("memory does not fail");
    }
}

/// Returns the result of an operation that writes; `None` if the disk is full.
pub(crate) fn unless_full<T>(result: Result<T, StorageError>) -> Option<T> {
    match result {
        Err(StorageError::Full(_)) => None,
        other => Some(other.expect("a simulated disk fails only when it is full")),
    }
}

impl Storage for Disk {
    fn load(&mut self) -> Result<StoredChain, StorageError> {
        self.lock().written.load()
    }

    fn load_subtree(&mut self, root: BlockHash) -> Result<Vec<HeaderRecord>, StorageError> {
        self.lock().written.load_subtree(root)
    }

    fn load_stale(&mut self, least: Work) -> Result<Vec<HeaderRecord>, StorageError> {
        self.lock().written.load_stale(least)
    }

    fn load_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        self.lock().written.load_header(hash)
    }

    fn load_active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StorageError> {
        self.lock().written.load_active(heights)
    }

    fn load_block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.lock().readable().load_block(hash)
    }

    fn load_undo(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.lock().readable().load_undo(hash)
    }

    fn load_coins(&mut self, wanted: &[OutPoint]) -> Result<Vec<(OutPoint, Coin)>, StorageError> {
        self.lock().readable().load_coins(wanted)
    }

    fn commit(&mut self, batch: Batch) -> Result<(), StorageError> {
        let mut contents = self.lock();
        assert!(contents.failed.is_none(), "a failed batch is retried first");
        if contents.is_full {
            let mut view = contents.written.clone();
            view.commit(batch.clone())?;
            contents.failed = Some((batch, view));
            return Err(StorageError::Full("the simulated disk".to_owned()));
        }
        if batch.durability == Durability::Synced {
            contents.delay += contents.sync_time;
        }
        if !contents.can_lose_power {
            return contents.written.commit(batch);
        }
        if batch.durability == Durability::Synced {
            for earlier in std::mem::take(&mut contents.waiting) {
                contents.sync(earlier);
            }
            contents.sync(batch.clone());
        } else {
            contents.waiting.push(batch.clone());
        }
        contents.written.commit(batch)
    }

    fn retry(&mut self) -> Result<(), StorageError> {
        let failed = self.lock().failed.take();
        failed.map_or(Ok(()), |(batch, _)| self.commit(batch))
    }

    fn prune(&mut self, below: Height) -> Result<Height, StorageError> {
        let mut contents = self.lock();
        if contents.can_lose_power {
            contents.synced.prune(below)?;
        }
        contents.written.prune(below)
    }
}
