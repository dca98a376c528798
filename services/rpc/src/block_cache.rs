//! A cache for values that depend on a block and all its ancestors, and so never change.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use synod_api::HashHex;

/// The most values of one cache; at the limit it is emptied.
const MAX_CACHED: usize = 100_000;

pub(crate) struct BlockCache<T>(Mutex<HashMap<HashHex, T>>);

impl<T> Default for BlockCache<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Copy> BlockCache<T> {
    fn lock(&self) -> MutexGuard<'_, HashMap<HashHex, T>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self, block: HashHex) -> Option<T> {
        self.lock().get(&block).copied()
    }

    pub(crate) fn insert(&self, block: HashHex, value: T) {
        let mut cached = self.lock();
        if cached.len() >= MAX_CACHED {
            cached.clear();
        }
        cached.insert(block, value);
    }
}
