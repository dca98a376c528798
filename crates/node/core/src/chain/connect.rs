//! Connecting a block at the tip, and disconnecting the tip.

use std::sync::Arc;

use bytes::Bytes;
use synod_engine::Input;
use synod_ledger::{
    BlockUndo, Coin, ContextualBlock, PendingScripts, Scripts, SignatureCache, Workers,
};
use synod_primitives::{Block, BlockHash, OutPoint};
use synod_storage::{BlockStatus, StorageError};

use super::tip_coins::ConnectContext;
use super::{Chain, EntryId};
use crate::verdict::NodeError;

impl Chain {
    /// Connects a child of the tip and makes it the tip; where that is possible, before its scripts
    /// are verified.
    pub(super) fn connect(
        &mut self,
        id: EntryId,
        cache: &dyn SignatureCache,
    ) -> Result<(), NodeError> {
        let hash = self.tree.entry(id).record.hash;
        let block = self.contextual_block(id)?;
        let stored = self.check_proposer(id, block.block())?;
        self.check_stake_history(block.block(), block.height())?;
        let was_valid = self.tree.entry(id).record.status == BlockStatus::Valid;
        let (undo, scripts) = if was_valid {
            (self.connect_coins(&block, None)?, None)
        } else if self.can_defer_scripts() {
            let (undo, scripts) = self.connect_coins_before_scripts(&block, cache)?;
            (undo, Some(scripts))
        } else {
            (self.connect_coins(&block, Some(cache))?, None)
        };
        let stake = self.stake_change(block.block(), &undo, block.height());
        let undo = Bytes::from(undo.encode(hash));
        self.tree.extend_active(id);
        self.notify_connected(stored, stake);
        if was_valid {
            return Ok(());
        }
        match scripts {
            Some(scripts) => {
                let bytes = block.block().size() + undo.len();
                self.unverified.push(id, hash, bytes, scripts);
            }
            None => self.tree.set_status(id, BlockStatus::Valid),
        }
        self.storage.add_undo(id, hash, undo);
        Ok(())
    }

    /// Connects a block to the coins at the tip, which is its parent; returns its undo data.
    ///
    /// Without a cache scripts are skipped: the block was valid before.
    pub(super) fn connect_coins(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        cache: Option<&dyn SignatureCache>,
    ) -> Result<BlockUndo, NodeError> {
        let workers = if self.threads.count > 1 {
            Workers::Pool(&self.threads.pool)
        } else {
            Workers::CallingThread
        };
        let scripts = cache.map_or(Scripts::Skip, |cache| Scripts::Verify { workers, cache });
        let context = ConnectContext {
            tree: &self.tree,
            rules: &self.rules,
        };
        self.coins
            .connect(block, context, &scripts, &mut self.storage)
    }

    /// Checks that a block could be connected to the coins at the tip, and leaves them as they are.
    pub(super) fn check_coins(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        cache: &dyn SignatureCache,
    ) -> Result<(), NodeError> {
        let workers = if self.threads.count > 1 {
            Workers::Pool(&self.threads.pool)
        } else {
            Workers::CallingThread
        };
        let scripts = Scripts::Verify { workers, cache };
        let context = ConnectContext {
            tree: &self.tree,
            rules: &self.rules,
        };
        self.coins
            .check(block, context, &scripts, &mut self.storage)
    }

    fn connect_coins_before_scripts(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        cache: &dyn SignatureCache,
    ) -> Result<(BlockUndo, PendingScripts), NodeError> {
        let context = ConnectContext {
            tree: &self.tree,
            rules: &self.rules,
        };
        let workers = (&*self.threads.pool, cache);
        self.coins
            .connect_before_scripts(block, context, workers, &mut self.storage)
    }

    /// Takes the tip off the active chain.
    pub(super) fn disconnect_tip(&mut self) -> Result<(), StorageError> {
        let record = &self.tree.entry(self.tree.tip()).record;
        let (hash, height): (BlockHash, _) = (record.hash, record.height);
        let block = self.block(hash)?;
        self.coins.disconnect(&block, height, &mut self.storage)?;
        self.tree.shrink_active();
        self.notify_engine(Input::Disconnected(hash));
        Ok(())
    }

    /// Reads coins of the tip that are not in memory; [`Chain::cached_coins`] has them then.
    pub(crate) fn fetch_coins(&mut self, outpoints: Vec<OutPoint>) -> Result<(), StorageError> {
        self.coins.fetch(outpoints, &mut self.storage)
    }

    /// Returns a coin of the tip that was fetched.
    pub(crate) fn find_coin(&self, outpoint: &OutPoint) -> Option<Coin> {
        self.coins.find(outpoint)
    }

    /// Writes the coins if they take more memory than they may.
    pub(crate) fn limit_coins(&mut self) -> Result<(), StorageError> {
        if self.coins.is_over_limit() {
            self.flush()?;
        }
        Ok(())
    }

    /// Reserves memory for about this many more coins.
    pub fn reserve_coins(&mut self, count: usize) {
        self.coins.reserve(count);
    }
}
