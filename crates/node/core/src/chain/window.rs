//! The window of final blocks in the tree: loading it, and evicting what falls out of it (ADR 22).
//!
//! Correctness: a commit evicts by the block that was final and active at the *previous* commit. So
//! storage has written every evicted header, and every block that was accepted in between descends
//! from the new root, which keeps the ids in pending results valid.

use synod_chainspec::genesis_block;
use synod_engine::Engine;
use synod_primitives::{BlockHash, Height};
use synod_storage::{Storage, StorageError};

use super::unknown_rules::VersionSignals;
use super::{BlockTree, Chain};

/// The default of [`ChainSettings::final_window`](super::ChainSettings::final_window).
pub const DEFAULT_FINAL_WINDOW: u32 = 1024;
/// Its minimum, which covers the headers of a median time.
pub const MIN_FINAL_WINDOW: u32 = 16;

/// Which final blocks stay in memory.
pub(super) struct FinalWindow {
    pub(super) blocks: u32,
    /// The root's height after the next commit.
    next_root: Height,
}

impl FinalWindow {
    pub(super) fn new(blocks: u32) -> Self {
        Self {
            blocks: blocks.max(MIN_FINAL_WINDOW),
            next_root: Height::GENESIS,
        }
    }

    /// Returns the lowest height of a window that ends at `height`.
    pub(super) fn start(&self, height: Height) -> Height {
        Height(height.0.saturating_sub(self.blocks))
    }
}

impl Chain {
    /// Returns the height up to which the active chain is final.
    pub(super) fn active_final_height(&self) -> Result<Height, StorageError> {
        self.finality().map_or(Ok(Height::GENESIS), |(block, _)| {
            self.fork_height(block.hash)
        })
    }

    /// Evicts old headers; call it after a successful commit.
    pub(super) fn advance_window(&mut self) -> Result<(), StorageError> {
        self.tree.evict_below(self.window.next_root);
        self.window.next_root = self.window.start(self.active_final_height()?);
        Ok(())
    }

    /// Reloads the tree if it lacks the window below `height`. All changes must be committed, since
    /// entries get new ids.
    pub(super) fn extend_window(&mut self, height: Height) -> Result<(), StorageError> {
        let root = self.window.start(height);
        if root < self.tree.root_height() {
            let tip = self.tree.entry(self.tree.tip()).record.hash;
            self.tree = load_tree(self.storage.inner(), root, tip, self.consensus.engine())?;
            self.storage.set_tip(self.tree.tip());
            self.signals = VersionSignals::default();
        }
        Ok(())
    }
}

/// Loads the active block at `root_height` with its descendants.
pub(super) fn load_tree(
    storage: &mut dyn Storage,
    root_height: Height,
    tip: BlockHash,
    engine: &dyn Engine,
) -> Result<BlockTree, StorageError> {
    let damaged = |hash, why| StorageError::Corrupt(format!("header {hash} {why}"));
    let root = match root_height.0 {
        0 => genesis_block().hash(),
        height => storage.load_active(height..height + 1)?[0].hash,
    };
    let mut records = storage.load_subtree(root)?.into_iter();
    let first = records.next().filter(|record| record.hash == root);
    let mut tree = BlockTree::with_root(first.ok_or_else(|| damaged(root, "is missing"))?, engine);
    for record in records {
        if record.header.block_hash() != record.hash {
            return Err(damaged(record.hash, "has another hash"));
        }
        if tree.find(record.header.previous_block_hash).is_some() {
            tree.insert(record, engine);
        } else if root_height == Height::GENESIS {
            return Err(damaged(record.hash, "has no parent"));
        }
    }
    let end = tree
        .find(tip)
        .ok_or_else(|| damaged(tip, "does not follow the chain below it"))?;
    tree.set_active_end(end);
    Ok(tree)
}
