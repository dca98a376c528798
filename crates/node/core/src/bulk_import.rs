//! Accepting many blocks one after the other, as in an initial download.

use std::collections::VecDeque;

use synod_storage::{Durability, StorageError};

use crate::chain::{Chain, ChainView, Origin, PendingVerdict};
use crate::event::Event;
use crate::node::{Node, read};
use crate::prepared::PreparedBlock;
use crate::verdict::{Accepted, Refusal};

/// Bytes of blocks and undo data that are written together.
const COMMIT_BYTES: usize = 4 << 20;
/// A commit has up to this fraction of the chain's blocks, within the bounds below. Hashes are random, so each commit
/// rewrites most of their index; commits that grow with it keep the bytes written in proportion to the blocks.
const COMMIT_DIVISOR: u32 = 16;
const MIN_COMMIT_BLOCKS: u32 = 256;
const MAX_COMMIT_BLOCKS: u32 = 8192;

/// The validation results of blocks, in the order of the blocks.
pub type Verdicts = Vec<Result<Accepted, Refusal>>;

/// Accepts blocks one after the other, without waiting between them: while the scripts of some
/// still run, the next ones are connected, and those before are written.
///
/// It holds the node, since between two calls the tip may include blocks whose scripts are still
/// being verified; what it exposes ([`BulkImport::sync`], [`BulkImport::take_events`]) is verified
/// and written. What is written is durable with the next synced commit. Dropping it waits for the
/// scripts and writes nothing more.
pub struct BulkImport<'n> {
    node: &'n mut Node,
    /// Blocks without a result, oldest first, each with the number of blocks that had been
    /// connected before their scripts were verified when it arrived.
    pending: VecDeque<(u64, PendingVerdict)>,
    has_unsynced_commit: bool,
}

impl Node {
    /// Starts a bulk import.
    pub fn bulk_import(&mut self) -> BulkImport<'_> {
        BulkImport {
            node: self,
            pending: VecDeque::new(),
            has_unsynced_commit: false,
        }
    }
}

impl BulkImport<'_> {
    /// Borrows the chain, for its tree.
    #[must_use]
    pub fn chain(&self) -> &Chain {
        self.node.chain()
    }

    /// Returns how many blocks are connected whose scripts are not verified.
    #[must_use]
    pub fn unverified_count(&self) -> usize {
        self.node.chain.unverified().len()
    }

    /// Returns how many small blocks are written together at the current height.
    #[must_use]
    pub fn commit_blocks(&self) -> u32 {
        let height = self.chain().tree().tip_height().0;
        (height / COMMIT_DIVISOR).clamp(MIN_COMMIT_BLOCKS, MAX_COMMIT_BLOCKS)
    }

    /// Returns whether blocks were written since the last sync.
    #[must_use]
    pub fn has_unsynced_commit(&self) -> bool {
        self.has_unsynced_commit
    }

    /// Accepts a block; returns the results that are ready.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn push(&mut self, block: PreparedBlock, now: u64) -> Result<Verdicts, StorageError> {
        let verdict = {
            let mempool = read(&self.node.mempool);
            self.node
                .chain
                .accept(block, Origin::Requested, now, &*mempool)?
        };
        let (storage, unverified) = (self.node.chain.storage(), self.node.chain.unverified());
        self.pending.push_back((unverified.added(), verdict));
        let pending_blocks = storage.pending_blocks().max(self.pending.len());
        if storage.pending_bytes() > COMMIT_BYTES + unverified.bytes()
            || pending_blocks > self.commit_blocks() as usize
        {
            self.commit(now)?;
        }
        Ok(self.take_verdicts())
    }

    /// Waits for the scripts of the lowest unverified block; returns the results available so far,
    /// or `None` if all blocks were already verified.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn finish_next(&mut self) -> Result<Option<Verdicts>, StorageError> {
        let chain = &mut self.node.chain;
        if chain.unverified().is_empty() && self.pending.is_empty() {
            return Ok(None);
        }
        if !chain.finish_lowest_scripts()? {
            // Another branch may be the best now.
            chain.connect_best(&*read(&self.node.mempool))?;
        }
        Ok(Some(self.take_verdicts()))
    }

    /// Makes durable what is verified, without waiting for the rest; returns what readers may see
    /// of it.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn sync(&mut self, now: u64) -> Result<ChainView, StorageError> {
        self.commit(now)?;
        self.sync_committed()
    }

    /// Like [`BulkImport::sync`], but only for the blocks that are written already.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn sync_committed(&mut self) -> Result<ChainView, StorageError> {
        self.has_unsynced_commit = false;
        // Work that storage does with each synced block at the tip, such as an index, waits.
        self.node.chain.storage_mut().sync()?;
        Ok(self.node.chain.stored_view())
    }

    /// Takes what happened since the last time, oldest first.
    pub fn take_events(&mut self) -> Vec<Event> {
        self.node.take_events()
    }

    /// Waits for all results, writes the rest and returns the results that were not returned yet.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn finish(mut self, now: u64) -> Result<Verdicts, StorageError> {
        // Verified blocks are written while the remaining scripts run, so that the final wait is
        // for the last block only.
        while !self.node.chain.unverified().is_empty() && self.node.chain.finish_lowest_scripts()? {
            self.commit(now)?;
        }
        {
            let mempool = read(&self.node.mempool);
            self.node.chain.activate_best(&*mempool)?;
        }
        self.commit(now)?;
        Ok(self.take_verdicts())
    }

    fn commit(&mut self, now: u64) -> Result<(), StorageError> {
        for id in self
            .pending
            .iter()
            .filter_map(|(_, verdict)| verdict.stored())
        {
            self.node.chain.keep_entry(id);
        }
        let change = self.node.chain.commit(Durability::Deferred)?;
        self.has_unsynced_commit = true;
        self.node.follow_chain(&change, now)
    }

    /// Correctness: a block's result is known once all blocks that were unverified when it arrived
    /// have theirs, and neither it nor an ancestor is waiting for scripts since then: its branch
    /// may have replaced one that failed.
    fn take_verdicts(&mut self) -> Verdicts {
        let chain = &self.node.chain;
        let finished = chain.unverified().finished();
        let has_verdict = |(added, verdict): &(u64, PendingVerdict)| {
            let waits = verdict
                .stored()
                .is_some_and(|id| chain.waits_for_scripts(id));
            *added <= finished && !waits
        };
        let count = self.pending.iter().take_while(|it| has_verdict(it)).count();
        let pending = self.pending.drain(..count);
        pending.map(|(_, it)| chain.verdict_of(it)).collect()
    }
}

impl Drop for BulkImport<'_> {
    fn drop(&mut self) {
        // The next use of the node reports a failure again.
        let _ = self.node.chain.finish_scripts();
    }
}
