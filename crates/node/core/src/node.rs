//! A node: a chain and the mempool on top of it, kept in step.

use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_engine::{Engine, Input, Millis, Output};
use synod_ledger::{Coin, HashKey};
use synod_mempool::{Context, Mempool, OrphanLimits, Policy};
use synod_primitives::{BlockHash, OutPoint, Transaction};
use synod_storage::{Durability, Storage, StorageError};

use crate::chain::{Chain, ChainSettings, ChainView};
use crate::engines::engine_of;
use crate::event::Event;
use crate::mempool_sync::Cause;
use crate::mining::LastTemplate;
use crate::prepared::PreparedBlock;
use crate::template::BLOCK_VERSION;
use crate::unadmitted::{SharedUnadmitted, UnadmittedTransactions};
use crate::verdict::{Accepted, NodeError, Refusal};

/// The mempool as a node shares it with its readers.
pub type SharedMempool = Arc<RwLock<Mempool>>;

/// Limits and choices of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Of the chain.
    pub chain: ChainSettings,
    /// Of the mempool.
    pub policy: Policy,
}

/// A chain and its mempool. One owner makes all changes, in order; the mempool may be read by
/// others meanwhile.
pub struct Node {
    pub(crate) chain: Chain,
    pub(crate) mempool: SharedMempool,
    pub(crate) unadmitted: SharedUnadmitted,
    /// For all who mine on the same mempool.
    pub(crate) last_template: Mutex<LastTemplate>,
    pub(crate) block_version: i32,
    pub(crate) events: Vec<Event>,
}

impl Node {
    /// Opens a node on what storage has, with an empty mempool.
    ///
    /// # Errors
    /// Storage failed, is damaged, or holds another chain.
    pub fn open(
        spec: &ChainSpec,
        storage: Box<dyn Storage>,
        settings: Settings,
        now: u64,
    ) -> Result<Self, StorageError> {
        Self::open_with_engine(spec, engine_of(spec)?, storage, settings, now)
    }

    /// Opens a node as [`Node::open`] does, with a new engine supplied by the caller: the spec's
    /// engine, or a wrapper that observes it.
    ///
    /// # Errors
    /// As [`Node::open`].
    pub fn open_with_engine(
        spec: &ChainSpec,
        engine: Box<dyn Engine>,
        storage: Box<dyn Storage>,
        settings: Settings,
        now: u64,
    ) -> Result<Self, StorageError> {
        let (k0, k1) = settings.chain.hash_key;
        let chain = Chain::open(spec, engine, storage, &settings.chain)?;
        let mempool = Mempool::new(settings.policy, HashKey::new(k1, k0));
        let mempool = Arc::new(RwLock::new(mempool));
        let mut node = Self {
            chain,
            mempool,
            last_template: Mutex::default(),
            unadmitted: Arc::new(RwLock::new(UnadmittedTransactions::new(
                OrphanLimits::default(),
            ))),
            block_version: BLOCK_VERSION,
            events: Vec::new(),
        };
        node.chain.check_trust_at_start(now)?;
        let change = node.chain.update_tip(&*read(&node.mempool))?;
        node.follow_chain(&change, now)?;
        Ok(node)
    }

    /// Borrows the chain.
    #[must_use]
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Borrows the chain, to read blocks.
    pub fn chain_mut(&mut self) -> &mut Chain {
        &mut self.chain
    }

    /// Returns what readers may see of the chain.
    #[must_use]
    pub fn view(&self) -> ChainView {
        self.chain.view()
    }

    /// Shares the mempool with readers.
    #[must_use]
    pub fn mempool(&self) -> SharedMempool {
        Arc::clone(&self.mempool)
    }

    /// Shares what waits beside the mempool with readers.
    #[must_use]
    pub fn unadmitted(&self) -> SharedUnadmitted {
        Arc::clone(&self.unadmitted)
    }

    /// Signals that all of a saved mempool has been given to [`Node::restore_mempool`].
    pub fn finish_restoring(&mut self) {
        self.events.push(Event::MempoolRestored);
    }

    /// Takes the events since the last time, oldest first.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events)
    }

    /// Accepts raw blocks in order; all is durable, according to `durability`, when it returns.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again. An invalid block is reported in its own
    /// result.
    pub fn submit_blocks(
        &mut self,
        raws: &[Bytes],
        now: u64,
        durability: Durability,
    ) -> Result<Vec<Result<Accepted, Refusal>>, StorageError> {
        let mut blocks = raws.iter().map(PreparedBlock::decode);
        self.submit_prepared(&mut blocks, now, durability)
    }

    /// Accepts blocks in order as [`Node::submit_blocks`] does; each is taken only after its
    /// predecessors are connected, so other threads can prepare the next ones meanwhile.
    ///
    /// # Errors
    /// As [`Node::submit_blocks`].
    pub fn submit_prepared(
        &mut self,
        blocks: &mut dyn Iterator<Item = PreparedBlock>,
        now: u64,
        durability: Durability,
    ) -> Result<Vec<Result<Accepted, Refusal>>, StorageError> {
        let submission =
            self.chain
                .submit_blocks(blocks, now, durability, &*read(&self.mempool))?;
        self.follow_chain(&submission.change, now)?;
        Ok(submission.verdicts)
    }

    /// Gives the engine an input from outside: a message, a timer, a block or vote that was signed.
    /// Returns its outputs, oldest first, once everything they depend on is durable.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn handle(&mut self, now: Millis, input: Input) -> Result<Vec<Output>, StorageError> {
        self.notify_engine(now, input)?;
        Ok(self.chain.take_outputs())
    }

    /// Treats a block and all above it as invalid.
    ///
    /// # Errors
    /// The block is not known or is the genesis block; storage failed.
    pub fn invalidate(&mut self, hash: BlockHash, now: u64) -> Result<(), NodeError> {
        self.invalidate_and_refill(hash, usize::MAX, now)
    }

    /// Like [`Node::invalidate`], but of the invalid blocks only the highest `refill_blocks` refill the mempool.
    ///
    /// # Errors
    /// As [`Node::invalidate`].
    pub fn invalidate_and_refill(
        &mut self,
        hash: BlockHash,
        refill_blocks: usize,
        now: u64,
    ) -> Result<(), NodeError> {
        let change = self.chain.invalidate(hash)?;
        let depth = change.disconnected.iter().position(|block| *block == hash);
        let cause = Cause::Invalidation {
            invalid_blocks: depth.map_or(0, |depth| depth + 1),
            refill_blocks,
        };
        Ok(self.follow_change(&change, cause, now)?)
    }

    /// Forgets that a block was found invalid.
    ///
    /// # Errors
    /// The block is not known or is the genesis block; storage failed.
    pub fn reconsider(&mut self, hash: BlockHash, now: u64) -> Result<(), NodeError> {
        let change = self.chain.reconsider(hash)?;
        Ok(self.follow_chain(&change, now)?)
    }

    /// Reads the coins that transactions spend and bounds the memory that they take.
    pub(crate) fn fetch_coins_of<'t>(
        &mut self,
        transactions: impl Iterator<Item = &'t Transaction>,
    ) -> Result<(), StorageError> {
        let wanted: Vec<OutPoint> = {
            let mempool = read(&self.mempool);
            transactions
                .flat_map(|tx| mempool.wanted_coins(tx))
                .collect()
        };
        self.limit_coins()?;
        self.chain.fetch_coins(wanted)
    }

    /// Security: lookups are cached, including those of missing coins, so queries alone could
    /// exhaust memory.
    fn limit_coins(&mut self) -> Result<(), StorageError> {
        self.chain.limit_coins()
    }

    /// Reads a coin of the tip.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn coin(&mut self, outpoint: OutPoint) -> Result<Option<Coin>, StorageError> {
        Ok(self.coins(&[outpoint])?.pop().flatten())
    }

    /// Reads coins of the tip, in the order of the request.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn coins(&mut self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>, StorageError> {
        self.limit_coins()?;
        self.chain.fetch_coins(outpoints.to_vec())?;
        let found = outpoints.iter().map(|it| self.chain.find_coin(it));
        Ok(found.collect())
    }

    /// Resumes after [`StorageError::Full`]: writes the data that did not fit on disk and switches
    /// to the best branch. Harmless if no such failure occurred.
    ///
    /// # Errors
    /// The disk is still full, or storage failed.
    pub fn resume(&mut self, now: u64) -> Result<(), StorageError> {
        self.chain.storage_mut().retry()?;
        let change = self.chain.update_tip(&*read(&self.mempool))?;
        self.follow_chain(&change, now)
    }

    /// Does a bounded part of the work that storage has deferred, see
    /// [`Storage::run_deferred_work`]; returns whether more is left.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again, unless it was full.
    pub fn run_deferred_work(&mut self) -> Result<bool, StorageError> {
        self.chain.storage_mut().run_deferred_work()
    }

    /// Prunes the oldest blocks, at most `limit` heights of them, see [`Chain::prune`]; returns
    /// whether anything was pruned.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again, unless it was full.
    pub fn prune(&mut self, limit: u32) -> Result<bool, StorageError> {
        self.chain.prune(limit)
    }

    /// Sets a small record of the shell's, see [`Storage::set_record`].
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again, unless it was full.
    pub fn set_record(&mut self, name: &'static str, value: Bytes) -> Result<(), StorageError> {
        self.chain.storage_mut().set_record(name, value)
    }

    /// Writes all changed coins.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn flush(&mut self) -> Result<(), StorageError> {
        self.chain.flush()
    }

    /// Makes everything that was deferred durable.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        self.chain.commit(Durability::Synced).map(drop)
    }
}

pub(crate) fn context(chain: &Chain, now: u64) -> Context<'_> {
    let tree = chain.tree();
    Context {
        next_height: tree.entry(tree.tip()).record.height.next(),
        tip_median_time: tree.median_time_past(tree.tip()),
        times: chain,
        stake: Some(chain),
        coins: chain.cached_coins(),
        rules: chain.rules(),
        now,
    }
}

/// Correctness: a panic inside the mempool is a bug that ends the node; readers that meet the
/// lock before it does may still look.
pub(crate) fn read<T>(shared: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    shared.read().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn write<T>(shared: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    shared.write().unwrap_or_else(PoisonError::into_inner)
}
