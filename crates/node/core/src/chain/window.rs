//! The window of blocks in the tree: loading it, and evicting what falls out of it (ADR 22).
//!
//! Correctness: a commit evicts by the block that was active, and under finality final, at the
//! *previous* commit. So storage has written every evicted header, and every block that was accepted
//! in between descends from the new root, which keeps the ids in pending results valid.

mod forks;

use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::Engine;
use synod_primitives::{BlockHash, Height};
use synod_storage::{Storage, StorageError};

pub(crate) use self::forks::Origin;
use super::{BlockTree, Chain, EntryId, TipChange};

/// The default of [`ChainSettings::final_window`](super::ChainSettings::final_window).
pub const DEFAULT_FINAL_WINDOW: u32 = 1024;
/// Its minimum, which covers the headers of a median time.
pub const MIN_FINAL_WINDOW: u32 = 16;
/// How many times longer the window is without finality, so that ordinary forks are inside it.
const WORK_WINDOW_FACTOR: u32 = 16;

/// Which blocks stay in memory.
pub(super) struct Window {
    /// The setting `final_window`.
    pub(super) interval: u32,
    blocks: u32,
    /// The ancestors that the validation of a header reads: for a median time, or a retarget period.
    lookback: u32,
    /// The first block after the bootstrap, from which ASERT measures.
    anchor: Height,
    /// The root's greatest height after the next commit.
    next_root: Height,
    /// Blocks connected since the last eviction or extension; counted only without finality.
    connected: usize,
}

impl Window {
    pub(super) fn new(final_window: u32, spec: &ChainSpec, engine: &dyn Engine) -> Self {
        let interval = final_window.max(MIN_FINAL_WINDOW);
        let retarget = spec.consensus.engine.settings().retarget();
        let lookback = retarget
            .map_or(0, |(blocks, _)| blocks)
            .max(MIN_FINAL_WINDOW);
        Self {
            interval,
            blocks: if engine.has_finality() {
                interval
            } else {
                interval
                    .saturating_mul(WORK_WINDOW_FACTOR)
                    .saturating_add(lookback)
            },
            lookback,
            anchor: spec.bootstrap_height().next(),
            next_root: Height::GENESIS,
            connected: 0,
        }
    }

    /// Returns the lowest height of a window that ends at `height`.
    pub(super) fn start(&self, height: Height) -> Height {
        Height(height.0.saturating_sub(self.blocks))
    }

    /// Returns the lowest height that the validation of a child of the block at `height` reads.
    fn lookback_start(&self, height: Height) -> Height {
        Height(height.0.saturating_sub(self.lookback))
    }
}

impl Chain {
    /// Returns the height up to which the active chain is final, or without finality the stored tip's.
    pub(super) fn window_end(&self) -> Result<Height, StorageError> {
        if !self.engine().has_finality() {
            return Ok(self.tree.entry(self.storage.tip()).record.height);
        }
        self.finality().map_or(Ok(Height::GENESIS), |(block, _)| {
            self.fork_height(block.hash)
        })
    }

    /// Evicts old headers; call it after a successful commit.
    pub(super) fn advance_window(&mut self, change: &TipChange) -> Result<(), StorageError> {
        if self.engine().has_finality() {
            self.tree.evict_below(self.window.next_root);
        } else {
            self.evict_buried(change)?;
        }
        self.window.next_root = self.window.start(self.window_end()?);
        Ok(())
    }

    /// Keeps a recently accepted block in the tree through the next commit.
    pub(crate) fn keep_entry(&mut self, id: EntryId) {
        self.window.next_root = self.window.next_root.min(self.tree.entry(id).record.height);
    }

    /// Loads the window below `height`, as far as the tree lacks it.
    pub(super) fn extend_window(&mut self, height: Height) -> Result<(), StorageError> {
        let start = self.window.start(height);
        if start < self.tree.root_height() {
            let root = self.active_headers(start, 1)?[0].hash;
            let records = self.storage.inner().load_subtree(root)?;
            self.tree.extend_down(records, self.consensus.engine())?;
            // Security: the headers stay for a while, so repeating a request does not repeat the read.
            self.window.connected = 0;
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
