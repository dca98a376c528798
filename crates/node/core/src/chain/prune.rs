//! Pruning: deletes the data and undo data of old blocks, and restores those below a snapshot.

use bytes::Bytes;
use synod_primitives::{Block, Height};
use synod_storage::{Batch, StorageError};

use super::{Chain, EntryId};
use crate::verdict::{Blame, Refusal};

/// The number of blocks, the tip included, whose bytes and undo data are always kept (Core's
/// `MIN_BLOCKS_TO_KEEP`): a reorganization up to this depth stays possible.
pub const MIN_BLOCKS_KEPT: u32 = 288;

impl Chain {
    /// Returns the height below which blocks and undo data are not there any more.
    #[must_use]
    pub fn pruned_below(&self) -> Height {
        self.storage.pruned_below()
    }

    /// Forgets the oldest blocks, at most `limit` heights of them and never the last
    /// [`MIN_BLOCKS_KEPT`]; returns whether anything was forgotten.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again, unless it was full.
    pub fn prune(&mut self, limit: u32) -> Result<bool, StorageError> {
        let tip = self.tree.entry(self.tree.tip()).record.height;
        let bound = Height((tip.0 + 1).saturating_sub(MIN_BLOCKS_KEPT));
        let pruned_below = self.pruned_below();
        let mut below = Height(pruned_below.0.saturating_add(limit)).min(bound);
        if below <= pruned_below {
            return Ok(false);
        }
        // Correctness: a start gives the engine the blocks above its kept state, and what is not
        // final may leave the chain.
        let needed = self.consensus.needs_blocks_from();
        if needed.is_some_and(|from| from < below) {
            self.flush()?;
            let needed = self.consensus.needs_blocks_from();
            below = needed.map_or(below, |from| from.min(below));
        }
        if below <= pruned_below {
            return Ok(false);
        }
        // Correctness: startup connects the blocks between the coins table and the tip, so the
        // table must not be below the pruned height, nor on an abandoned branch.
        let coins_at = self.tree.find(self.storage.coins_tip());
        let is_behind = coins_at
            .is_none_or(|id| !self.tree.is_active(id) || self.tree.entry(id).record.height < below);
        if is_behind {
            self.flush()?;
        }
        self.storage.prune(below)?;
        Ok(true)
    }

    /// Stores validated blocks with their undo data, lowest first. Does nothing unless they are the active blocks
    /// directly below the pruned height.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again, unless it was full.
    pub fn restore_history(&mut self, blocks: Vec<(Block, Bytes)>) -> Result<(), StorageError> {
        let count = u32::try_from(blocks.len()).expect("fewer than 2^32 blocks");
        let first = Height(self.pruned_below().0.saturating_sub(count));
        let mut batch = Batch {
            headers: self.active_headers(first, count)?,
            ..Batch::default()
        };
        let hashes = blocks.iter().map(|(block, _)| block.hash());
        if !hashes.eq(batch.headers.iter().map(|record| record.hash)) {
            return Ok(());
        }
        for (record, (block, undo)) in batch.headers.iter_mut().zip(blocks) {
            let count = u32::try_from(block.transactions().len()).expect("a block fits memory");
            record.transaction_count = count;
            self.tree.set_transaction_count(record.hash, count);
            batch
                .proofs
                .push((record.hash, self.engine().proof_of(&block)));
            batch.blocks.push((record.hash, block.raw().clone()));
            batch.undo.push((record.hash, undo));
        }
        // A node from a snapshot has the genesis block.
        let first = if first.0 == 1 { Height::GENESIS } else { first };
        self.storage.restore_history(first, batch)
    }

    /// Returns whether the way from the tip to a branch leads through blocks that were pruned.
    pub(super) fn forks_below_pruned(&self, id: EntryId) -> bool {
        if self.pruned_below() == Height::GENESIS {
            return false;
        }
        let fork = self.tree.fork_point(id);
        self.tree.entry(fork).record.height.next() < self.pruned_below()
    }

    /// Refuses a block on a branch that could never become active.
    ///
    /// Where blocks were pruned the peer is not to blame: another node may have what this one
    /// has forgotten.
    pub(super) fn check_fork(&self, parent: EntryId) -> Result<(), Refusal> {
        self.check_final(parent)?;
        if !self.forks_below_pruned(parent) {
            return Ok(());
        }
        Err(self.fork_below_pruned())
    }

    /// Returns the refusal of a block on a branch that forks below the pruned height.
    pub(super) fn fork_below_pruned(&self) -> Refusal {
        let detail = format!(
            "the branch leaves the active chain below height {}, where blocks were pruned",
            self.pruned_below()
        );
        Refusal::new("bad-fork-prior-to-pruned", detail, Blame::Nobody)
    }
}
