//! Operator commands: invalidating and reconsidering blocks.

use std::collections::BTreeSet;

use synod_ledger::NoSignatureCache;
use synod_primitives::{BlockHash, Height};
use synod_storage::{BlockStatus, StorageError};

use super::{Chain, EntryId, TipChange};
use crate::verdict::{Blame, NodeError, Refusal};

/// The code of an operator's correction that would take a final block back.
pub const BLOCK_IS_FINAL: &str = "block-is-final";
/// The code of a block that an operator has invalidated.
const INVALIDATED: &str = "invalidated";

impl Chain {
    /// Treats a block and all above it as invalid, as an operator's tool.
    ///
    /// # Errors
    /// The block is not known or is the genesis block; storage failed.
    pub fn invalidate(&mut self, hash: BlockHash) -> Result<TipChange, NodeError> {
        self.check_known(hash)?;
        if let Some(height) = self.active_height(hash)? {
            if self.is_final_height(height) {
                let detail = "the block is final";
                return Err(Refusal::new(BLOCK_IS_FINAL, detail, Blame::Nobody).into());
            }
            if height < self.pruned_below() {
                let detail = "the block cannot be disconnected: it was pruned";
                return Err(Refusal::new("block-pruned", detail, Blame::Nobody).into());
            }
        }
        self.load_branch(hash)?;
        let Some(id) = self.tree.find(hash) else {
            return Ok(TipChange::default());
        };
        if let Some(parent) = self
            .tree
            .entry(id)
            .parent
            .filter(|_| self.tree.is_active(id))
        {
            self.load_rivals(parent)?;
        }
        let refusal = Refusal::invalid(INVALIDATED, "an operator marked the block as invalid");
        while self.tree.is_active(id) {
            self.disconnect_tip()?;
        }
        // What failed for a reason of its own must not return when this block is reconsidered through another branch.
        let earlier = self.failures_above(id);
        self.remember_failure(id, &refusal);
        for (id, status) in earlier {
            self.tree.set_status(id, status);
        }
        Ok(self.update_tip(&NoSignatureCache)?)
    }

    /// Returns the descendants of a block that have failed because of a block above it.
    fn failures_above(&self, id: EntryId) -> Vec<(EntryId, BlockStatus)> {
        let record = |id| &self.tree.entry(id).record;
        let is_above = |cause| record(cause).height > record(id).height;
        let failure = |descendant| match &record(descendant).status {
            status @ BlockStatus::Failed { at, .. }
                if self.tree.find(*at).is_some_and(is_above) =>
            {
                Some((descendant, status.clone()))
            }
            _ => None,
        };
        let subtree = self.tree.subtree(id).into_iter();
        subtree.filter_map(failure).collect()
    }

    /// Forgets that a block, its ancestors or descendants were found invalid, and with an
    /// ancestor what failed because of it on other branches.
    ///
    /// # Errors
    /// The block is not known or is the genesis block; storage failed.
    pub fn reconsider(&mut self, hash: BlockHash) -> Result<TipChange, NodeError> {
        self.check_known(hash)?;
        self.load_branch(hash)?;
        let Some(id) = self.tree.find(hash) else {
            return Ok(TipChange::default());
        };
        self.caches.refused.clear();
        let mut lowest = id;
        let mut forgiven: BTreeSet<EntryId> = self.tree.subtree(id).into_iter().collect();
        let mut at = Some(id);
        while let Some(id) = at.filter(|id| self.tree.entry(*id).record.status.is_failed()) {
            forgiven.insert(id);
            lowest = id;
            at = self.tree.entry(id).parent;
        }
        // Parents come first, so that none is reset above one that is not.
        for id in self.tree.subtree(lowest) {
            let BlockStatus::Failed { at, .. } = &self.tree.entry(id).record.status else {
                continue;
            };
            let cause = self.tree.find(*at).unwrap_or(id);
            if forgiven.contains(&id) || forgiven.contains(&cause) {
                self.reset_failure(id)?;
            }
        }
        Ok(self.update_tip(&NoSignatureCache)?)
    }

    /// Returns the best rejected block from `height` on, unless an operator has invalidated it.
    #[must_use]
    pub fn best_rejected_from(&self, height: Height) -> Option<BlockHash> {
        let record = &self.tree.entry(self.tree.heaviest_failed()?).record;
        let BlockStatus::Failed { at, .. } = &record.status else {
            return None;
        };
        let cause = &self.tree.entry(self.tree.find(*at)?).record;
        let is_by_rule =
            matches!(&cause.status, BlockStatus::Failed { code, .. } if code != INVALIDATED);
        (is_by_rule && cause.height >= height).then_some(record.hash)
    }

    fn reset_failure(&mut self, id: EntryId) -> Result<(), StorageError> {
        let record = &self.tree.entry(id).record;
        if !record.status.is_failed() {
            return Ok(());
        }
        let hash = record.hash;
        // A block that fails without coins is not stored; only its header is known.
        let is_stored = record.transaction_count > 0 && self.storage.has_written_block(hash)?;
        let status = if is_stored {
            BlockStatus::Stored
        } else {
            BlockStatus::HeaderOnly
        };
        self.tree.set_status(id, status);
        self.storage.mark_changed(id);
        if is_stored {
            let block = self.block(hash)?;
            self.notify_stored(id, &block);
        }
        Ok(())
    }

    /// Refuses an unknown block, and the genesis block.
    fn check_known(&self, hash: BlockHash) -> Result<(), NodeError> {
        let record = self.header(hash)?.ok_or_else(|| {
            Refusal::new("block-not-found", "the block is not known", Blame::Nobody)
        })?;
        if record.height == Height::GENESIS {
            let detail = "the genesis block cannot be invalidated or reconsidered";
            return Err(Refusal::new("block-is-genesis", detail, Blame::Nobody).into());
        }
        Ok(())
    }
}
