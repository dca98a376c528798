//! Validates a proposed block on the tip without storing it, before a member votes for it.

use std::sync::Arc;

use synod_engine::StoredBlock;
use synod_ledger::{CheckedBlock, HeaderContext, SignatureCache, check_header};
use synod_primitives::Block;
use synod_storage::StorageError;

use super::Chain;
use crate::verdict::{Blame, NodeError, Refusal};

impl Chain {
    /// Checks a block as if it was about to become the tip, and leaves everything as it is.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again. What is wrong with the block is in the inner
    /// error.
    pub fn test_block(
        &mut self,
        block: Arc<Block>,
        now: u64,
        cache: &dyn SignatureCache,
    ) -> Result<Result<(), Refusal>, StorageError> {
        match self.try_block(block, now, cache) {
            Ok(()) => Ok(Ok(())),
            Err(NodeError::Refused(refusal)) => Ok(Err(refusal)),
            Err(NodeError::Storage(error)) => Err(error),
        }
    }

    fn try_block(
        &mut self,
        block: Arc<Block>,
        now: u64,
        cache: &dyn SignatureCache,
    ) -> Result<(), NodeError> {
        self.finish_scripts()?;
        let tip = self.tree.tip();
        let below = &self.tree.entry(tip).record;
        if block.header().previous_block_hash != below.hash {
            let detail = "the block does not extend the tip";
            return Err(
                Refusal::new("inconclusive-not-best-prevblk", detail, Blame::Nobody).into(),
            );
        }
        let context = HeaderContext {
            height: below.height.next(),
            parent_time: below.header.time,
            parent_median_time: self.tree.median_time_past(tip),
            now,
        };
        let proof = self.engine().proof_of(&block);
        let engine = self.engine();
        engine
            .check_header_alone(block.header(), &proof)
            .and_then(|()| {
                let ancestry = self.tree.ancestry(tip);
                engine.check_header(block.header(), &proof, context.height, &ancestry)
            })
            .map_err(|error| Refusal::invalid(error.code(), error.to_string()))?;
        let stored = StoredBlock::new(&block, context.height);
        let proposer = stored.map_or(Ok(()), |it| engine.check_proposer(&it));
        proposer.map_err(|error| Refusal::invalid(error.code(), error.to_string()))?;
        let rules = |error: synod_ledger::BlockError| Refusal::from(&error);
        check_header(block.header(), &context, &self.rules).map_err(|it| rules(it.into()))?;
        let checked = CheckedBlock::validate(block).map_err(rules)?;
        let block = self.check_block_on(checked, tip)?;
        self.check_stake_history(block.block(), block.height())?;
        self.check_coins(&block, cache)
    }
}
