//! The canonical transactions and unspent coins of the wallet's transaction graph.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use bdk_wallet::{
    KeychainKind,
    bitcoin::{OutPoint, Transaction, TxOut, Txid},
    chain::{CanonicalizationParams, ChainPosition},
};

use super::{Graph, blocks::KnownBlocks};

/// A transaction that counts: confirmed, in the mempool, or signed and unsent.
#[derive(Debug, Clone)]
pub(super) struct CanonicalTransaction {
    pub(super) txid: Txid,
    pub(super) transaction: Arc<Transaction>,
    /// Height of its block; `None` while unconfirmed.
    pub(super) height: Option<u32>,
    /// Time of its block, or when it was first seen in a mempool (Unix seconds).
    pub(super) time: Option<u64>,
    pub(super) is_unsent: bool,
    /// Whether only this wallet could still replace it: all its inputs are the wallet's, and what it
    /// builds on is confirmed or of the same kind.
    pub(super) is_own: bool,
}

/// An unspent output of the wallet.
#[derive(Debug, Clone)]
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

/// One pass over the graph.
#[derive(Debug, Default)]
pub(super) struct CanonicalView {
    pub(super) transactions: Vec<CanonicalTransaction>,
    pub(super) coins: Vec<Coin>,
    pub(super) spent: HashSet<OutPoint>,
    places: HashMap<Txid, usize>,
}

impl CanonicalView {
    pub(super) fn new(graph: &Graph, blocks: &KnownBlocks, unsent: &[Txid]) -> Self {
        let params = CanonicalizationParams {
            assume_canonical: unsent.to_vec(),
        };
        let counted = graph
            .graph()
            .list_canonical_txs(blocks, blocks.tip(), params);
        let transactions = counted.map(|known| {
            let (height, time) = match known.chain_position {
                ChainPosition::Confirmed { anchor, .. } => {
                    (Some(anchor.block_id.height), Some(anchor.confirmation_time))
                }
                ChainPosition::Unconfirmed {
                    first_seen,
                    last_seen,
                } => (None, first_seen.or(last_seen)),
            };
            CanonicalTransaction {
                txid: known.tx_node.txid,
                transaction: known.tx_node.tx,
                height,
                time,
                is_unsent: height.is_none() && unsent.contains(&known.tx_node.txid),
                is_own: false,
            }
        });
        let transactions: Vec<CanonicalTransaction> = transactions.collect();
        let places = (0..).zip(&transactions);
        let places = places.map(|(place, known)| (known.txid, place)).collect();
        let mut view = Self {
            transactions,
            coins: Vec::new(),
            spent: HashSet::new(),
            places,
        };
        view.find_own(graph);
        view.find_coins(graph);
        view
    }

    /// Returns a transaction that counts.
    pub(super) fn get(&self, txid: Txid) -> Option<&CanonicalTransaction> {
        Some(&self.transactions[*self.places.get(&txid)?])
    }

    /// Returns the unconfirmed transactions, parents before children.
    pub(super) fn unconfirmed(&self) -> Vec<&CanonicalTransaction> {
        let mut waiting: Vec<&CanonicalTransaction> = self.transactions.iter().collect();
        waiting.retain(|known| known.height.is_none());
        let mut left: HashSet<Txid> = waiting.iter().map(|known| known.txid).collect();
        let mut ordered = Vec::with_capacity(waiting.len());
        while !waiting.is_empty() {
            let before = waiting.len();
            waiting.retain(|known| {
                let mut inputs = known.transaction.input.iter();
                if inputs.any(|input| left.contains(&input.previous_output.txid)) {
                    return true;
                }
                ordered.push(*known);
                false
            });
            if waiting.len() == before {
                // Transactions cannot build on each other in a circle.
                break;
            }
            left = waiting.iter().map(|known| known.txid).collect();
        }
        ordered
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

    fn find_own(&mut self, graph: &Graph) {
        let order: Vec<Txid> = self.unconfirmed().iter().map(|it| it.txid).collect();
        for txid in order {
            let place = self.places[&txid];
            let is_own = |input: &bdk_wallet::bitcoin::TxIn| {
                let parent = self.get(input.previous_output.txid);
                graph.index.txout(input.previous_output).is_some()
                    && parent.is_some_and(|parent| parent.height.is_some() || parent.is_own)
            };
            self.transactions[place].is_own = {
                let transaction = &self.transactions[place].transaction;
                transaction.input.iter().all(is_own)
            };
        }
    }

    fn find_coins(&mut self, graph: &Graph) {
        let inputs = self.transactions.iter();
        let inputs = inputs.flat_map(|known| &known.transaction.input);
        self.spent = inputs.map(|input| input.previous_output).collect();
        let coins = graph.index.txouts();
        let coins = coins.filter(|(_, (outpoint, _))| !self.spent.contains(outpoint));
        self.coins = coins
            .filter_map(|((keychain, index), (outpoint, output))| {
                let known = self.get(outpoint.txid)?;
                Some(Coin {
                    outpoint,
                    output: output.clone(),
                    keychain,
                    index,
                    height: known.height,
                    is_coinbase: known.transaction.is_coinbase(),
                    is_own: known.is_own,
                    is_unsent: known.is_unsent,
                })
            })
            .collect();
    }
}
