//! The chain of one node: its block tree and the choice of the active branch.
//!
//! Invariant: the coins are those of the tip, and what storage holds is one state that the
//! chain stood in: an active chain, its blocks and undo data, and coins at one of its
//! blocks or of a branch that undo data leads back from.
//!
//! | type | what it keeps |
//! |---|---|
//! | [`BlockTree`] | the headers except old ones, and which of them are the active chain |
//! | `TipCoins` | the coins at the tip |
//! | `BufferedStorage` | storage, and what is not written to it yet |
//! | `Consensus` | the engine, and what it asks for |
//! | `UnverifiedBlocks` | blocks at the tip whose scripts still run |

mod accept;
mod activate;
mod branches;
mod buffered_storage;
mod checks;
mod commit;
mod connect;
mod consensus;
mod fork_warning;
mod header_sync;
mod headers;
mod history;
mod open;
mod operator;
mod orphans;
mod peer_chain;
mod pending_verdict;
mod presync;
mod prune;
mod recent;
mod recheck;
mod refused;
pub(crate) mod repair;
mod test_block;
mod tip_coins;
mod tree;
mod trust;
mod unknown_rules;
mod unverified;
mod view;
mod window;

use std::sync::Arc;

use synod_engine::Engine;
use synod_ledger::{CheckedBlock, CoinsCache, ContextualBlock, Rules};
use synod_primitives::{Block, BlockHash};
use synod_storage::StorageError;

pub use self::accept::Submission;
use self::buffered_storage::BufferedStorage;
pub use self::commit::TipChange;
use self::consensus::Consensus;
pub use self::consensus::{EngineStart, MAX_WAITING_OUTPUTS};
pub use self::fork_warning::{FORK_WARNING_BLOCKS, HeavierInvalidChain};
pub use self::header_sync::{
    COMMITMENT_PERIOD, HeaderSync, HeadersProgress, MAX_REDOWNLOAD_PROOF_BYTES, REDOWNLOAD_HEADERS,
};
pub use self::headers::MAX_HEADERS_WITHOUT_BLOCK;
pub use self::open::genesis_batch;
pub use self::operator::BLOCK_IS_FINAL;
use self::orphans::OrphanBlocks;
pub(crate) use self::pending_verdict::PendingVerdict;
pub use self::prune::MIN_BLOCKS_KEPT;
use self::recent::RecentBlocks;
use self::refused::RefusedHeaders;
use self::tip_coins::TipCoins;
pub use self::tree::{BlockTree, Entry, EntryId};
use self::trust::Trust;
pub use self::trust::{NEEDS_TRUST, NeedsTrust};
use self::unknown_rules::VersionSignals;
pub use self::unknown_rules::{SIGNAL_BITS, SIGNAL_PERIOD, SIGNAL_THRESHOLD, UnknownRules};
use self::unverified::UnverifiedBlocks;
pub use self::view::ChainView;
pub(crate) use self::window::Origin;
use self::window::Window;
pub use self::window::{DEFAULT_FINAL_WINDOW, MIN_FINAL_WINDOW};
use crate::verdict::Placement;

/// Bytes of blocks and undo data that wait for a commit, past which they are written before
/// the change of the active chain that they belong to.
pub const MAX_UNCOMMITTED_BYTES: usize = 64 << 20;

/// Limits and choices of a chain.
#[derive(Clone, Debug)]
pub struct ChainSettings {
    /// Bytes of coins held in memory, past which changes are flushed and clean coins dropped.
    pub coins_cache_bytes: usize,
    /// Final blocks whose headers stay in memory, at least [`MIN_FINAL_WINDOW`]. The coins and the
    /// engine's state are written at this interval, so a start replays about as many blocks at most.
    /// Without finality, 16 times as many blocks below the tip.
    pub final_window: u32,
    /// Threads that check scripts, at least 1.
    pub threads: usize,
    /// Key of the hash tables, drawn at random by the shell.
    pub hash_key: (u64, u64),
}

/// A block tree, the coins at its tip, and the storage behind both.
pub struct Chain {
    rules: Rules,
    tree: BlockTree,
    window: Window,
    consensus: Consensus,
    coins: TipCoins,
    storage: BufferedStorage,
    unverified: UnverifiedBlocks,
    caches: BlockCaches,
    trust: Trust,
    signals: VersionSignals,
    threads: ScriptThreads,
    hash_key: (u64, u64),
}

/// What a chain holds for a while and may forget.
#[derive(Default)]
struct BlockCaches {
    orphans: OrphanBlocks,
    recent: RecentBlocks,
    refused: RefusedHeaders,
}

/// The threads that check scripts.
pub(crate) struct ScriptThreads {
    pub(crate) pool: Arc<rayon::ThreadPool>,
    pub(crate) count: usize,
}

impl ScriptThreads {
    /// Starts so many threads, at least one.
    ///
    /// # Panics
    /// When the system cannot start threads.
    fn start(count: usize) -> Self {
        let pool = rayon::ThreadPoolBuilder::new()
            .num_threads(count.max(1))
            .thread_name(|index| format!("scripts-{index}"))
            .build()
            .expect("the system starts threads");
        let pool = Arc::new(pool);
        Self { pool, count }
    }
}

impl Chain {
    /// Borrows the headers in memory. For a block that may be old, use [`Chain::header`] or
    /// [`Chain::active_headers`].
    #[must_use]
    pub fn tree(&self) -> &BlockTree {
        &self.tree
    }

    /// Borrows the engine.
    #[must_use]
    pub fn engine(&self) -> &dyn Engine {
        self.consensus.engine()
    }

    /// Borrows the ledger's rules under this chain's spec.
    #[must_use]
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Shares the threads that check scripts, so that a shell can prepare blocks on them.
    #[must_use]
    pub fn pool(&self) -> Arc<rayon::ThreadPool> {
        Arc::clone(&self.threads.pool)
    }

    pub(crate) fn threads(&self) -> &ScriptThreads {
        &self.threads
    }

    pub(crate) fn unverified(&self) -> &UnverifiedBlocks {
        &self.unverified
    }

    pub(crate) fn storage(&self) -> &BufferedStorage {
        &self.storage
    }

    pub(crate) fn storage_mut(&mut self) -> &mut BufferedStorage {
        &mut self.storage
    }

    /// Borrows the coins of the tip that are in memory.
    #[must_use]
    pub fn cached_coins(&self) -> &CoinsCache {
        self.coins.cache()
    }

    /// Returns whether a block is on the active chain.
    #[must_use]
    pub fn placement(&self, id: EntryId) -> Placement {
        if self.tree.is_active(id) {
            Placement::Active
        } else {
            Placement::Side
        }
    }

    /// Reads a block that is stored, from memory where it came in lately.
    ///
    /// # Errors
    /// Storage failed, is damaged or lacks the block.
    pub fn block(&mut self, hash: BlockHash) -> Result<Arc<Block>, StorageError> {
        match self.caches.recent.find(hash) {
            Some(block) => Ok(block.into_inner()),
            None => self.storage.block(hash),
        }
    }

    /// Reads a block whose checks without coins have passed before.
    fn contextual_block(
        &mut self,
        id: EntryId,
    ) -> Result<ContextualBlock<Arc<Block>>, StorageError> {
        let hash = self.tree.entry(id).record.hash;
        if let Some(block) = self.caches.recent.find(hash) {
            return Ok(block);
        }
        let parent = self.tree.entry(id).parent;
        let context = self.block_context(parent.expect("the genesis block is never connected"));
        CheckedBlock::validate(self.storage.block(hash)?)
            .and_then(|block| block.in_context(context, &self.rules))
            .map_err(|error| {
                StorageError::Corrupt(format!(
                    "block {hash} was valid when it was stored: {error}"
                ))
            })
    }
}
