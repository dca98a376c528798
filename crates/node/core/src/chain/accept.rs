//! Accepting blocks: into the tree, and onto the active chain where that is the best branch.

use std::sync::Arc;

use synod_engine::{Input, Millis};
use synod_ledger::{CheckedBlock, SignatureCache};
use synod_primitives::{Block, BlockHash};
use synod_storage::{BlockStatus, Durability, StorageError};

use super::pending_verdict::{Outcome, PendingVerdict};
use super::{Chain, EntryId, Origin, TipChange};
use crate::prepared::{Candidate, PreparedBlock};
use crate::verdict::{Accepted, Blame, NodeError, Placement, Refusal};

/// What came of submitted blocks.
#[derive(Clone, Debug)]
pub struct Submission {
    /// A validation result for each block, in order.
    pub verdicts: Vec<Result<Accepted, Refusal>>,
    /// How the active chain changed.
    pub change: TipChange,
}

impl Chain {
    /// Accepts blocks in order, moves to the best branch after each and makes all durable at once.
    ///
    /// Each block is taken only after its predecessors are connected, so the caller can prepare the
    /// next ones meanwhile.
    ///
    /// # Errors
    /// Storage failed; the chain must then be opened again. An invalid block is reported in its own
    /// result.
    pub fn submit_blocks(
        &mut self,
        blocks: &mut dyn Iterator<Item = PreparedBlock>,
        now: u64,
        durability: Durability,
        cache: &dyn SignatureCache,
    ) -> Result<Submission, StorageError> {
        let mut pending = Vec::new();
        for block in blocks {
            pending.push(self.accept(block, Origin::Unrequested, now, cache)?);
        }
        self.activate_best(cache)?;
        let change = self.commit(durability)?;
        let verdicts = pending.into_iter().map(|it| self.verdict_of(it));
        Ok(Submission {
            verdicts: verdicts.collect(),
            change,
        })
    }

    /// Accepts one block of several; afterwards scripts of blocks at the tip may still run.
    ///
    /// # Errors
    /// Storage failed; then no scripts run any more.
    pub(crate) fn accept(
        &mut self,
        block: PreparedBlock,
        origin: Origin,
        now: u64,
        cache: &dyn SignatureCache,
    ) -> Result<PendingVerdict, StorageError> {
        self.consensus.set_clock(Millis::from_seconds(now));
        match self.try_accept(block, origin, now, cache) {
            Ok(outcome) => Ok(PendingVerdict(outcome)),
            Err(error) => {
                // No reader may see a tip whose scripts are not verified.
                self.finish_scripts()?;
                Err(error)
            }
        }
    }

    /// Accepts a block that was made here, on the tip, without making it durable.
    pub(crate) fn accept_own(
        &mut self,
        block: Arc<Block>,
        now: u64,
        cache: &dyn SignatureCache,
    ) -> Result<Result<Accepted, Refusal>, StorageError> {
        let pending = self.accept(PreparedBlock::made(block), Origin::Requested, now, cache)?;
        self.activate_best(cache)?;
        Ok(self.verdict_of(pending))
    }

    fn try_accept(
        &mut self,
        block: PreparedBlock,
        origin: Origin,
        now: u64,
        cache: &dyn SignatureCache,
    ) -> Result<Result<Outcome, Refusal>, StorageError> {
        let candidate = match block.into_candidate() {
            Ok(candidate) => candidate,
            Err(error) => {
                let refusal = Refusal::new("block-malformed", error.to_string(), Blame::Malformed);
                return Ok(Err(refusal));
            }
        };
        let block = Arc::clone(&candidate.block);
        let was_known = self.tree.find(block.hash()).is_some();
        if self.duplicate(block.hash()).is_some() {
            // Whether it is valid has to be known first.
            self.activate_best(cache)?;
            if let Some(known) = self.duplicate(block.hash()) {
                return Ok(Ok(Outcome::Decided(known)));
            }
        }
        if let Some(result) = self.check_below_root(&block)? {
            return Ok(result.map(Outcome::Decided));
        }
        match self.load_parent(block.header().previous_block_hash, origin) {
            Ok(()) => {}
            Err(NodeError::Refused(refusal)) => return Ok(Err(refusal)),
            Err(NodeError::Storage(error)) => return Err(error),
        }
        let id = match self.store_block(candidate, now) {
            Ok(Some(id)) => id,
            Ok(None) => return Ok(Ok(Outcome::Decided(self.hold_orphan(&block)))),
            Err(refusal) => return Ok(Err(refusal)),
        };
        self.accept_orphans_of(block.hash(), now);
        let parent = self.tree.entry(id).parent;
        let is_on_unverified = parent.is_some_and(|parent| self.unverified.contains(parent));
        self.connect_best(cache)?;
        Ok(Ok(if is_on_unverified {
            Outcome::StoredOnUnverified { id, was_known }
        } else {
            Outcome::Stored(id)
        }))
    }

    /// Returns the result for a known block whose parent is not in the tree, and for a fork below
    /// evicted final blocks; `None` for any other.
    fn check_below_root(
        &self,
        block: &Block,
    ) -> Result<Option<Result<Accepted, Refusal>>, StorageError> {
        let (hash, parent) = (block.hash(), block.header().previous_block_hash);
        if self.tree.find(parent).is_some() {
            return Ok(None);
        }
        Ok(match self.header(hash)? {
            Some(record) if record.status.has_block() => Some(Ok(Accepted {
                hash,
                placement: Placement::Duplicate,
                height: Some(record.height),
            })),
            _ if self.can_fork_below_root() => None,
            _ => self.header(parent)?.map(|_| Err(self.fork_below_final())),
        })
    }

    fn duplicate(&self, hash: BlockHash) -> Option<Accepted> {
        let id = self.tree.find(hash)?;
        let record = &self.tree.entry(id).record;
        let height = Some(record.height);
        let placement = Placement::Duplicate;
        record.status.has_block().then_some(Accepted {
            hash,
            placement,
            height,
        })
    }

    fn hold_orphan(&mut self, block: &Arc<Block>) -> Accepted {
        self.caches.orphans.insert(Arc::clone(block));
        Accepted {
            hash: block.hash(),
            placement: Placement::Orphan,
            height: None,
        }
    }

    /// Stores the blocks that waited for `parent`, and those that waited for them.
    fn accept_orphans_of(&mut self, parent: BlockHash, now: u64) {
        let mut parents = vec![parent];
        while let Some(parent) = parents.pop() {
            for child in self.caches.orphans.take_children(parent) {
                let hash = child.hash();
                if let Ok(Some(_)) = self.store_block(Candidate::unchecked(child), now) {
                    parents.push(hash);
                }
            }
        }
    }

    /// Accepts a block without moving the tip: checks all that needs no coins and puts it
    /// into the tree.
    ///
    /// Returns `None` for an orphan.
    ///
    /// # Errors
    /// The rule that the block breaks, or a failure of storage.
    fn store_block(&mut self, candidate: Candidate, now: u64) -> Result<Option<EntryId>, Refusal> {
        let Candidate { block, checked } = candidate;
        let hash = block.hash();
        if let Some(refusal) = self.known_refusal(hash) {
            return Err(refusal);
        }
        let proof = self.engine().proof_of(&block);
        self.engine()
            .check_header_alone(block.header(), &proof)
            .map_err(|error| self.refuse_header(hash, &error))?;
        let checked = checked.unwrap_or_else(|| CheckedBlock::validate(Arc::clone(&block)));
        let checked = checked.map_err(|error| self.refuse_block(hash, &error))?;
        let Some(parent) = self.tree.find(block.header().previous_block_hash) else {
            return Ok(None);
        };
        self.check_fork(parent)?;
        self.check_trust(parent)?;
        let id = match self.tree.find(hash) {
            Some(id) => id,
            None => self.check_and_insert_header(parent, block.header(), &proof, now)?,
        };
        if !self.tree.entry(parent).record.status.has_block() {
            // Its header is known, its parent's block is not: it waits like an orphan.
            return Ok(None);
        }
        let contextual = self
            .check_block_on(checked, parent)
            .inspect_err(|refusal| {
                self.remember_failure(id, refusal);
            })?;
        let count = u32::try_from(block.transactions().len()).expect("a block fits memory");
        self.tree.set_stored(id, count);
        self.storage.add_block(id, &block, proof);
        self.caches
            .recent
            .insert(contextual, self.storage.pending_blocks());
        self.notify_stored(id, &block);
        Ok(Some(id))
    }

    /// Returns why a block was rejected earlier, if it was.
    pub(super) fn known_refusal(&self, hash: BlockHash) -> Option<Refusal> {
        if let Some(refusal) = self.caches.refused.find(hash) {
            return Some(refusal.known());
        }
        let id = self.tree.find(hash)?;
        match &self.tree.entry(id).record.status {
            BlockStatus::Failed { code, at } if *at == hash => {
                Some(Refusal::invalid(code.clone(), "the block was found invalid before").known())
            }
            BlockStatus::Failed { at, .. } => {
                let detail = "an ancestor of the block was found invalid before";
                Some(Refusal::invalid("bad-prevblk", detail).at(*at).known())
            }
            _ => None,
        }
    }

    /// Marks a block and everything above it as failed.
    pub(super) fn remember_failure(&mut self, id: EntryId, refusal: &Refusal) {
        if refusal.blame != Blame::Invalid {
            return;
        }
        let at = self.tree.entry(id).record.hash;
        self.caches.refused.insert(at, refusal.clone());
        for descendant in self.tree.subtree(id) {
            let status = BlockStatus::Failed {
                code: refusal.code.clone(),
                at,
            };
            self.tree.set_status(descendant, status);
            self.storage.mark_changed(descendant);
        }
        self.notify_engine(Input::Rejected(at));
    }
}
