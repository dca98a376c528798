//! Commits the chain's changes to storage.

use bytes::Bytes;
use synod_primitives::{BlockHash, Height};
use synod_storage::{Batch, ChainChange, CoinsFlush, Durability, StorageError};

use super::{Chain, EntryId};

/// How the active chain changed, as hashes: the blocks are in storage.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TipChange {
    /// The height of the last block that both chains have.
    pub fork_height: Height,
    /// The blocks that left, highest first.
    pub disconnected: Vec<BlockHash>,
    /// The blocks that joined, lowest first.
    pub connected: Vec<BlockHash>,
}

impl TipChange {
    /// Returns whether the tip stayed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.disconnected.is_empty() && self.connected.is_empty()
    }
}

impl Chain {
    /// Makes everything durable that is verified and returns how the active chain changed since
    /// the last commit.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again, unless it was full: then
    /// [`Chain::update_tip`] goes on from here.
    pub(crate) fn commit(&mut self, durability: Durability) -> Result<TipChange, StorageError> {
        let are_coins_old = self.tree.find(self.storage.coins_tip()).is_none();
        if are_coins_old || self.coins.is_over_limit() {
            // Correctness: coins are only written as they are at a block that is verified.
            self.finish_scripts()?;
        }
        // Correctness: no batch is started while an earlier one waits for disk space, so at most
        // one batch ever waits.
        self.storage.retry()?;
        let change = self.change_since_commit();
        let mut batch = self.take_batch()?;
        batch.durability = durability;
        if !change.is_empty() {
            let fork = self.tree.fork_point(self.storage.tip());
            batch.chain = Some(ChainChange {
                fork: Some((change.fork_height, self.tree.entry(fork).record.hash)),
                connected: change.connected.clone(),
            });
        }
        if are_coins_old {
            // The coins table has fallen out of the window, and a start replays all blocks above it.
            batch.coins = Some(self.take_coins());
            self.coins.shrink();
        } else if self.coins.is_over_limit() {
            batch.coins = Some(self.take_coins());
        }
        self.consensus.commit(&mut self.storage, batch)?;
        let tip = self.verified_tip();
        self.storage.set_tip(tip);
        self.signals.update(&self.tree, tip);
        self.advance_window(&change)?;
        Ok(change)
    }

    /// Writes all changed coins, so that the next start has no block to replay.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again.
    pub fn flush(&mut self) -> Result<(), StorageError> {
        self.commit(Durability::Deferred)?;
        let coins = Some(self.take_coins());
        let engine_state = self.consensus.take_state();
        self.storage.commit(Batch {
            coins,
            engine_state,
            ..Batch::default()
        })
    }

    /// Writes blocks and undo data before the change of the active chain that needs them:
    /// a huge reorganization must not hold them all in memory.
    pub(super) fn write_blocks(&mut self) -> Result<(), StorageError> {
        self.storage.retry()?;
        let batch = Batch {
            durability: Durability::Deferred,
            ..self.take_batch()?
        };
        self.storage.commit(batch)
    }

    fn take_batch(&mut self) -> Result<Batch, StorageError> {
        let proofs = self.changed_proofs()?;
        let unverified = self.unverified.lowest().map(|(_, hash)| hash);
        Ok(self.storage.take_batch(&self.tree, unverified, proofs))
    }

    /// Gathers the proofs of headers that are about to be written: a row is always written
    /// whole. Those of blocks that came in before the last commit are made once more.
    fn changed_proofs(&mut self) -> Result<Vec<(BlockHash, Bytes)>, StorageError> {
        let (changed, mut fresh) = self.storage.take_proofs();
        if !self.engine().has_proofs() {
            return Ok(Vec::new());
        }
        let mut proofs = Vec::with_capacity(changed.len());
        for id in changed {
            let record = &self.tree.entry(id).record;
            let (hash, height) = (record.hash, record.height);
            let has_block = record.transaction_count > 0 && height >= self.storage.pruned_below();
            let proof = match fresh.remove(&id) {
                Some(proof) => proof,
                None if has_block => {
                    let block = self.block(hash)?;
                    self.engine().proof_of(&block)
                }
                None => continue,
            };
            proofs.push((hash, proof));
        }
        Ok(proofs)
    }

    /// Takes the changed coins for a commit; all scripts are verified.
    pub(super) fn take_coins(&mut self) -> CoinsFlush {
        debug_assert!(
            self.unverified.is_empty(),
            "the coins are those of a verified block"
        );
        let tip = self.tree.entry(self.tree.tip()).record.hash;
        self.coins.take_flush(tip)
    }

    /// Takes the coins back to a block of the active chain; returns how they differ there from those
    /// that storage has since [`Chain::flush`].
    ///
    /// Nothing is written: the caller discards the chain afterwards.
    ///
    /// # Errors
    /// Storage failed or is damaged.
    pub fn rewind_coins_to(&mut self, height: Height) -> Result<CoinsFlush, StorageError> {
        self.extend_window(height)?;
        while self.tree.entry(self.tree.tip()).record.height > height {
            self.disconnect_tip()?;
        }
        Ok(self.take_coins())
    }

    /// Returns the last block of the active chain whose scripts are verified.
    fn verified_tip(&self) -> EntryId {
        let lowest = self.unverified.lowest();
        let below = lowest.and_then(|(id, _)| self.tree.entry(id).parent);
        below.unwrap_or_else(|| self.tree.tip())
    }

    fn change_since_commit(&self) -> TipChange {
        let tip = self.verified_tip();
        let before = self.storage.tip();
        let fork = self.tree.fork_point(before);
        let hash = |id: &EntryId| self.tree.entry(*id).record.hash;
        let left = self.tree.path(fork, before);
        TipChange {
            fork_height: self.tree.entry(fork).record.height,
            disconnected: left.iter().rev().map(hash).collect(),
            connected: self.tree.path(fork, tip).iter().map(hash).collect(),
        }
    }
}
