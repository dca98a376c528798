//! Holds the transactions of disconnected blocks during a reorganization.

use std::collections::{BTreeMap, BTreeSet};

use synod_primitives::{Block, Transaction, Txid};

/// The maximum total stripped size of held transactions. The latest in chain order are dropped first.
pub const MAX_DISCONNECTED_BYTES: usize = 20_000_000;

/// The transactions of disconnected blocks that no block of the new branch holds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disconnected {
    /// The transactions in chain order. Keys decrease, because blocks are disconnected from the tip down.
    waiting: BTreeMap<i64, Transaction>,
    places: BTreeMap<Txid, i64>,
    /// Transactions that exceeded the capacity, and coinbase transactions: their spenders must be
    /// removed.
    lost: BTreeSet<Txid>,
    bytes: usize,
    first: i64,
}

impl Disconnected {
    /// Adds the transactions of a block that was disconnected from the tip.
    pub(crate) fn push_block(&mut self, block: &Block) {
        let mut transactions = block.transactions().iter();
        self.lost.extend(transactions.next().map(Transaction::txid));
        for transaction in transactions.rev() {
            self.first -= 1;
            let txid = transaction.txid();
            if let Some(old) = self.places.insert(txid, self.first) {
                self.waiting.remove(&old);
                self.bytes -= transaction.stripped_size();
            }
            self.bytes += transaction.stripped_size();
            self.waiting.insert(self.first, transaction.clone());
        }
        while self.bytes > MAX_DISCONNECTED_BYTES
            && let Some((_, transaction)) = self.waiting.pop_last()
        {
            self.bytes -= transaction.stripped_size();
            self.places.remove(&transaction.txid());
            self.lost.insert(transaction.txid());
        }
    }

    /// Records a block that left the active chain and whose transactions do not return.
    pub(crate) fn discard_block(&mut self, block: &Block) {
        self.lost
            .extend(block.transactions().iter().map(Transaction::txid));
    }

    /// Drops the transactions that a block of the new branch confirms.
    pub(crate) fn remove_block(&mut self, block: &Block) {
        if self.places.is_empty() && self.lost.is_empty() {
            return;
        }
        for transaction in block.transactions() {
            self.lost.remove(&transaction.txid());
            if let Some(place) = self.places.remove(&transaction.txid()) {
                self.waiting.remove(&place);
                self.bytes -= transaction.stripped_size();
            }
        }
    }

    /// The transactions in the order of the chain.
    pub(crate) fn transactions(&self) -> impl Iterator<Item = &Transaction> {
        self.waiting.values()
    }

    pub(crate) fn contains(&self, txid: &Txid) -> bool {
        self.places.contains_key(txid)
    }

    /// Ends the reorganization: gives the transactions in the order of the chain, and the ids
    /// of those that are lost.
    pub(crate) fn take(&mut self) -> (Vec<Transaction>, BTreeSet<Txid>) {
        let taken = std::mem::take(self);
        (taken.waiting.into_values().collect(), taken.lost)
    }
}
