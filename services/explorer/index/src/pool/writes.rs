//! The mempool's writes to key-value stores, by store and author, so that a read never looks at those of outsiders.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use synod_primitives::sha256;
use synod_records::Payload;

use super::sharded::SharedMap;
use crate::explore::PendingStore;
use crate::kv::KvWrite;

/// Writes by their arrival numbers.
type Queue = BTreeMap<u64, Arc<KvWrite>>;

/// The writes of one view of the mempool.
#[derive(Debug, Default)]
pub(crate) struct PoolWrites {
    by_author: Arc<SharedMap<[u8; 32], Arc<Queue>>>,
    /// By the store's name and the arrival number.
    creations: Arc<BTreeMap<(String, u64), Arc<KvWrite>>>,
    /// What readers have computed for stores with pending writes.
    applied: Mutex<HashMap<String, Arc<PendingStore>>>,
}

impl Clone for PoolWrites {
    /// Copies the writes, but not what was computed from them, since the copy is about to change.
    fn clone(&self) -> Self {
        Self {
            by_author: Arc::clone(&self.by_author),
            creations: Arc::clone(&self.creations),
            applied: Mutex::default(),
        }
    }
}

fn queue_key(store: &str, author: &[u8]) -> [u8; 32] {
    // No name has a slash.
    sha256(&[store.as_bytes(), b"/", author].concat())
}

impl PoolWrites {
    pub(super) fn insert(&mut self, arrival: u64, write: &Arc<KvWrite>) {
        self.change_queue(write, |queue| queue.insert(arrival, Arc::clone(write)));
        if let Payload::Create { store, .. } = &write.payload {
            Arc::make_mut(&mut self.creations).insert((store.clone(), arrival), Arc::clone(write));
        }
    }

    pub(super) fn remove(&mut self, arrival: u64, write: &KvWrite) {
        self.change_queue(write, |queue| queue.remove(&arrival));
        if let Payload::Create { store, .. } = &write.payload {
            Arc::make_mut(&mut self.creations).remove(&(store.clone(), arrival));
        }
    }

    fn change_queue<T>(&mut self, write: &KvWrite, change: impl FnOnce(&mut Queue) -> T) {
        let key = queue_key(write.store(), &write.author);
        let queues = Arc::make_mut(&mut self.by_author);
        let mut queue = queues.remove(&key).unwrap_or_default();
        change(Arc::make_mut(&mut queue));
        if !queue.is_empty() {
            queues.insert(key, queue);
        }
    }

    /// Lists an author's writes to a store with their arrival numbers, oldest first.
    pub(crate) fn by<'w>(
        &'w self,
        store: &str,
        author: &[u8],
    ) -> impl Iterator<Item = (&'w u64, &'w Arc<KvWrite>)> + use<'w> {
        let queue = self.by_author.get(&queue_key(store, author));
        queue.map(|it| it.iter()).unwrap_or_default()
    }

    /// Returns the oldest creation of the first store whose name is `from` or follows it.
    pub(crate) fn next_creation(&self, from: String) -> Option<&KvWrite> {
        let (_, write) = self.creations.range((from, 0)..).next()?;
        Some(write)
    }

    pub(crate) fn applied(&self) -> MutexGuard<'_, HashMap<String, Arc<PendingStore>>> {
        self.applied.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
