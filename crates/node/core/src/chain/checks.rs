//! Contextual checks of headers and blocks by the engine and the ledger, in Core's order.

use std::sync::Arc;

use synod_engine::HeaderError as EngineError;
use synod_ledger::{
    BlockContext, BlockError, CheckedBlock, ContextualBlock, HeaderContext, Misbehavior,
    check_header,
};
use synod_primitives::{Block, BlockHash, Header};
use synod_storage::BlockStatus;

use super::{Chain, EntryId};
use crate::verdict::{Blame, Refusal};

impl From<&BlockError> for Refusal {
    fn from(error: &BlockError) -> Self {
        let blame = match error.misbehavior() {
            Misbehavior::Innocent => Blame::Nobody,
            Misbehavior::Mutation => Blame::Mutated,
            Misbehavior::Invalid => Blame::Invalid,
        };
        let script_error = error.script_error().map(|it| it.name().to_owned());
        Self {
            script_error,
            ..Self::new(error.code(), error.to_string(), blame)
        }
    }
}

impl Chain {
    /// Converts a context-free failure to a refusal, and caches it if the block is permanently invalid.
    pub(super) fn refuse_block(&mut self, hash: BlockHash, error: &BlockError) -> Refusal {
        let refusal = Refusal::from(error);
        self.remember_refusal(hash, &refusal);
        refusal
    }

    /// Runs the contextual block checks that need no coins.
    pub(super) fn check_block_on(
        &self,
        block: CheckedBlock<Arc<Block>>,
        parent: EntryId,
    ) -> Result<ContextualBlock<Arc<Block>>, Refusal> {
        let context = self.block_context(parent);
        block
            .in_context(context, &self.rules)
            .map_err(|error| Refusal::from(&error))
    }

    pub(super) fn block_context(&self, parent: EntryId) -> BlockContext {
        BlockContext {
            height: self.tree.entry(parent).record.height.next(),
            parent_median_time: self.tree.median_time_past(parent),
        }
    }

    /// Checks a header that is not in the tree yet and inserts it.
    pub(super) fn check_and_insert_header(
        &mut self,
        parent: EntryId,
        header: &Header,
        proof: &[u8],
        now: u64,
    ) -> Result<EntryId, Refusal> {
        let below = &self.tree.entry(parent).record;
        if let BlockStatus::Failed { at, .. } = &below.status {
            return Err(bad_parent(*at));
        }
        let context = HeaderContext {
            height: below.height.next(),
            parent_time: below.header.time,
            parent_median_time: self.tree.median_time_past(parent),
            now,
        };
        let hash = header.block_hash();
        self.check_checkpoint(context.height, hash)
            .inspect_err(|refusal| self.remember_refusal(hash, refusal))?;
        self.engine()
            .check_header(header, proof, context.height, &self.tree.ancestry(parent))
            .map_err(|error| self.refuse_header(hash, &error))?;
        check_header(header, &context, &self.rules).map_err(|error| {
            let refusal = Refusal::from(&BlockError::from(error));
            self.remember_refusal(hash, &refusal);
            refusal
        })?;
        let record = self.tree.record_on(parent, *header, self.engine());
        Ok(self.tree.insert(record, self.consensus.engine()))
    }

    /// Security: a proof is sent alongside the header and its hash does not cover it, so a wrong
    /// proof does not invalidate the honest header and is not cached.
    pub(super) fn refuse_header(&mut self, hash: BlockHash, error: &EngineError) -> Refusal {
        let blame = match error {
            // The peer may not have finalized that height yet.
            EngineError::PriorToFinalized => Blame::Nobody,
            _ => Blame::Invalid,
        };
        let refusal = Refusal::new(error.code(), error.to_string(), blame);
        if !matches!(error, EngineError::UnexpectedProof | EngineError::Seal(_)) {
            self.remember_refusal(hash, &refusal);
        }
        refusal
    }

    fn remember_refusal(&mut self, hash: BlockHash, refusal: &Refusal) {
        if refusal.blame == Blame::Invalid {
            self.caches.refused.insert(hash, refusal.clone());
        }
    }
}

/// Refuses a block above an invalid one.
pub(super) fn bad_parent(at: BlockHash) -> Refusal {
    Refusal::invalid("bad-prevblk", "the parent was found invalid before").at(at)
}
