//! The window under an engine without finality, where a branch may fork below it and still win.

use std::collections::BTreeSet;

use synod_primitives::{BlockHash, Height};
use synod_storage::{HeaderRecord, StorageError};

use crate::chain::{Chain, EntryId, TipChange};
use crate::verdict::{Blame, NodeError, Refusal};

/// How many windows below the tip an unrequested block of a branch with little work may fork.
///
/// Security: early blocks are cheap to make, and one of them would otherwise load all headers.
const MAX_UNREQUESTED_WINDOWS: u32 = 6;

/// Why a block or header has arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The operator supplied it, or the headers of its branch have shown enough work.
    Requested,
    /// Anyone may have sent it.
    Unrequested,
}

impl Chain {
    /// Once per interval, evicts the headers below both the window and all live branches.
    pub(super) fn evict_buried(&mut self, change: &TipChange) -> Result<(), StorageError> {
        self.window.connected += change.connected.len();
        if self.window.connected < self.window.interval as usize {
            return Ok(());
        }
        self.window.connected = 0;
        let start = self
            .window
            .next_root
            .min(self.window.start(change.fork_height));
        let root = self
            .lowest_live_fork(start)
            .map_or(start, |fork| self.window.lookback_start(fork));
        self.load_anchor()?;
        self.tree.evict_below(root);
        Ok(())
    }

    /// Returns the lowest fork below `start` whose branch has more work than the active block there, or is newer.
    fn lowest_live_fork(&self, start: Height) -> Option<Height> {
        let tree = &self.tree;
        let first = &tree.entry(tree.active_at(start)?).record;
        let is_live = |id: EntryId| {
            let record = &tree.entry(id).record;
            record.chainwork > first.chainwork || record.arrival > first.arrival
        };
        (tree.root_height().0..start.0).map(Height).find(|height| {
            tree.active_at(*height)
                .into_iter()
                .flat_map(|fork| &tree.entry(fork).children)
                .filter(|child| !tree.is_active(**child))
                .flat_map(|child| tree.subtree(*child))
                .any(is_live)
        })
    }

    /// Gives the tree the header that retargeting reads at any height.
    pub(in crate::chain) fn load_anchor(&mut self) -> Result<(), StorageError> {
        if !self.engine().has_finality() {
            self.tree.anchor = self.active_headers(self.window.anchor, 1)?.pop();
        }
        Ok(())
    }

    /// Returns whether headers have been evicted that a reorganization may need.
    pub(in crate::chain) fn can_fork_below_root(&self) -> bool {
        !self.engine().has_finality() && self.tree.root_height() > Height::GENESIS
    }

    fn has_lookback(&self, id: EntryId) -> bool {
        self.window
            .lookback_start(self.tree.entry(id).record.height)
            >= self.tree.root_height()
    }

    /// Loads the ancestors that are needed to validate the descendants of an entry.
    pub(in crate::chain) fn load_lookback(&mut self, id: EntryId) -> Result<(), StorageError> {
        if self.can_fork_below_root() && !self.has_lookback(id) {
            self.extend_window(self.tree.entry(id).record.height)?;
        }
        Ok(())
    }

    /// Loads what is needed to validate a child of a block, if that block is known.
    pub(in crate::chain) fn load_parent(
        &mut self,
        hash: BlockHash,
        origin: Origin,
    ) -> Result<(), NodeError> {
        if !self.can_fork_below_root()
            || self.tree.find(hash).is_some_and(|id| self.has_lookback(id))
        {
            return Ok(());
        }
        let Some(parent) = self.header(hash)? else {
            return Ok(());
        };
        let fork = self.fork_height(hash)?;
        if fork.next() < self.pruned_below() {
            return Err(self.fork_below_pruned().into());
        }
        let depth = self.tree.tip_height().0 - fork.0;
        if origin == Origin::Unrequested
            && depth > self.window.blocks.saturating_mul(MAX_UNREQUESTED_WINDOWS)
            && !self.is_worth_storing(&self.branch_end_of(&parent))
        {
            let detail = format!(
                "the branch forks {depth} blocks below the tip and has too little work; \
                 add a peer that has all of it, or use `synod-node import`"
            );
            return Err(Refusal::new("too-little-chainwork", detail, Blame::Nobody).into());
        }
        Ok(self.extend_window(fork)?)
    }

    /// Loads a stored block with its branch and its descendants, as far as pruning lets them become active.
    pub(in crate::chain) fn load_branch(&mut self, hash: BlockHash) -> Result<(), StorageError> {
        if self.can_fork_below_root() {
            self.extend_window(self.fork_height(hash)?.max(self.pruned_below()))?;
        }
        Ok(())
    }

    /// Loads the stored branches with at least the work of an entry: at a start, and before the tip moves back to it.
    pub(in crate::chain) fn load_rivals(&mut self, id: EntryId) -> Result<(), StorageError> {
        if !self.can_fork_below_root() {
            return Ok(());
        }
        let rivals = self
            .storage
            .inner()
            .load_stale(self.tree.entry(id).record.chainwork)?;
        let hashes: BTreeSet<BlockHash> = rivals.iter().map(|record| record.hash).collect();
        let is_lowest =
            |record: &&HeaderRecord| !hashes.contains(&record.header.previous_block_hash);
        for record in rivals.iter().filter(is_lowest) {
            self.load_branch(record.hash)?;
        }
        Ok(())
    }
}
