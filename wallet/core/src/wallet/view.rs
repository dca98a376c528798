//! The canonical transactions and unspent coins of the wallet's transaction graph.
//!
//! BDK decides which transactions count, in one pass over the graph. The result is then updated in place while transactions
//! arrive, confirm and are dropped. After a reorganization, or when two transactions compete for a coin, BDK decides again.

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::{Arc, Mutex, OnceLock},
};

use bdk_wallet::{
    KeychainKind,
    bitcoin::{OutPoint, ScriptBuf, Transaction, TxOut, Txid},
    chain::{CanonicalizationParams, ChainPosition},
};

use super::{Wallet, ancestry::parents};
use crate::stake::StakeProgram;

/// A transaction that counts: confirmed, in the mempool, or signed and unsent.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct CanonicalTransaction {
    pub(super) txid: Txid,
    pub(super) transaction: Arc<Transaction>,
    /// Height of its block; `None` while unconfirmed.
    pub(super) height: Option<u32>,
    /// Time of its block, or when it was first seen in a mempool (Unix seconds).
    pub(super) time: Option<u64>,
    pub(super) is_unsent: bool,
    /// Whether only this wallet could still replace it: all its inputs are the wallet's coins or stake, and what it
    /// builds on is confirmed or of the same kind.
    pub(super) is_own: bool,
    /// Whether it is unconfirmed and spends only confirmed coins of the wallet. Updates then skip its inputs.
    is_independent: bool,
}

/// An unspent output of the wallet.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Coin {
    pub(super) outpoint: OutPoint,
    pub(super) output: TxOut,
    pub(super) keychain: KeychainKind,
    pub(super) index: u32,
    pub(super) height: Option<u32>,
    pub(super) is_coinbase: bool,
    /// Whether it is change, or another payment of the wallet to itself, that can be relied on.
    pub(super) is_own: bool,
    /// Whether its transaction has yet to reach the network.
    pub(super) is_unsent: bool,
}

/// A wallet's view, brought up to date when it is read.
#[derive(Debug, Default)]
pub(super) struct ViewCache {
    current: OnceLock<CanonicalView>,
    /// The previous view, and the transactions that have changed since.
    outdated: Mutex<Option<(CanonicalView, BTreeSet<Txid>)>>,
    /// The transactions that have changed since [`Self::take_unobserved`]; `None` if all may have.
    unobserved: Option<BTreeSet<Txid>>,
}

impl ViewCache {
    pub(super) fn get(&self, wallet: &Wallet) -> &CanonicalView {
        self.current.get_or_init(|| {
            self.outdated
                .lock()
                .ok()
                .and_then(|mut outdated| outdated.take())
                .and_then(|(view, changed)| view.updated(wallet, changed))
                .unwrap_or_else(|| CanonicalView::new(wallet))
        })
    }

    /// Records that a transaction is new or has another state.
    pub(super) fn mark_changed(&mut self, txid: Txid) {
        if let Some(unobserved) = &mut self.unobserved {
            unobserved.insert(txid);
        }
        if let Some(view) = self.current.take() {
            self.outdated = Mutex::new(Some((view, BTreeSet::new())));
        }
        if let Ok(Some((_, changed))) = self.outdated.get_mut() {
            changed.insert(txid);
        }
    }

    /// Returns the transactions that have changed since the last call; `None` if all may have.
    pub(super) fn take_unobserved(&mut self) -> Option<BTreeSet<Txid>> {
        self.unobserved.replace(BTreeSet::new())
    }

    /// Discards the view; needed when blocks have left the chain.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }
}

/// The transactions that count, and their unspent outputs.
#[derive(Debug, Default, PartialEq)]
pub(super) struct CanonicalView {
    pub(super) transactions: HashMap<Txid, CanonicalTransaction>,
    pub(super) coins: BTreeMap<OutPoint, Coin>,
    /// The confirmed transactions by height.
    pub(super) confirmed: BTreeSet<(u32, Txid)>,
    /// The stake scripts that the transactions pay, of any owner.
    pub(super) stake_scripts: BTreeSet<ScriptBuf>,
    /// Parents before children.
    unconfirmed: Vec<Txid>,
    /// The unsent transactions that were assumed to count.
    unsent: Vec<Txid>,
}

impl CanonicalView {
    fn new(wallet: &Wallet) -> Self {
        let mut view = Self {
            unsent: wallet.counted_unsent(),
            ..Self::default()
        };
        let params = CanonicalizationParams {
            assume_canonical: view.unsent.clone(),
        };
        let (graph, blocks) = (wallet.graph.graph(), &wallet.blocks);
        for known in graph.list_canonical_txs(blocks, blocks.tip(), params) {
            let (height, time) = match known.chain_position {
                ChainPosition::Confirmed { anchor, .. } => {
                    (Some(anchor.block_id.height), Some(anchor.confirmation_time))
                }
                // The position's `last_seen` may be that of a descendant.
                ChainPosition::Unconfirmed { first_seen, .. } => {
                    (None, first_seen.or(known.tx_node.last_seen))
                }
            };
            view.insert(known.tx_node.txid, known.tx_node.tx, height, time);
        }
        if let Some(checkpoint) = &wallet.checkpoint {
            for (txid, coins) in &checkpoint.coins {
                let time = view.get(*txid).and_then(|recalled| recalled.time);
                view.insert(
                    *txid,
                    Arc::clone(&coins.transaction),
                    Some(coins.height),
                    time,
                );
            }
            view.stake_scripts
                .extend(checkpoint.scripts.iter().cloned());
        }
        let all = view.transactions.keys().copied().collect();
        view.index(wallet, all);
        view
    }

    /// Applies the changes of some transactions; `None` if they could affect which others count.
    fn updated(mut self, wallet: &Wallet, mut changed: BTreeSet<Txid>) -> Option<Self> {
        let graph = wallet.graph.graph();
        changed.extend(std::mem::replace(&mut self.unsent, wallet.counted_unsent()));
        changed.extend(&self.unsent);
        let refunded = self.remove_dropped(wallet, &mut changed)?;
        for &txid in &changed {
            let node = graph.get_tx_node(txid)?;
            let is_pending = self.is_pending(wallet, txid);
            if graph
                .direct_conflicts(&node.tx)
                .any(|(_, other)| !self.is_dropped(wallet, other))
            {
                return None;
            }
            let (height, time) = match wallet.anchor(txid) {
                Some(anchor) => (Some(anchor.block_id.height), Some(anchor.confirmation_time)),
                None if is_pending => (None, node.first_seen.or(node.last_seen)),
                None => return None,
            };
            if self
                .height(txid)
                .is_some_and(|before| Some(before) != height)
            {
                return None;
            }
            self.insert(txid, node.tx, height, time);
        }
        // For BDK, the ancestors of a transaction count and are confirmed with it.
        let is_consistent = |parent: Txid, child: Txid| {
            self.get(parent).is_some()
                && (self.height(parent).is_some() || self.height(child).is_none())
        };
        for &txid in &changed {
            let mut known_parents = parents(&self.get(txid)?.transaction)
                .filter(|parent| graph.get_tx(*parent).is_some());
            let mut children = graph.tx_spends(txid).flat_map(|(_, children)| children);
            if !known_parents.all(|parent| is_consistent(parent, txid))
                || !children
                    .all(|child| is_consistent(txid, *child) || self.is_dropped(wallet, *child))
            {
                return None;
            }
        }
        changed.extend(
            refunded
                .into_iter()
                .filter(|txid| self.get(*txid).is_some()),
        );
        self.index(wallet, changed);
        Some(self)
    }

    /// Removes dropped transactions from the view and from `changed`, and returns their parents; `None` if that needs a rebuild.
    fn remove_dropped(
        &mut self,
        wallet: &Wallet,
        changed: &mut BTreeSet<Txid>,
    ) -> Option<Vec<Txid>> {
        if changed.iter().any(|txid| self.is_dropped(wallet, *txid)) {
            // Its ancestors may have counted only because of it.
            changed.extend(std::mem::take(&mut self.unconfirmed));
        }
        let mut refunded = Vec::new();
        for txid in changed.clone() {
            if !self.is_dropped(wallet, txid) {
                continue;
            }
            changed.remove(&txid);
            let Some(known) = self.transactions.remove(&txid) else {
                continue;
            };
            let frees_another = wallet
                .conflicts(&known.transaction)
                .iter()
                .any(|other| !changed.contains(other) && !self.is_dropped(wallet, *other));
            if frees_another {
                return None;
            }
            for (vout, output) in (0..).zip(&known.transaction.output) {
                if self.stake_scripts.contains(&output.script_pubkey) {
                    return None;
                }
                self.coins.remove(&OutPoint::new(txid, vout));
            }
            refunded.extend(parents(&known.transaction));
        }
        Some(refunded)
    }

    /// Returns whether a transaction is unsent or was last seen in the mempool.
    fn is_pending(&self, wallet: &Wallet, txid: Txid) -> bool {
        let node = wallet.graph.graph().get_tx_node(txid);
        self.unsent.contains(&txid)
            || (node.is_some_and(|node| node.last_seen.is_some()) && !wallet.is_evicted(txid))
    }

    /// Returns whether neither a transaction nor a descendant is pending or was ever in a block. BDK then ignores it.
    fn is_dropped(&self, wallet: &Wallet, txid: Txid) -> bool {
        let graph = wallet.graph.graph();
        std::iter::once(txid)
            .chain(graph.walk_descendants(txid, |_, child| Some(child)))
            .all(|txid| !self.is_pending(wallet, txid) && !graph.all_anchors().contains_key(&txid))
    }

    /// Returns a transaction that counts.
    pub(super) fn get(&self, txid: Txid) -> Option<&CanonicalTransaction> {
        self.transactions.get(&txid)
    }

    /// Returns the unconfirmed transactions, parents before children.
    pub(super) fn unconfirmed(&self) -> Vec<&CanonicalTransaction> {
        self.unconfirmed
            .iter()
            .map(|txid| &self.transactions[txid])
            .collect()
    }

    /// Returns the unconfirmed transactions that build on one, parents before children.
    pub(super) fn descendants(&self, txid: Txid) -> Vec<&CanonicalTransaction> {
        let mut package = HashSet::from([txid]);
        let mut found = self.unconfirmed();
        found.retain(|known| {
            let mut inputs = known.transaction.input.iter();
            let is_child = inputs.any(|input| package.contains(&input.previous_output.txid));
            is_child && package.insert(known.txid)
        });
        found
    }

    fn height(&self, txid: Txid) -> Option<u32> {
        self.get(txid)?.height
    }

    fn insert(
        &mut self,
        txid: Txid,
        transaction: Arc<Transaction>,
        height: Option<u32>,
        time: Option<u64>,
    ) {
        let scripts = transaction
            .output
            .iter()
            .map(|output| &output.script_pubkey);
        self.stake_scripts.extend(
            scripts
                .filter(|script| StakeProgram::of_script(script).is_some())
                .cloned(),
        );
        self.confirmed.extend(height.map(|height| (height, txid)));
        let known = CanonicalTransaction {
            txid,
            transaction,
            height,
            time,
            is_unsent: height.is_none() && self.unsent.contains(&txid),
            is_own: false,
            is_independent: false,
        };
        self.transactions.insert(txid, known);
    }

    /// Derives the order, `is_own` and the coins after some transactions were inserted.
    fn index(&mut self, wallet: &Wallet, mut changed: BTreeSet<Txid>) {
        let candidates = changed.iter().chain(&self.unconfirmed).copied();
        self.unconfirmed = self.parents_first(
            candidates
                .filter(|txid| self.height(*txid).is_none())
                .collect(),
        );
        for txid in &self.unconfirmed {
            let known = &self.transactions[txid];
            if known.is_independent {
                continue;
            }
            let has_confirmed_parents =
                parents(&known.transaction).all(|parent| self.height(parent).is_some());
            let is_own = known.transaction.input.iter().all(|input| {
                let parent = self.get(input.previous_output.txid);
                let is_reliable = |it: &CanonicalTransaction| it.height.is_some() || it.is_own;
                if wallet.graph.index.txout(input.previous_output).is_some() {
                    return parent.is_some_and(is_reliable);
                }
                // The view lacks the settled transactions that created stake.
                wallet.spends_own_stake(input)
                    && wallet.spends_own_coins(&known.transaction)
                    && parent.is_none_or(is_reliable)
            });
            if let Some(known) = self.transactions.get_mut(txid) {
                known.is_independent = is_own && has_confirmed_parents;
                if std::mem::replace(&mut known.is_own, is_own) != is_own {
                    changed.insert(*txid);
                }
            }
        }
        for txid in changed {
            self.index_coins(wallet, txid);
        }
    }

    fn parents_first(&self, mut remaining: BTreeSet<Txid>) -> Vec<Txid> {
        let (mut ordered, mut path) = (Vec::new(), Vec::new());
        while let Some(txid) = path.pop().or_else(|| remaining.pop_first()) {
            let known = &self.transactions[&txid];
            match parents(&known.transaction)
                .take_while(|_| !known.is_independent)
                .find(|parent| remaining.remove(parent))
            {
                Some(parent) => path.extend([txid, parent]),
                None => ordered.push(txid),
            }
        }
        ordered
    }

    fn index_coins(&mut self, wallet: &Wallet, txid: Txid) {
        let known = &self.transactions[&txid];
        for input in &known.transaction.input {
            self.coins.remove(&input.previous_output);
        }
        for ((keychain, index), (outpoint, output)) in wallet.graph.index.txouts_in_tx(txid) {
            let mut spenders = wallet.graph.graph().outspends(outpoint).iter();
            if wallet.is_settled_spent(outpoint)
                || spenders.any(|spender| self.transactions.contains_key(spender))
            {
                continue;
            }
            let coin = Coin {
                outpoint,
                output: output.clone(),
                keychain,
                index,
                height: known.height,
                is_coinbase: known.transaction.is_coinbase(),
                is_own: known.is_own,
                is_unsent: known.is_unsent,
            };
            self.coins.insert(outpoint, coin);
        }
    }
}
