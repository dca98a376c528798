//! The coins at the tip: fetched for a whole block at once, then changed by connecting and
//! disconnecting it.

use std::sync::Arc;

use synod_ledger::{
    BlockUndo, Coin, CoinsCache, ConnectError, ContextualBlock, HashKey, Lookup, PendingScripts,
    Rules, Scripts, SignatureCache, check_connects, connect_block, connect_block_before_scripts,
    disconnect_block,
};
use synod_primitives::{Block, BlockHash, Height, OutPoint};
use synod_storage::{CoinsFlush, StorageError};

use super::buffered_storage::BufferedStorage;
use super::history::ActiveChain;
use super::tree::BlockTree;
use crate::verdict::{NodeError, Refusal};

/// No coin that is expected takes more of the memory for coins than this; the rest is left for
/// their scripts and for the table to grow.
const MAX_BYTES_PER_EXPECTED_COIN: usize = 512;

/// The bytes of coins that [`TipCoins::shrink`] keeps at most.
const SHRUNK_BYTES: usize = 32 << 20;

/// The coins at the tip, as far as they are in memory.
pub(super) struct TipCoins {
    cache: CoinsCache,
    /// Bytes past which changes are flushed and clean coins dropped.
    max_bytes: usize,
    /// Whether the last block found all its coins in memory.
    had_all_coins: bool,
}

/// What connecting a block takes besides the coins.
#[derive(Clone, Copy)]
pub(super) struct ConnectContext<'a> {
    /// The block extends its tip.
    pub(super) tree: &'a BlockTree,
    pub(super) rules: &'a Rules,
}

impl TipCoins {
    pub(super) fn new(key: HashKey, max_bytes: usize) -> Self {
        Self {
            cache: CoinsCache::new(key),
            max_bytes,
            had_all_coins: false,
        }
    }

    /// Borrows the coins that are in memory.
    pub(super) fn cache(&self) -> &CoinsCache {
        &self.cache
    }

    /// Returns whether the coins take more memory than they may.
    pub(super) fn is_over_limit(&self) -> bool {
        self.cache.is_over(self.max_bytes)
    }

    /// Reserves memory for about this many more coins, within the cache's limit.
    pub(super) fn reserve(&mut self, count: usize) {
        let most = self.max_bytes / MAX_BYTES_PER_EXPECTED_COIN;
        self.cache.reserve(count.min(most));
    }

    /// Returns a coin that was fetched.
    pub(super) fn find(&self, outpoint: &OutPoint) -> Option<Coin> {
        match self.cache.lookup(outpoint) {
            Lookup::Coin(coin) => Some(coin.clone()),
            Lookup::Absent | Lookup::Unknown => None,
        }
    }

    /// Reads those of the coins that are not in memory.
    pub(super) fn fetch(
        &mut self,
        outpoints: Vec<OutPoint>,
        storage: &mut BufferedStorage,
    ) -> Result<(), StorageError> {
        let missing = self.cache.missing_of(outpoints);
        self.fetch_missing(missing, storage)
    }

    /// Reads coins that the cache does not know; sorted as storage wants them.
    fn fetch_missing(
        &mut self,
        mut missing: Vec<OutPoint>,
        storage: &mut BufferedStorage,
    ) -> Result<(), StorageError> {
        if missing.is_empty() {
            return Ok(());
        }
        missing.sort_unstable();
        missing.dedup();
        let mut found = storage.coins(&missing)?.into_iter().peekable();
        for outpoint in missing {
            let coin = found
                .next_if(|(at, _)| *at == outpoint)
                .map(|(_, coin)| coin);
            self.cache.insert_fetched(outpoint, coin);
        }
        Ok(())
    }

    /// Connects a block to the coins; returns its undo data.
    pub(super) fn connect(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        context: ConnectContext<'_>,
        scripts: &Scripts<'_>,
        storage: &mut BufferedStorage,
    ) -> Result<BlockUndo, NodeError> {
        let ConnectContext { tree, rules } = context;
        let missing = self.cache.missing_outpoints(block.block(), rules);
        self.fetch_missing(missing, storage)?;
        let times = ActiveChain { tree, storage };
        let connected = connect_block(block, &times, &mut self.cache, rules, scripts);
        storage.check_reads()?;
        connected.map(|it| it.undo).map_err(refused)
    }

    /// Checks as [`TipCoins::connect`] does, and leaves the coins as they are.
    pub(super) fn check(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        context: ConnectContext<'_>,
        scripts: &Scripts<'_>,
        storage: &mut BufferedStorage,
    ) -> Result<(), NodeError> {
        let ConnectContext { tree, rules } = context;
        let missing = self.cache.missing_outpoints(block.block(), rules);
        self.fetch_missing(missing, storage)?;
        let times = ActiveChain { tree, storage };
        let checked = check_connects(block, &times, &mut self.cache, rules, scripts);
        storage.check_reads()?;
        checked.map(drop).map_err(refused)
    }

    /// Connects a block as [`TipCoins::connect`] does; its scripts are verified meanwhile.
    pub(super) fn connect_before_scripts(
        &mut self,
        block: &ContextualBlock<Arc<Block>>,
        context: ConnectContext<'_>,
        (pool, cache): (&rayon::ThreadPool, &dyn SignatureCache),
        storage: &mut BufferedStorage,
    ) -> Result<(BlockUndo, PendingScripts), NodeError> {
        let ConnectContext { tree, rules } = context;
        let connect = |coins: &mut CoinsCache, storage: &BufferedStorage| {
            let times = ActiveChain { tree, storage };
            let connected = connect_block_before_scripts(block, &times, coins, rules, pool, cache);
            let connected = connected.map(|(connected, scripts)| (connected.undo, scripts));
            storage.check_reads().map(|()| connected)
        };
        // As long as blocks find all their coins in memory, the next one is tried without looking
        // for missing coins: an attempt that fails on a missing coin changes nothing.
        if self.had_all_coins {
            match connect(&mut self.cache, storage)? {
                Err(ConnectError::NotFetched(_)) => {}
                connected => return connected.map_err(refused),
            }
        }
        let missing = self.cache.missing_outpoints(block.block(), rules);
        self.had_all_coins = missing.is_empty();
        self.fetch_missing(missing, storage)?;
        connect(&mut self.cache, storage)?.map_err(refused)
    }

    /// Disconnects the block at the tip from the coins.
    pub(super) fn disconnect(
        &mut self,
        block: &Block,
        height: Height,
        storage: &mut BufferedStorage,
    ) -> Result<(), StorageError> {
        let hash = block.hash();
        let undo = storage.undo(hash)?;
        let missing = self.cache.missing_outputs(block, height);
        self.fetch_missing(missing, storage)?;
        disconnect_block(block, height, &undo, &mut self.cache)
            .map_err(|error| StorageError::Corrupt(format!("undo data of {hash}: {error}")))
    }

    /// Drops all but the newest written coins, so that block rewards do not fill the cache over time.
    pub(super) fn shrink(&mut self) {
        self.cache.evict_clean(SHRUNK_BYTES);
    }

    /// Takes all changes for a commit, as of the tip, and drops clean coins past the limit.
    pub(super) fn take_flush(&mut self, tip: BlockHash) -> CoinsFlush {
        let flush = self.cache.take_flush();
        self.cache.evict_clean(self.max_bytes);
        CoinsFlush {
            tip,
            inserts: flush.inserts,
            deletes: flush.deletes,
        }
    }
}

fn refused(error: ConnectError) -> NodeError {
    match error {
        ConnectError::Invalid(error) => Refusal::from(&error).into(),
        ConnectError::NotFetched(_) => StorageError::Corrupt(error.to_string()).into(),
    }
}
