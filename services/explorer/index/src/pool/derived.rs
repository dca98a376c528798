//! Results that depend on the whole mempool, and are updated by its changes instead of being computed again.
//!
//! The first reader of a view does the update, so a mempool that is not read costs nothing. The result is always exact
//! for that view.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use synod_primitives::Txid;

use super::sharded::SharedMap;
use super::{PoolEntry, PoolView};
use crate::offload;

/// How a view differs from another one, which may be older or newer.
pub(super) struct Changes<'v> {
    pub(super) added: Vec<&'v Arc<PoolEntry>>,
    pub(super) removed: Vec<&'v Arc<PoolEntry>>,
}

/// A result that can be updated. Its default is that of an empty mempool.
pub(super) trait Update: Default {
    /// Returns the result for a view, given how that differs from the view of this one.
    fn updated(&self, view: &PoolView, changes: &Changes<'_>) -> Self;
}

/// The result that was computed last, with the transactions and the sequence number of its view.
#[derive(Debug, Default)]
struct Last<T> {
    result: Arc<T>,
    entries: SharedMap<Txid, Arc<PoolEntry>>,
    sequence: u64,
}

/// A view's result, once it has been asked for.
#[derive(Debug, Default)]
pub(super) struct Derived<T> {
    own: OnceLock<Arc<T>>,
    /// Shared with the copies of the view.
    last: Arc<Mutex<Option<Last<T>>>>,
}

impl<T: Update> Derived<T> {
    /// Returns the result for the view that holds this.
    pub(super) fn get(&self, view: &PoolView) -> &Arc<T> {
        match self.own.get() {
            Some(result) => result,
            None => offload::blocking(|| self.own.get_or_init(|| self.update(view))),
        }
    }

    fn update(&self, view: &PoolView) -> Arc<T> {
        let mut shared = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let last = shared.take().unwrap_or_default();
        let changes = Changes {
            added: view.entries.values_not_in(&last.entries),
            removed: last.entries.values_not_in(&view.entries),
        };
        let result = match changes.added.is_empty() && changes.removed.is_empty() {
            true => Arc::clone(&last.result),
            false => Arc::new(last.result.updated(view, &changes)),
        };
        *shared = Some(Last {
            result: Arc::clone(&result),
            entries: view.entries.clone(),
            sequence: view.sequence,
        });
        result
    }

    /// Returns the state for a copy of the view.
    pub(super) fn for_copy(&self) -> Self {
        Self {
            own: OnceLock::new(),
            last: Arc::clone(&self.last),
        }
    }

    /// Forgets the result, because the view has changed.
    pub(super) fn reset(&mut self) {
        self.own = OnceLock::new();
    }

    /// Frees the last result and its transactions, if updating it for a view would cost as much as starting again.
    pub(super) fn trim(&self, view: &PoolView) {
        // The indexer never waits for a reader.
        if let Ok(mut last) = self.last.try_lock() {
            last.take_if(|last| last.sequence + (view.len() as u64) < view.sequence);
        }
    }
}
