//! Loads a chain from storage.

use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::Engine;
use synod_ledger::{HashKey, Rules};
use synod_primitives::{BlockHash, Height};
use synod_storage::{Batch, ChainChange, CoinsFlush, Storage, StorageError};

use super::buffered_storage::BufferedStorage;
use super::consensus::Consensus;
use super::tip_coins::TipCoins;
use super::tree::{BlockTree, EntryId};
use super::trust::Trust;
use super::unknown_rules::VersionSignals;
use super::unverified::UnverifiedBlocks;
use super::window::{Window, load_tree};
use super::{BlockCaches, Chain, ChainSettings, ScriptThreads};
use crate::verdict::NodeError;

impl Chain {
    /// Opens the chain with a new engine: rebuilds the tree and brings the coins to the tip.
    ///
    /// # Errors
    /// Storage failed or is damaged, or holds another chain.
    ///
    /// # Panics
    /// When the system cannot start threads.
    pub fn open(
        spec: &ChainSpec,
        engine: Box<dyn Engine>,
        mut storage: Box<dyn Storage>,
        settings: &ChainSettings,
    ) -> Result<Self, StorageError> {
        let genesis = genesis_block();
        let mut stored = storage.load()?;
        if stored.tip.is_none() {
            storage.commit(genesis_batch(&*engine))?;
            stored = storage.load()?;
        }
        let (height, tip) = stored.tip.unwrap_or((Height::GENESIS, genesis.hash()));
        let window = Window::new(settings.final_window, spec, &*engine);
        let tree = load_tree(&mut *storage, window.start(height), tip, &*engine)?;
        let (k0, k1) = settings.hash_key;
        let coins_tip = stored.coins_tip.unwrap_or(genesis.hash());
        let storage = BufferedStorage::new(storage, tree.tip(), coins_tip, stored.pruned_below);
        let mut chain = Self {
            rules: Rules::from(spec),
            tree,
            consensus: Consensus::new(engine, window.interval),
            window,
            coins: TipCoins::new(HashKey::new(k0, k1), settings.coins_cache_bytes),
            storage,
            unverified: UnverifiedBlocks::default(),
            caches: BlockCaches::default(),
            trust: Trust::of_spec(spec),
            signals: VersionSignals::default(),
            threads: ScriptThreads::start(settings.threads),
            hash_key: settings.hash_key,
        };
        chain.start_engine(stored.engine_records.as_ref(), stored.engine_state.as_ref())?;
        chain.extend_window(chain.lowest_needed_height(coins_tip)?)?;
        chain.load_anchor()?;
        chain.load_rivals(chain.tree.tip())?;
        chain.replay_coins_from(coins_tip)?;
        chain.replay_to_engine()?;
        Ok(chain)
    }

    /// Returns the height above which blocks must be replayed, or may still be disconnected.
    fn lowest_needed_height(&self, coins_tip: BlockHash) -> Result<Height, StorageError> {
        let height = self.fork_height(coins_tip)?.min(self.window_end()?);
        let connected = self.engine().last_connected();
        Ok(connected.map_or(height, |block| block.height.min(height)))
    }

    /// Connects and disconnects the blocks between the tip of the coins table and the chain tip.
    ///
    /// Correctness: the table may be on a branch that was abandoned after its last write, so blocks
    /// may have to be disconnected first.
    fn replay_coins_from(&mut self, coins_tip: BlockHash) -> Result<(), StorageError> {
        let target = self.tree.tip();
        let damaged =
            || StorageError::Corrupt(format!("the UTXO set is at the unknown block {coins_tip}"));
        let start = self.tree.find(coins_tip).ok_or_else(damaged)?;
        let fork = self.tree.fork_point(start);
        let down = self.tree.path(fork, start);
        let up = self.tree.path(fork, target);
        self.tree.set_active_end(start);
        for _ in down {
            self.disconnect_tip()?;
        }
        for id in up {
            self.replay(id)?;
        }
        Ok(())
    }

    fn replay(&mut self, id: EntryId) -> Result<(), StorageError> {
        let block = self.contextual_block(id)?;
        self.connect_coins(&block, None)
            .map_err(|error| match error {
                NodeError::Storage(error) => error,
                NodeError::Refused(refusal) => StorageError::Corrupt(format!(
                    "block {} was connected before and now breaks a rule: {refusal}",
                    block.hash()
                )),
            })?;
        self.tree.extend_active(id);
        if self.coins.is_over_limit() {
            let coins = Some(self.take_coins());
            self.storage.commit(Batch {
                coins,
                ..Batch::default()
            })?;
        }
        Ok(())
    }
}

/// Returns the first commit of every node: the genesis block.
#[must_use]
pub fn genesis_batch(engine: &dyn Engine) -> Batch {
    let genesis = genesis_block();
    let tree = BlockTree::new(genesis.header(), engine);
    let record = tree.entry(tree.tip()).record.clone();
    let hash = genesis.hash();
    Batch {
        chain: Some(ChainChange {
            fork: None,
            connected: vec![hash],
        }),
        headers: vec![record],
        blocks: vec![(hash, genesis.raw().clone())],
        coins: Some(CoinsFlush {
            tip: hash,
            inserts: Vec::new(),
            deletes: Vec::new(),
        }),
        ..Batch::default()
    }
}
