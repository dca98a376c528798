//! The watch-only part of a wallet: addresses, coins, balance, history and transaction building.
//!
//! It holds no private keys and does no I/O: after each call the caller takes the staged [`ChangeSet`] and persists it before
//! showing the result.
//!
//! Explorer responses go into BDK's transaction graph, with the hashes of the blocks that confirm them. Balance, coins and
//! history come from a cached view of that graph (`view`).

mod accounts;
mod ancestry;
mod assemble;
mod blocks;
mod build;
#[cfg(test)]
mod builder_wallet;
mod bump;
mod chain_limits;
mod change;
mod checkpoint;
mod conflicts;
mod consolidation;
mod cpfp;
mod data;
mod delivery;
mod double_spend;
mod effective_rate;
mod error;
mod esplora;
mod funding;
mod funds;
mod listings;
mod notes;
mod observe;
mod origin;
mod own;
mod payments;
mod preconditions;
mod raw;
mod raw_listings;
mod records;
mod recovery;
mod references;
mod restore;
mod selection;
mod shortfall;
mod siblings;
mod size;
mod stake;
mod stake_bump;
mod surplus;
mod sync;
mod view;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Address, OutPoint, Transaction, Txid},
    chain::{
        ConfirmationBlockTime, IndexedTxGraph, Indexer as _, Merge as _,
        keychain_txout::KeychainTxOutIndex,
    },
};

pub(crate) use self::build::MAX_LOCKED_BACK;
pub use self::{
    ancestry::{Ancestry, MAX_PACKAGE_TRANSACTIONS, Package, TransactionCost},
    build::{BuildError, MAX_RECIPIENTS, Payment, Recipient},
    bump::{Replacement, check_replacement_fee},
    chain_limits::{ChainLimits, ChainSize},
    checkpoint::{Checkpoint, CheckpointStep, Excerpt, SettledCoins, TransactionSummary},
    conflicts::Conflicts,
    consolidation::{Consolidation, MAX_EXPORTED_BYTES, Merge},
    cpfp::MAX_CHILD_COINS,
    delivery::Obstacle,
    error::WalletError,
    funding::{Funding, MAX_NAMED_COINS},
    funds::{Funds, SpendableCoin},
    listings::{Balance, CoinView, HistoryEntry, TransactionState},
    observe::{Location, Observation, Observed},
    origin::Origin,
    payments::{Direction, Progress},
    preconditions::Preconditions,
    raw::{Funded, RawFunding},
    raw_listings::{RawCoin, RawTransaction},
    references::check_data_size,
    shortfall::{Need, Shortfall},
    siblings::Sibling,
    size::MAX_TRANSACTION_VB,
    stake::{MAX_STAKE_INPUTS, StakeAction, StakePlan, own_scripts},
    stake_bump::{StakeReplacement, is_stake_transaction, stake_tag},
    surplus::SurplusTerms,
    sync::{Applied, ChainChange, NewScripts, ScriptQuery, ScriptUpdate, SyncPosition, SyncRun},
};
use self::{
    blocks::KnownBlocks,
    view::{CanonicalView, ViewCache},
};
use crate::{NETWORK, descriptors::Descriptors};

pub use bdk_wallet::ChangeSet;

/// How many addresses past the last revealed one are watched.
pub const LOOKAHEAD: u32 = 25;

type Index = KeychainTxOutIndex<KeychainKind>;
type Graph = IndexedTxGraph<ConfirmationBlockTime, Index>;

/// An address with its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexedAddress {
    /// The address.
    pub address: Address,
    /// Its index on the receiving keychain.
    pub index: u32,
    /// Whether it has received anything.
    pub is_used: bool,
}

/// A watching wallet in memory.
#[derive(Debug)]
pub struct Wallet {
    descriptors: Descriptors,
    graph: Graph,
    /// Present if the graph lacks the settled transactions.
    checkpoint: Option<Checkpoint>,
    /// The highest change index that those transactions pay.
    last_settled_change: Option<u32>,
    /// The change indices of the PSBTs that this process has created.
    drafted_change: BTreeSet<u32>,
    blocks: KnownBlocks,
    /// The heights of all blocks that ever confirmed a transaction; a reorganization can return to any of them.
    anchor_heights: BTreeSet<u32>,
    position: SyncPosition,
    /// Signed transactions that have not reached the network yet, oldest first.
    unsent: Vec<Txid>,
    /// Own payments that the mempool lacked at the last sync, parents before children.
    missing: Vec<Txid>,
    /// Why the node has refused to take some of them back.
    refusals: BTreeMap<Txid, String>,
    /// The wallet's transactions that the explorer has reported to this process as being in the mempool.
    in_mempool: BTreeSet<Txid>,
    /// Coins that payments in the making hold.
    held: BTreeSet<OutPoint>,
    /// Coins that their owner has frozen.
    frozen: BTreeSet<OutPoint>,
    siblings: BTreeSet<Sibling>,
    /// What excluded each other since the last look.
    conflicts: Conflicts,
    /// The costs of unconfirmed transactions that spend coins of others, as the explorer reported them.
    foreign_costs: Package,
    staged: ChangeSet,
    view: ViewCache,
}

impl Wallet {
    /// Makes a new wallet.
    ///
    /// # Errors
    /// When the descriptors are refused.
    pub fn create(descriptors: &Descriptors) -> Result<Self, WalletError> {
        let index = index_of(descriptors, Index::new(LOOKAHEAD, true))?;
        let blocks = KnownBlocks::default();
        let staged = ChangeSet {
            descriptor: parse(&descriptors.external())?,
            change_descriptor: parse(&descriptors.internal())?,
            network: Some(NETWORK),
            local_chain: blocks.initial_changes(),
            indexer: index.initial_changeset(),
            ..ChangeSet::default()
        };
        Ok(Self::new(descriptors, Graph::new(index), blocks, staged))
    }

    /// Loads a wallet from what was stored.
    ///
    /// # Errors
    /// When the state is empty, broken or of other descriptors.
    pub fn load(descriptors: &Descriptors, stored: ChangeSet) -> Result<Self, WalletError> {
        let broken = |reason: &str| WalletError::State(reason.to_owned());
        let names_ours = |stored: &Option<_>, ours: String| {
            stored.as_ref().map(ToString::to_string) == Some(ours)
        };
        if stored.descriptor.is_none() {
            return Err(broken("it is empty"));
        }
        if !names_ours(&stored.descriptor, descriptors.external())
            || !names_ours(&stored.change_descriptor, descriptors.internal())
        {
            return Err(broken("it belongs to other descriptors"));
        }
        let blocks = KnownBlocks::load(&stored.local_chain)
            .ok_or_else(|| broken("it belongs to another network"))?;
        let first_seen = stored.tx_graph.first_seen.clone();
        let changes = bdk_wallet::chain::indexed_tx_graph::ChangeSet {
            tx_graph: stored.tx_graph,
            indexer: stored.indexer,
        };
        let (mut graph, found) = Graph::from_changeset(changes, |indexer| {
            index_of(descriptors, Index::from_changeset(LOOKAHEAD, true, indexer))
        })?;
        restore_first_seen(&mut graph, first_seen);
        Ok(Self::new(descriptors, graph, blocks, found.into()))
    }

    fn new(
        descriptors: &Descriptors,
        graph: Graph,
        blocks: KnownBlocks,
        staged: ChangeSet,
    ) -> Self {
        let anchors = graph.graph().all_anchors().values().flatten();
        let anchor_heights = anchors.map(|anchor| anchor.block_id.height).collect();
        Self {
            descriptors: descriptors.clone(),
            anchor_heights,
            graph,
            checkpoint: None,
            last_settled_change: None,
            drafted_change: BTreeSet::new(),
            blocks,
            position: SyncPosition::default(),
            unsent: Vec::new(),
            missing: Vec::new(),
            refusals: BTreeMap::new(),
            in_mempool: BTreeSet::new(),
            held: BTreeSet::new(),
            frozen: BTreeSet::new(),
            siblings: BTreeSet::new(),
            conflicts: Conflicts::default(),
            foreign_costs: Package::new(),
            staged,
            view: ViewCache::default(),
        }
    }

    /// Takes what changed since the last call, to be stored.
    pub fn take_changes(&mut self) -> Option<ChangeSet> {
        let mut staged = std::mem::take(&mut self.staged);
        // BDK names every descriptor that it looked at, with new scripts or without: the latter is no change.
        let scripts = &mut staged.indexer.spk_cache;
        scripts.retain(|_, scripts| !scripts.is_empty());
        (!staged.is_empty()).then_some(staged)
    }

    /// Sets the coins that pending payments hold: they cannot be spent and are shown as held.
    pub fn set_held(&mut self, coins: impl IntoIterator<Item = OutPoint>) {
        self.held = coins.into_iter().collect();
    }

    /// Adds to the held coins.
    pub fn hold(&mut self, coins: &[OutPoint]) {
        self.held.extend(coins);
    }

    /// Sets the coins that their owner has frozen: only payments that name them use them.
    pub fn set_frozen(&mut self, coins: impl IntoIterator<Item = OutPoint>) {
        self.frozen = coins.into_iter().collect();
    }

    /// Reveals a new receiving address.
    pub fn new_address(&mut self) -> IndexedAddress {
        let revealed = self.graph.index.reveal_next_spk(KeychainKind::External);
        let ((index, _), changes) = revealed.expect("the index has a receiving descriptor");
        self.record(changes);
        self.derive_unused(index)
    }

    /// Returns the first receiving address that has received nothing and is not taken, and reveals it if necessary.
    pub fn unused_address(&mut self, is_taken: impl Fn(&Address) -> bool) -> IndexedAddress {
        let found = self.unused_addresses().find(|it| !is_taken(&it.address));
        let mut unused = match found {
            Some(found) => self.derive_unused(found.index),
            None => self.new_address(),
        };
        while is_taken(&unused.address) {
            unused = self.new_address();
        }
        unused
    }

    fn derive_unused(&self, index: u32) -> IndexedAddress {
        // Security: derived anew, whatever the database has kept of it.
        let address = self.descriptors.address_at(KeychainKind::External, index);
        IndexedAddress {
            address: address.expect("a revealed index is in range"),
            index,
            is_used: false,
        }
    }

    /// Returns the revealed receiving addresses, oldest first.
    pub fn addresses(&self) -> Vec<IndexedAddress> {
        let indices = 0..self.revealed().external;
        indices.filter_map(|index| self.address(index)).collect()
    }

    /// Returns those that have received nothing.
    pub fn unused_addresses(&self) -> impl Iterator<Item = IndexedAddress> {
        let unused = self
            .graph
            .index
            .unused_keychain_spks(KeychainKind::External);
        unused.filter_map(|(index, _)| self.address(index))
    }

    /// Returns the receiving address with an index, if it is revealed or looked ahead.
    pub fn address(&self, index: u32) -> Option<IndexedAddress> {
        let script = self
            .graph
            .index
            .spk_at_index(KeychainKind::External, index)?;
        Some(IndexedAddress {
            address: Address::from_script(&script, NETWORK).ok()?,
            index,
            is_used: self.graph.index.is_used(KeychainKind::External, index),
        })
    }

    /// Returns how many of the newest receiving addresses in a row are unused.
    pub fn address_gap(&self) -> usize {
        (0..self.revealed().external)
            .rev()
            .take_while(|index| !self.graph.index.is_used(KeychainKind::External, *index))
            .count()
    }

    /// Returns the smallest gap limit with which a scan reaches every revealed receiving address. Only confirmed payments
    /// bridge a gap, because others can be replaced. Needs the whole history.
    pub fn needed_gap_limit(&self) -> u32 {
        let outputs = self.graph.index.keychain_outpoints(KeychainKind::External);
        let paid = outputs.filter(|(_, outpoint)| self.is_in_block(outpoint.txid));
        let ends = paid.map(|(index, _)| index + 1);
        let (mut start, mut needed) = (0, 0);
        for end in ends.chain([self.revealed().external]) {
            needed = needed.max(end.saturating_sub(start));
            start = end;
        }
        needed
    }

    /// Returns the number of revealed addresses: receiving, change.
    pub fn revealed(&self) -> crate::keystore::Revealed {
        let next = |keychain| {
            let last = self.graph.index.last_revealed_index(keychain);
            last.map_or(0, |last| last + 1)
        };
        crate::keystore::Revealed {
            external: next(KeychainKind::External),
            internal: next(KeychainKind::Internal),
        }
    }

    /// Returns whether an address is this wallet's, as far as it was revealed or looked ahead.
    pub fn is_own(&self, address: &Address) -> bool {
        let script = address.script_pubkey();
        self.graph.index.index_of_spk(script).is_some()
    }

    /// Returns the height of the chain as this wallet has seen it.
    pub fn height(&self) -> u32 {
        self.blocks.tip().height
    }

    /// Applies a transaction that the network has accepted, and evicts what it replaces.
    pub fn apply_unconfirmed(&mut self, transaction: Transaction, seen_at_unix: u64) {
        let txid = transaction.compute_txid();
        self.mark_sent(txid);
        self.evict_conflicts_of(&transaction, seen_at_unix);
        self.insert_found(transaction);
        self.mark_seen(txid, seen_at_unix);
    }

    /// Applies a signed payment that has not reached the network: its coins are spent, and its change waits until it has.
    pub fn apply_unsent(&mut self, transaction: Transaction) {
        let txid = transaction.compute_txid();
        self.insert(transaction);
        if !self.unsent.contains(&txid) {
            self.unsent.push(txid);
            self.view.mark_changed(txid);
        }
    }

    /// Notes that a transaction is in no mempool and will not be sent again (refused, given up or replaced).
    pub fn mark_evicted(&mut self, txid: Txid, evicted_at_unix: u64) {
        self.mark_sent(txid);
        self.evict(txid, evicted_at_unix);
    }

    /// Marks the addresses that an unsigned transaction of this wallet pays as given out, so that no other uses them.
    pub fn reveal_outputs(&mut self, transaction: &Transaction) {
        for output in &transaction.output {
            let script = output.script_pubkey.clone();
            let Some(&(keychain, index)) = self.graph.index.index_of_spk(script) else {
                continue;
            };
            if let Some((_, changes)) = self.graph.index.reveal_to_target(keychain, index) {
                self.record(changes);
            }
            self.graph.index.mark_used(keychain, index);
            if keychain == KeychainKind::Internal {
                self.drafted_change.insert(index);
            }
        }
    }

    /// Returns a transaction that the wallet knows.
    pub fn transaction(&self, txid: Txid) -> Option<Transaction> {
        let known = self.graph.graph().get_tx(txid);
        let settled = || Some(self.settled_coins(txid)?.transaction.as_ref());
        known.as_deref().or_else(settled).cloned()
    }

    /// Returns whether a coin is this wallet's and unspent.
    pub fn has_coin(&self, outpoint: OutPoint) -> bool {
        self.view().coins.contains_key(&outpoint)
    }

    /// Returns whether a payment is signed and has not reached the network.
    pub fn is_unsent(&self, txid: Txid) -> bool {
        self.unsent.contains(&txid)
    }

    /// Returns whether a transaction waits to be confirmed.
    pub fn is_unconfirmed(&self, txid: Txid) -> bool {
        let known = self.view().get(txid);
        known.is_some_and(|known| known.height.is_none())
    }

    /// Returns the payments that would be cancelled if one were replaced, parents before children.
    pub fn dependent_payments(&self, txid: Txid) -> Vec<Txid> {
        let later = self.view().descendants(txid);
        later.iter().map(|known| known.txid).collect()
    }

    /// Returns all known transactions that cannot be together with one, with what builds on them.
    fn conflicting_transactions(&self, transaction: &Transaction) -> Vec<Txid> {
        let graph = self.graph.graph();
        let others = graph.walk_conflicts(transaction, |_, other| Some(other));
        others.collect()
    }

    fn view(&self) -> &CanonicalView {
        self.view.get(self)
    }

    /// Stages a change, and marks its transactions for the next update of the view.
    fn record(&mut self, changes: impl Into<ChangeSet>) {
        let changes: ChangeSet = changes.into();
        let graph = &changes.tx_graph;
        for transaction in &graph.txs {
            self.view.mark_changed(transaction.compute_txid());
        }
        for (anchor, txid) in &graph.anchors {
            self.anchor_heights.insert(anchor.block_id.height);
            self.view.mark_changed(*txid);
        }
        for times in [&graph.first_seen, &graph.last_seen, &graph.last_evicted] {
            for txid in times.keys() {
                self.view.mark_changed(*txid);
            }
        }
        self.staged.merge(changes);
    }

    fn insert(&mut self, transaction: impl Into<Arc<Transaction>>) {
        let transaction = transaction.into();
        let changes = self.graph.insert_tx(Arc::clone(&transaction));
        self.record(changes);
        // A known transaction may pay scripts that were derived after it came.
        let outputs = self.graph.index.outpoints().len();
        let changes = self.graph.index.index_tx(&transaction);
        if self.graph.index.outpoints().len() != outputs {
            self.view.mark_changed(transaction.compute_txid());
        }
        self.record(changes);
    }

    /// A transaction is no longer one that has to be sent.
    fn mark_sent(&mut self, txid: Txid) {
        let before = self.unsent.len();
        self.unsent.retain(|unsent| *unsent != txid);
        self.missing.retain(|missing| *missing != txid);
        self.refusals.remove(&txid);
        if self.unsent.len() != before {
            self.view.mark_changed(txid);
        }
    }

    /// Records that a block has a transaction. An earlier eviction is undone, so that a reorganization does not lose it.
    fn mark_confirmed(&mut self, transaction: &Transaction, block_time: u64) {
        let txid = transaction.compute_txid();
        self.mark_sent(txid);
        self.evict_conflicts_of(transaction, block_time);
        if self.is_evicted(txid) && !transaction.is_coinbase() {
            self.mark_seen(txid, block_time);
        }
    }

    /// A transaction counts as being in the mempool while its last sight is later than its last absence.
    fn mark_seen(&mut self, txid: Txid, now: u64) {
        let graph = self.graph.graph();
        let gone = graph.get_last_evicted(txid);
        let seen = graph.get_tx_node(txid).and_then(|node| node.last_seen);
        if seen.is_some() && seen > gone {
            return;
        }
        let at = gone.map_or(now, |gone| now.max(gone + 1));
        let changes = self.graph.insert_seen_at(txid, at);
        self.record(changes);
    }

    fn evict(&mut self, txid: Txid, now: u64) {
        let seen = self.graph.graph().get_tx_node(txid);
        let seen = seen.and_then(|node| node.last_seen).unwrap_or(0);
        let changes = self.graph.insert_evicted_at(txid, now.max(seen));
        self.record(changes);
    }
}

/// BDK ignores these times when it applies a change set, and takes the last sight for the first.
fn restore_first_seen(graph: &mut Graph, times: BTreeMap<Txid, u64>) {
    for (txid, time) in times {
        let _already_stored = graph.insert_seen_at(txid, time);
    }
}

fn parse<T: std::str::FromStr>(descriptor: &str) -> Result<Option<T>, WalletError> {
    let parsed = descriptor.parse();
    let refused = |_| WalletError::State("its descriptor cannot be read".to_owned());
    parsed.map(Some).map_err(refused)
}

/// Adds both descriptors to an index; what it has kept of their scripts is not derived again.
fn index_of(descriptors: &Descriptors, mut index: Index) -> Result<Index, WalletError> {
    for (keychain, text) in [
        (KeychainKind::External, descriptors.external()),
        (KeychainKind::Internal, descriptors.internal()),
    ] {
        if let Some(descriptor) = parse(&text)? {
            index
                .insert_descriptor(keychain, descriptor)
                .map_err(|error| WalletError::State(error.to_string()))?;
        }
    }
    Ok(index)
}

#[cfg(test)]
pub(crate) mod tests;
