//! Blocks that are connected before their scripts are verified.
//!
//! While the threads of the pool verify the scripts of one block, the chain connects the next ones
//! as if it were valid, so that no thread waits at the border of two blocks. Such a tip is never
//! visible to callers: before a call of the chain returns, all results are known
//! ([`crate::BulkImport`] holds the node meanwhile), and of the active chain only what is verified
//! is written. When a block turns out invalid, it and all above it are disconnected again, and the
//! chain ends where it would have had it waited for the scripts.

use std::collections::VecDeque;

use synod_ledger::PendingScripts;
use synod_primitives::BlockHash;
use synod_storage::{BlockStatus, StorageError};

use super::{Chain, EntryId};
use crate::verdict::Refusal;

/// The maximum number of connected blocks with pending scripts: enough to keep the pool busy between blocks.
const MAX_UNVERIFIED_BLOCKS: usize = 4;

/// Blocks at the tip whose scripts are not all verified, lowest first.
#[derive(Default)]
pub(crate) struct UnverifiedBlocks {
    blocks: VecDeque<UnverifiedBlock>,
    /// How many blocks were ever added.
    added: u64,
}

struct UnverifiedBlock {
    id: EntryId,
    hash: BlockHash,
    /// The size of the block and its undo data.
    bytes: usize,
    scripts: PendingScripts,
}

impl UnverifiedBlocks {
    pub(super) fn push(
        &mut self,
        id: EntryId,
        hash: BlockHash,
        bytes: usize,
        scripts: PendingScripts,
    ) {
        self.added += 1;
        self.blocks.push_back(UnverifiedBlock {
            id,
            hash,
            bytes,
            scripts,
        });
    }

    /// Returns the bytes of the blocks and of their undo data.
    pub(crate) fn bytes(&self) -> usize {
        self.blocks.iter().map(|block| block.bytes).sum()
    }

    /// Returns how many blocks were ever added.
    pub(crate) fn added(&self) -> u64 {
        self.added
    }

    /// Returns how many of all blocks ever added have a result.
    pub(crate) fn finished(&self) -> u64 {
        self.added - self.blocks.len() as u64
    }

    /// Returns the lowest block.
    pub(super) fn lowest(&self) -> Option<(EntryId, BlockHash)> {
        self.blocks.front().map(|block| (block.id, block.hash))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.blocks.len() > MAX_UNVERIFIED_BLOCKS
    }

    pub(crate) fn len(&self) -> usize {
        self.blocks.len()
    }

    pub(super) fn contains(&self, id: EntryId) -> bool {
        self.blocks.iter().any(|block| block.id == id)
    }
}

impl Chain {
    /// Returns whether blocks may be connected before their scripts are verified. This needs several threads,
    /// and an engine that does not track connected blocks, since it could not undo its decisions.
    #[must_use]
    pub fn can_defer_scripts(&self) -> bool {
        self.threads.count > 1 && self.engine().last_connected().is_none()
    }

    /// Returns whether the scripts of a block, or of an ancestor, are not verified yet though they
    /// are connected.
    pub(crate) fn waits_for_scripts(&self, id: EntryId) -> bool {
        self.unverified.lowest().is_some_and(|(lowest, _)| {
            let height = self.tree.entry(lowest).record.height;
            self.tree.ancestor(id, height) == lowest
        })
    }

    /// Waits for the scripts of all connected blocks; returns whether all are valid.
    pub(crate) fn finish_scripts(&mut self) -> Result<bool, StorageError> {
        while !self.unverified.is_empty() {
            if !self.finish_lowest_scripts()? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Waits for the scripts of the lowest unverified block; returns whether they are valid. If not, the
    /// tip is the block's parent.
    pub(crate) fn finish_lowest_scripts(&mut self) -> Result<bool, StorageError> {
        let Some(block) = self.unverified.blocks.pop_front() else {
            return Ok(true);
        };
        match block.scripts.verdict() {
            Ok(()) => {
                self.tree.set_status(block.id, BlockStatus::Valid);
                self.storage.mark_changed(block.id);
                Ok(true)
            }
            Err(error) => {
                self.disconnect_invalid(block.id, &Refusal::from(&error))?;
                Ok(false)
            }
        }
    }

    /// Disconnects a block whose scripts failed, with all its descendants.
    fn disconnect_invalid(&mut self, id: EntryId, refusal: &Refusal) -> Result<(), StorageError> {
        // Cancel the verification of its descendants.
        self.unverified.blocks.clear();
        while self.tree.is_active(id) {
            let hash = self.tree.entry(self.tree.tip()).record.hash;
            self.disconnect_tip()?;
            self.storage.drop_undo(hash);
        }
        // Security: descendants of an invalid block are not stored, as if they had arrived after its rejection.
        for descendant in self.tree.subtree(id) {
            if descendant != id {
                let hash = self.tree.entry(descendant).record.hash;
                self.storage.drop_block(hash);
            }
        }
        self.remember_failure(id, refusal);
        Ok(())
    }
}
