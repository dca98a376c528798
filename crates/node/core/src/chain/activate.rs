//! Fork choice: activates the best branch.

use std::collections::BTreeSet;

use synod_ledger::SignatureCache;
use synod_primitives::Work;
use synod_storage::{Durability, StorageError};

use super::{Chain, EntryId, MAX_UNCOMMITTED_BYTES, TipChange};
use crate::verdict::NodeError;

impl Chain {
    /// Moves to the best branch and makes that durable: after a start, and when there is disk space again.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again.
    pub fn update_tip(&mut self, cache: &dyn SignatureCache) -> Result<TipChange, StorageError> {
        self.activate_best(cache)?;
        self.commit(Durability::Synced)
    }

    /// Moves to the branch that the engine prefers, until none is preferred to the tip and all
    /// scripts of the active chain are verified.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again.
    pub(crate) fn activate_best(&mut self, cache: &dyn SignatureCache) -> Result<(), StorageError> {
        loop {
            self.connect_best(cache)?;
            if self.finish_scripts()? {
                return Ok(());
            }
        }
    }

    /// Moves to the branch that the engine prefers, until none is preferred to the tip, whose scripts
    /// may still run; [`Chain::activate_best`] comes after it.
    pub(crate) fn connect_best(&mut self, cache: &dyn SignatureCache) -> Result<(), StorageError> {
        // Correctness: an engine's preference can depend on the active branch, so a repeated move ends the search.
        let mut moves = BTreeSet::new();
        while let Some(best) = self.preferred_leaf()
            && moves.insert((self.tree.tip(), best))
        {
            self.move_towards(best, cache)?;
        }
        Ok(())
    }

    /// Returns the leaf that is preferred to the tip and to all other leaves, if one is.
    fn preferred_leaf(&self) -> Option<EntryId> {
        let tip = self.tree.tip();
        let is_tip_valid = !self.tree.entry(tip).record.status.is_failed();
        let start = is_tip_valid.then_some(tip);
        // Of many branches that were left over the years only those that can win are looked at.
        let least = if is_tip_valid && self.engine().follows_work() {
            self.tree.entry(tip).record.chainwork
        } else {
            Work::ZERO
        };
        let leaves = self.tree.leaves(least);
        let leaves = leaves.filter_map(|it| self.decided_end(it));
        let reachable =
            leaves.filter(|leaf| !self.forks_below_pruned(*leaf) && self.has_checkpoint(*leaf));
        let best = reachable.fold(start, |best, leaf| match best {
            None => Some(leaf),
            Some(best) => {
                let candidate = self.tree.entry(leaf).branch_end();
                let is_better = self
                    .engine()
                    .prefers(&candidate, &self.tree.entry(best).branch_end());
                Some(if is_better { leaf } else { best })
            }
        });
        best.filter(|best| *best != tip)
    }

    /// Returns the highest block up to a leaf that the engine admits.
    fn decided_end(&self, leaf: EntryId) -> Option<EntryId> {
        let hash = self.tree.entry(leaf).record.hash;
        let end = self.engine().decided_end(&hash);
        if end == hash {
            Some(leaf)
        } else {
            self.tree.find(end)
        }
    }

    fn move_towards(
        &mut self,
        target: EntryId,
        cache: &dyn SignatureCache,
    ) -> Result<(), StorageError> {
        let fork = self.tree.fork_point(target);
        self.load_lookback(fork)?;
        if self.tree.tip() != fork && !self.finish_scripts()? {
            // The tip is another now, and so may be the best branch.
            return Ok(());
        }
        while self.tree.tip() != fork {
            self.disconnect_tip()?;
        }
        for id in self.tree.path(fork, target) {
            if let Err(error) = self.connect(id, cache) {
                // Correctness: of two invalid blocks the lower one is the cause.
                if self.finish_scripts()? {
                    match error {
                        NodeError::Refused(refusal) => self.remember_failure(id, &refusal),
                        NodeError::Storage(error) => return Err(error),
                    }
                }
                return Ok(());
            }
            if !self.limit_pending()? {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Waits for scripts and writes blocks until neither are too many; returns whether all scripts that
    /// it waited for are valid.
    fn limit_pending(&mut self) -> Result<bool, StorageError> {
        let is_over = self.storage.pending_bytes() > MAX_UNCOMMITTED_BYTES;
        while self.unverified.is_full() || is_over && !self.unverified.is_empty() {
            if !self.finish_lowest_scripts()? {
                return Ok(false);
            }
        }
        if is_over {
            self.write_blocks()?;
        }
        Ok(true)
    }
}
