//! Which label applies to a transaction or coin.

use std::{collections::BTreeMap, fmt::Display};

use synod_wallet_core::{
    bitcoin::Txid,
    wallet::{CoinView, HistoryEntry},
};

/// A wallet's labels, and how they apply to its coins and to some transactions.
#[derive(Debug, Clone, Default)]
pub struct Labels {
    /// By address, transaction or coin.
    pub(crate) by_reference: BTreeMap<String, String>,
    /// The labels of the addresses that a transaction pays.
    pub(crate) of_paid_address: BTreeMap<Txid, String>,
}

impl Labels {
    /// Returns the label of an address.
    pub fn of_address(&self, address: &str) -> Option<&str> {
        self.by_reference.get(address).map(String::as_str)
    }

    /// Returns a transaction's own label.
    pub fn of_txid(&self, txid: Txid) -> Option<&str> {
        self.by_reference.get(&txid.to_string()).map(String::as_str)
    }

    /// Returns a transaction's label, else that of its address.
    pub fn of_transaction(&self, entry: &HistoryEntry) -> Option<&str> {
        let own = self.by_reference.get(&entry.txid.to_string());
        own.or_else(|| self.of_paid_address.get(&entry.txid))
            .map(String::as_str)
    }

    /// Returns an output's own label, else that of its address.
    pub fn of_output(&self, txid: impl Display, vout: u32, address: Option<&str>) -> Option<&str> {
        let own = self.by_reference.get(&format!("{txid}:{vout}"));
        own.map(String::as_str)
            .or_else(|| self.of_address(address?))
    }

    /// Returns a coin's label, else that of its address or transaction.
    pub fn of_coin(&self, coin: &CoinView) -> Option<&str> {
        let (txid, vout) = (coin.outpoint.txid, coin.outpoint.vout);
        let own = self.of_output(txid, vout, Some(&coin.address));
        own.or_else(|| self.of_txid(txid))
    }
}
