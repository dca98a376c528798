//! The damage that reads have found.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use synod_primitives::BlockHash;

use crate::error::StoreError;

/// The most damaged blocks that are remembered; further ones are found again by a later read.
const MAX_DAMAGED_BLOCKS: usize = 10_000;

/// What is known to be damaged in an open database.
#[derive(Debug, Default)]
pub struct Damage {
    blocks: Mutex<BTreeSet<BlockHash>>,
    derived: OnceLock<String>,
}

impl Damage {
    /// Returns the damaged blocks, which only another copy can repair.
    #[must_use]
    pub fn blocks(&self) -> Vec<BlockHash> {
        self.lock().iter().copied().collect()
    }

    /// Returns the first fault in any other data, which can be rebuilt from the blocks.
    #[must_use]
    pub fn derived(&self) -> Option<&str> {
        self.derived.get().map(String::as_str)
    }

    /// Records a damaged block.
    pub fn insert_block(&self, hash: BlockHash) {
        let mut blocks = self.lock();
        if blocks.len() < MAX_DAMAGED_BLOCKS {
            blocks.insert(hash);
        }
    }

    /// Forgets a block that was repaired or pruned.
    pub fn remove_block(&self, hash: BlockHash) {
        self.lock().remove(&hash);
    }

    /// Passes on the result of a read, and records the damage that it shows.
    pub(crate) fn observe<T>(&self, result: Result<T, StoreError>) -> Result<T, StoreError> {
        if let Err(error @ StoreError::Corrupt { .. }) = &result {
            if let Some(hash) = error.damaged_block() {
                self.insert_block(hash);
            } else {
                self.derived.get_or_init(|| error.to_string());
            }
        }
        result
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<BlockHash>> {
        self.blocks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
