//! Notifies the consensus engine of blocks, and queries it about them.

use std::sync::Arc;

use bytes::Bytes;
use synod_engine::{Connected, FinalBlock, Input, Millis, Output, StoredBlock};
use synod_ledger::{BlockUndo, SignatureCache, proven_offenders, stake_change};
use synod_primitives::{Block, Height};
use synod_seal::StakeChange;
use synod_storage::{Durability, StorageError};

use crate::chain::{Chain, EntryId, TipChange};
use crate::verdict::{Blame, Refusal};

impl Chain {
    /// Passes an input to the engine and queues its outputs.
    pub(in crate::chain) fn notify_engine(&mut self, input: Input) {
        let may_sign = !self.engine().has_finality() || !self.must_not_sign();
        self.consensus.handle(input, may_sign);
    }

    /// Gives the engine an input from outside the chain (a message, a timer, a block or vote that
    /// was signed), switches branches if the engine requests it, and persists everything that must
    /// be durable.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again.
    pub fn handle(
        &mut self,
        now: Millis,
        input: Input,
        cache: &dyn SignatureCache,
    ) -> Result<TipChange, StorageError> {
        self.consensus.set_clock(now);
        self.notify_engine(input);
        if self.consensus.take_tip_update() {
            self.activate_best(cache)?;
        }
        self.commit(Durability::Deferred)
    }

    /// Takes the engine's outputs that precede the last successful commit, oldest first.
    pub fn take_outputs(&mut self) -> Vec<Output> {
        self.consensus.take_outputs()
    }

    /// Returns whether [`Chain::take_outputs`] would return any.
    #[must_use]
    pub fn has_outputs(&self) -> bool {
        self.consensus.has_outputs()
    }

    /// Takes the blocks that became final since the last time.
    pub(crate) fn take_finalized(&mut self) -> Vec<FinalBlock> {
        std::mem::take(&mut self.consensus.finalized)
    }

    /// Returns the last final block and its finality proof.
    #[must_use]
    pub fn finality(&self) -> Option<&(FinalBlock, Bytes)> {
        self.consensus.finality()
    }

    /// Returns whether this height is at or below the last final block.
    pub(in crate::chain) fn is_final_height(&self, height: Height) -> bool {
        self.finality()
            .is_some_and(|(block, _)| height <= block.height)
    }

    /// Refuses a block on a branch that leaves the chain below the final block.
    ///
    /// The peer is not to blame: a partitioned validator announces the blocks that it sealed meanwhile.
    pub(in crate::chain) fn check_final(&self, parent: EntryId) -> Result<(), Refusal> {
        let Some((block, _)) = self.finality() else {
            return Ok(());
        };
        let is_above = self.tree.entry(parent).record.height >= block.height;
        let ancestor = self.tree.ancestor(parent, block.height);
        if is_above && self.tree.entry(ancestor).record.hash == block.hash {
            return Ok(());
        }
        Err(self.fork_below_final())
    }

    /// Returns the refusal of a block on a branch that lacks the final block.
    pub(in crate::chain) fn fork_below_final(&self) -> Refusal {
        let height = self.finality().map_or(0, |(block, _)| block.height.0);
        let detail = format!("the branch lacks the final block at height {height}");
        Refusal::new("bad-fork-prior-to-finalized", detail, Blame::Nobody)
    }

    pub(in crate::chain) fn notify_stored(&mut self, id: EntryId, block: &Block) {
        if let Some(mut stored) = self.stored_block(id, block) {
            if let Some(rules) = &self.rules.stake {
                stored.offenders = proven_offenders(block, rules);
            }
            self.notify_engine(Input::Stored(Arc::new(stored)));
        }
    }

    pub(in crate::chain) fn notify_connected(
        &mut self,
        block: Arc<StoredBlock>,
        stake: StakeChange,
    ) {
        let stake = Arc::new(stake);
        self.notify_engine(Input::Connected(Connected { block, stake }));
    }

    /// Has the engine check that the block's proposer was entitled to it.
    pub(in crate::chain) fn check_proposer(
        &self,
        id: EntryId,
        block: &Block,
    ) -> Result<Arc<StoredBlock>, Refusal> {
        let stored = self
            .stored_block(id, block)
            .expect("a stored block has a coinbase");
        self.engine()
            .check_proposer(&stored)
            .map_err(|error| Refusal::invalid(error.code(), error.to_string()))?;
        Ok(Arc::new(stored))
    }

    pub(super) fn stored_block(&self, id: EntryId, block: &Block) -> Option<StoredBlock> {
        StoredBlock::new(block, self.tree.entry(id).record.height)
    }

    /// Computes how a block changes the stake; nothing under an engine without.
    pub(in crate::chain) fn stake_change(
        &self,
        block: &Block,
        undo: &BlockUndo,
        height: Height,
    ) -> StakeChange {
        let rules = self.rules.stake.as_ref();
        let change = rules.and_then(|rules| stake_change(block, undo, height, rules));
        change.unwrap_or_default()
    }
}
