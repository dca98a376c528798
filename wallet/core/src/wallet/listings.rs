//! Balance, coins and history in plain types.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Address, Amount, OutPoint, Txid, hashes::Hash as _},
};
use serde::Serialize;

use super::{
    Wallet,
    view::{CanonicalTransaction, Coin},
};
use crate::{NETWORK, USUAL_COINBASE_MATURITY};

/// What a wallet holds, in satoshis.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Balance {
    /// Confirmed and mature.
    pub confirmed_sat: u64,
    /// Unconfirmed, from the wallet's own payments: change, and what it paid to itself.
    pub pending_change_sat: u64,
    /// Unconfirmed payments from others.
    pub pending_sat: u64,
    /// Mined, but not mature yet.
    pub immature_sat: u64,
    /// Of the first two, what payments in the making hold: PSBTs that are out to be signed, and payments
    /// that have not reached the network.
    pub held_sat: u64,
    /// Of the first two, what the owner has frozen and no payment has reserved.
    pub frozen_sat: u64,
    /// What can be spent now: the first two without what is reserved or frozen.
    pub spendable_sat: u64,
    /// The sum of the first four.
    pub total_sat: u64,
}

/// One unspent output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CoinView {
    /// Where it is.
    pub outpoint: OutPoint,
    /// Its address.
    pub address: String,
    /// Satoshis.
    pub amount_sat: u64,
    /// Whether it is change.
    pub is_change: bool,
    /// The address index.
    pub index: u32,
    /// Confirmations, 0 in the mempool.
    pub confirmations: u32,
    /// Whether it may be spent by this wallet now.
    pub is_spendable: bool,
    /// Whether its owner has frozen it: only payments that name it use it.
    pub is_frozen: bool,
}

/// Where a transaction is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum TransactionState {
    /// In a block.
    Confirmed,
    /// In the mempool.
    Pending,
    /// Signed and stored here; it has not reached the network.
    Unsent,
}

/// One transaction of the wallet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HistoryEntry {
    /// The transaction.
    pub txid: Txid,
    /// What the wallet gained or lost with it, in satoshis, fee included.
    pub net_sat: i64,
    /// What it pays to the wallet, in satoshis.
    pub received_sat: u64,
    /// What it spends of the wallet, in satoshis.
    pub sent_sat: u64,
    /// The fee, known where all inputs are the wallet's own.
    pub fee_sat: Option<u64>,
    /// Confirmations, 0 in the mempool.
    pub confirmations: u32,
    /// The height of its block.
    pub height: Option<u32>,
    /// The time of its block, or when it was first seen in the mempool (Unix seconds).
    pub time: Option<u64>,
    /// Where it is.
    pub state: TransactionState,
}

impl Wallet {
    /// Returns the balance.
    pub fn balance(&self) -> Balance {
        let mut balance = Balance::default();
        for coin in self.view().coins.values() {
            let sat = coin.output.value.to_sat();
            balance.total_sat += sat;
            let part = match coin.height {
                _ if !self.is_mature(coin) => {
                    balance.immature_sat += sat;
                    continue;
                }
                None if !coin.is_own && !coin.is_unsent => {
                    balance.pending_sat += sat;
                    continue;
                }
                None => &mut balance.pending_change_sat,
                Some(_) => &mut balance.confirmed_sat,
            };
            *part += sat;
            let standing = if self.is_spendable(coin) {
                &mut balance.spendable_sat
            } else if self.is_held(coin) {
                &mut balance.held_sat
            } else {
                &mut balance.frozen_sat
            };
            *standing += sat;
        }
        balance
    }

    /// Returns the unspent outputs, oldest first.
    pub fn coins(&self) -> Vec<CoinView> {
        let coins = self.view().coins.values();
        let mut coins: Vec<_> = coins.map(|coin| self.coin_view(coin)).collect();
        coins.sort_by(|a, b| {
            b.confirmations
                .cmp(&a.confirmations)
                .then(a.outpoint.cmp(&b.outpoint))
        });
        coins
    }

    /// Returns the outpoints of the unspent outputs, in ascending order.
    pub fn outpoints(&self) -> Vec<OutPoint> {
        self.view().coins.keys().copied().collect()
    }

    /// Returns one unspent output.
    pub fn find_coin(&self, outpoint: OutPoint) -> Option<CoinView> {
        self.view()
            .coins
            .get(&outpoint)
            .map(|coin| self.coin_view(coin))
    }

    /// Returns the transactions, newest first; if the wallet was loaded from a checkpoint, those after it.
    pub fn history(&self) -> Vec<HistoryEntry> {
        let known = self
            .view()
            .transactions
            .values()
            .filter(|known| self.is_recent(known.height));
        let mut entries: Vec<_> = known.map(|known| self.history_entry(known)).collect();
        entries.sort_by(|a, b| {
            (a.confirmations, b.time, b.txid).cmp(&(b.confirmations, a.time, a.txid))
        });
        entries
    }

    /// As [`Self::find_history_entry`], among the transactions that [`Self::history`] returns.
    pub fn find_recent_entry(&self, txid: Txid) -> Option<HistoryEntry> {
        let known = self.view().get(txid)?;
        self.is_recent(known.height)
            .then(|| self.history_entry(known))
    }

    pub(super) fn is_recent(&self, height: Option<u32>) -> bool {
        height.is_none() || height > self.checkpoint_height()
    }

    /// Returns one transaction of the history.
    pub fn find_history_entry(&self, txid: Txid) -> Option<HistoryEntry> {
        self.view().get(txid).map(|known| self.history_entry(known))
    }

    /// Returns the height and id of the newest transaction that is confirmed at or below a height.
    pub fn last_confirmed(&self, height: u32) -> Option<(u32, Txid)> {
        let end = (height, Txid::from_byte_array([u8::MAX; 32]));
        self.view().confirmed.range(..=end).next_back().copied()
    }

    fn history_entry(&self, known: &CanonicalTransaction) -> HistoryEntry {
        let index = &self.graph.index;
        let (sent, received) = index.sent_and_received(&known.transaction, ..);
        let fee = self.graph.graph().calculate_fee(&known.transaction);
        HistoryEntry {
            txid: known.txid,
            net_sat: received.to_sat().cast_signed() - sent.to_sat().cast_signed(),
            received_sat: received.to_sat(),
            sent_sat: sent.to_sat(),
            fee_sat: fee.ok().map(Amount::to_sat),
            confirmations: self.confirmations(known.height),
            height: known.height,
            time: known.time,
            state: match known.height {
                Some(_) => TransactionState::Confirmed,
                None if known.is_unsent => TransactionState::Unsent,
                None => TransactionState::Pending,
            },
        }
    }

    pub(super) fn confirmations(&self, height: Option<u32>) -> u32 {
        height.map_or(0, |height| (self.height() + 1).saturating_sub(height))
    }

    /// Returns the confirmations that a coinbase output needs before the next block may spend it.
    pub fn coinbase_maturity(&self) -> u32 {
        let said = self.position().coinbase_maturity;
        said.unwrap_or(USUAL_COINBASE_MATURITY)
    }

    pub(super) fn is_mature(&self, coin: &Coin) -> bool {
        !coin.is_coinbase || self.confirmations(coin.height) >= self.coinbase_maturity()
    }

    /// Returns whether a payment may use a coin now. Unconfirmed payments from others are left alone, since their
    /// senders could still take them back, and so is the change of a payment that has not been sent.
    pub(super) fn is_spendable(&self, coin: &Coin) -> bool {
        self.is_usable(coin, false)
    }

    /// As `is_spendable`, where the caller may want unconfirmed payments from others too.
    pub(super) fn is_usable(&self, coin: &Coin, unconfirmed: bool) -> bool {
        self.is_mature(coin)
            && (coin.height.is_some() || coin.is_own || unconfirmed)
            && !self.is_held(coin)
            && !self.is_frozen(coin)
    }

    /// Returns whether a payment in the making holds a coin, or has yet to bring it to the network.
    pub(super) fn is_held(&self, coin: &Coin) -> bool {
        coin.is_unsent || self.held.contains(&coin.outpoint)
    }

    fn coin_view(&self, coin: &Coin) -> CoinView {
        let address = Address::from_script(&coin.output.script_pubkey, NETWORK);
        CoinView {
            outpoint: coin.outpoint,
            address: address
                .map(|address| address.to_string())
                .unwrap_or_default(),
            amount_sat: coin.output.value.to_sat(),
            is_change: coin.keychain == KeychainKind::Internal,
            index: coin.index,
            confirmations: self.confirmations(coin.height),
            is_spendable: self.is_spendable(coin),
            is_frozen: self.is_frozen(coin),
        }
    }
}
