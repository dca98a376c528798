//! Who has sent a transaction, as far as the chain shows.

use std::{collections::BTreeSet, sync::Arc};

use bdk_wallet::{KeychainKind::Internal, bitcoin::Transaction, chain::Indexer as _};

use super::{ChangeSet, Wallet, is_stake_transaction};

/// Who has sent a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Origin {
    /// It spends a known coin of the wallet.
    Wallet,
    /// It spends no known coin, but pays a change address. Another copy of the wallet may have made it from coins on addresses
    /// that this one has not issued.
    Unknown,
    /// It spends no known coin, and each change address that it pays was spent from in an earlier block. For example, a
    /// customer sends a withdrawal back to the address that it came from.
    Returned,
    /// It spends no known coin and pays no change address, or it is a coinbase transaction.
    Foreign,
}

impl Origin {
    /// Returns whether the transaction counts as a spend of the wallet.
    ///
    /// Correctness: PSBTs can share a change address, and be sent long after each other. So a wallet that `is_restored` cannot
    /// tell a returned payment from a PSBT that it has lost.
    pub fn is_spend(self, is_restored: bool) -> bool {
        match self {
            Self::Wallet | Self::Unknown => true,
            Self::Returned => is_restored,
            Self::Foreign => false,
        }
    }
}

impl Wallet {
    /// Returns who has sent a transaction.
    pub fn origin(&self, transaction: &Transaction) -> Origin {
        if self.spends_own_coins(transaction) {
            return Origin::Wallet;
        }
        let change = BTreeSet::from_iter(transaction.output.iter().filter_map(|output| {
            let script = output.script_pubkey.clone();
            let &(keychain, number) = self.graph.index.index_of_spk(script)?;
            (keychain == Internal).then_some(number)
        }));
        if change.is_empty() || transaction.is_coinbase() {
            return Origin::Foreign;
        }
        let known = self.view().get(transaction.compute_txid());
        let height = known.and_then(|it| it.height).unwrap_or(u32::MAX);
        // Stake is not among the wallet's coins, and is withdrawn to a change address.
        if !is_stake_transaction(transaction)
            && change.iter().all(|it| self.is_spent_below(*it, height))
        {
            Origin::Returned
        } else {
            Origin::Unknown
        }
    }

    /// Returns whether a block below a height spends from a change address.
    fn is_spent_below(&self, number: u32, height: u32) -> bool {
        let checkpoint = self.checkpoint.as_ref();
        let settled = checkpoint.and_then(|it| it.spent_change.get(&number).copied());
        let key = (Internal, number);
        let coins = self.graph.index.inner().outputs_in_range(key..=key);
        let spenders = coins.flat_map(|(_, coin)| self.graph.graph().outspends(coin));
        let recent = spenders.filter_map(|txid| self.view().get(*txid)?.height);
        settled.into_iter().chain(recent).any(|it| it < height)
    }

    /// Returns the transactions that some changes may have turned into spends: new ones, those that spend their coins, and
    /// those that a block has confirmed too early to be [`Origin::Returned`].
    pub fn possible_spends(&self, changes: &ChangeSet) -> Vec<Arc<Transaction>> {
        let (graph, mut txids) = (self.graph.graph(), BTreeSet::new());
        for txid in changes.tx_graph.txs.iter().map(|it| it.compute_txid()) {
            txids.insert(txid);
            for (_, (coin, _)) in self.graph.index.txouts_in_tx(txid) {
                txids.extend(graph.outspends(coin));
            }
        }
        for (_, txid) in &changes.tx_graph.anchors {
            let origin = graph.get_tx(*txid).map(|it| self.origin(&it));
            txids.extend((origin == Some(Origin::Unknown)).then_some(*txid));
        }
        txids
            .into_iter()
            .filter_map(|it| graph.get_tx(it))
            .collect()
    }

    /// Returns the transactions in memory that are [`Origin::Returned`].
    pub fn returned_payments(&self) -> Vec<Arc<Transaction>> {
        let all = self.graph.graph().full_txs().map(|node| node.tx);
        all.filter(|it| self.origin(it) == Origin::Returned)
            .collect()
    }

    /// Returns whether the wallet lacks a transaction and no sync would find it, because it touches none of the addresses.
    pub fn is_unseen(&self, transaction: &Transaction) -> bool {
        self.transaction(transaction.compute_txid()).is_none()
            && !self.graph.index.is_tx_relevant(transaction)
    }

    /// Keeps a transaction of the network that [`Self::is_unseen`]. It changes no coin, and is never sent.
    pub fn insert_unseen(&mut self, transaction: Transaction, now_unix: u64) {
        let txid = transaction.compute_txid();
        self.insert(transaction);
        self.mark_seen(txid, now_unix);
        self.evict(txid, now_unix);
    }
}

#[cfg(test)]
mod tests;
