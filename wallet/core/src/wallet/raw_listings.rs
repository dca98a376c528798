//! Coins and transactions as Bitcoin Core's wallet reports them, including replaced transactions.

use std::{cmp::Reverse, sync::Arc};

use bdk_wallet::{
    bitcoin::{Amount, OutPoint, Script, Transaction, TxOut, Txid},
    chain::BlockId,
};

use super::Wallet;
use crate::psbt::KeychainPosition;

/// An unspent output.
#[derive(Debug, Clone)]
pub struct RawCoin {
    /// Where it is.
    pub outpoint: OutPoint,
    /// Its value and script.
    pub output: TxOut,
    /// Its key.
    pub key: KeychainPosition,
    /// Confirmations, 0 in the mempool.
    pub confirmations: u32,
    /// Whether it is a coinbase output that Bitcoin Core's wallet would not spend yet.
    pub is_immature: bool,
    /// Whether it is confirmed, or only this wallet could replace its transaction.
    pub is_trusted: bool,
    /// Whether it is frozen or reserved by a payment.
    pub is_locked: bool,
}

/// A transaction of the wallet, which may have been replaced.
#[derive(Debug, Clone)]
pub struct RawTransaction {
    /// Its id.
    pub txid: Txid,
    /// The transaction.
    pub transaction: Arc<Transaction>,
    /// Its confirmations, or the negated ones of a confirmed conflict.
    pub confirmations: i64,
    /// When it was first seen, or else the time of its block (Unix seconds).
    pub time: u64,
    /// Whether it is confirmed, in the mempool or about to be sent.
    pub is_active: bool,
    /// Whether it is confirmed, or only this wallet could replace it.
    pub is_trusted: bool,
    /// Whether it is a coinbase transaction that Bitcoin Core's wallet would not spend yet.
    pub is_immature: bool,
    /// What it spends of the wallet.
    pub sent: Amount,
    /// The key of each output that is the wallet's.
    pub keys: Vec<Option<KeychainPosition>>,
    /// The transactions that spend one of its inputs, and whether each is in the mempool.
    pub conflicts: Vec<(Txid, bool)>,
}

impl Wallet {
    /// Returns the last block that the wallet has seen.
    pub fn tip(&self) -> BlockId {
        self.blocks.tip()
    }

    /// Returns the key of a script of this wallet, and whether it has been paid.
    pub fn key_of(&self, script: &Script) -> Option<(KeychainPosition, bool)> {
        let &(keychain, index) = self.graph.index.index_of_spk(script.into())?;
        let is_used = self.graph.index.is_used(keychain, index);
        Some((KeychainPosition { keychain, index }, is_used))
    }

    /// Returns the unspent outputs, oldest first.
    pub fn raw_coins(&self) -> Vec<RawCoin> {
        let coins = self.view().coins.values().map(|coin| RawCoin {
            outpoint: coin.outpoint,
            output: coin.output.clone(),
            key: KeychainPosition {
                keychain: coin.keychain,
                index: coin.index,
            },
            confirmations: self.confirmations(coin.height),
            is_immature: self.awaits_maturity(coin.is_coinbase, coin.height),
            is_trusted: coin.height.is_some() || coin.is_own,
            is_locked: self.is_held(coin) || self.is_frozen(coin),
        });
        let mut coins: Vec<_> = coins.collect();
        coins.sort_by_key(|coin| (Reverse(coin.confirmations), coin.outpoint));
        coins
    }

    /// Returns the unspent outputs that are frozen or reserved by a payment. The change of a payment that is being sent is neither.
    pub fn locked_coins(&self) -> Vec<OutPoint> {
        self.view()
            .coins
            .values()
            .filter(|coin| self.held.contains(&coin.outpoint) || self.is_frozen(coin))
            .map(|coin| coin.outpoint)
            .collect()
    }

    /// Returns the ids of all transactions that [`Wallet::raw_transaction`] finds.
    pub fn raw_txids(&self) -> impl Iterator<Item = Txid> {
        let txids = self.graph.graph().full_txs().map(|node| node.txid);
        txids.filter(|txid| self.is_listed(*txid))
    }

    /// Returns a transaction that the network has had, or that is about to be sent.
    pub fn raw_transaction(&self, txid: Txid) -> Option<RawTransaction> {
        let graph = self.graph.graph();
        let node = graph.get_tx_node(txid).filter(|_| self.is_listed(txid))?;
        let (view, transaction) = (self.view(), &node.tx);
        let active = view.get(txid);
        let height = active.and_then(|it| it.height);
        let conflicts = graph.direct_conflicts(transaction).map(|(_, other)| other);
        let mut conflicts: Vec<Txid> = conflicts.filter(|it| self.is_listed(*it)).collect();
        conflicts.sort_unstable();
        conflicts.dedup();
        let mined_conflict = conflicts
            .iter()
            .filter_map(|it| view.get(*it)?.height)
            .min();
        let block_time = node.anchors.iter().map(|it| it.confirmation_time).min();
        let key = |output: &TxOut| Some(self.key_of(&output.script_pubkey)?.0);
        let conflicts = conflicts.into_iter();
        Some(RawTransaction {
            txid,
            transaction: Arc::clone(transaction),
            confirmations: i64::from(self.confirmations(height))
                - i64::from(self.confirmations(mined_conflict)),
            time: node.first_seen.or(block_time).unwrap_or_default(),
            is_active: active.is_some(),
            is_trusted: active.is_some_and(|it| it.height.is_some() || it.is_own),
            is_immature: self.awaits_maturity(transaction.is_coinbase(), height),
            sent: self.graph.index.sent_and_received(transaction, ..).0,
            keys: transaction.output.iter().map(key).collect(),
            conflicts: conflicts.map(|it| (it, self.is_unconfirmed(it))).collect(),
        })
    }

    /// Bitcoin Core's wallet spends a coinbase output one block later than consensus allows (`GetTxBlocksToMaturity`).
    pub(super) fn awaits_maturity(&self, is_coinbase: bool, height: Option<u32>) -> bool {
        is_coinbase && self.confirmations(height) <= self.coinbase_maturity()
    }

    fn is_listed(&self, txid: Txid) -> bool {
        self.view().get(txid).is_some() || self.was_accepted(txid)
    }
}
