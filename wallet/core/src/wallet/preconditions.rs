//! The preconditions of an unsigned transaction, to detect that it has become invalid between its review and its signature.

use std::collections::BTreeMap;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{OutPoint, Transaction, Txid},
};

use super::Wallet;

/// The part of a wallet's state that a transaction relies on. It may be signed as long as this is the same.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Preconditions {
    /// Its unspent coins.
    coins: BTreeMap<OutPoint, CoinState>,
    /// Whether another transaction pays its change address.
    is_change_used: bool,
    /// Whether the transaction that it replaces is unconfirmed, and the payments that depend on that.
    replaced: Option<(bool, Vec<Txid>)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct CoinState {
    is_held: bool,
    is_frozen: bool,
    is_mature: bool,
}

impl Wallet {
    /// Returns what a transaction relies on; `instead_of` is the one that it replaces.
    pub fn preconditions(&self, unsigned: &Transaction, instead_of: Option<Txid>) -> Preconditions {
        let inputs = unsigned.input.iter().map(|input| input.previous_output);
        let coins = inputs.filter_map(|coin| self.view().coins.get(&coin));
        let coins = coins.map(|coin| {
            let state = CoinState {
                is_held: self.is_held(coin),
                is_frozen: self.frozen.contains(&coin.outpoint),
                is_mature: self.is_mature(coin),
            };
            (coin.outpoint, state)
        });
        let index = &self.graph.index;
        let outputs = unsigned.output.iter();
        let mut own = outputs.filter_map(|it| index.index_of_spk(it.script_pubkey.clone()));
        Preconditions {
            coins: coins.collect(),
            is_change_used: own.any(|(keychain, number)| {
                *keychain == KeychainKind::Internal && !self.is_change_free(*number)
            }),
            replaced: instead_of
                .map(|txid| (self.is_unconfirmed(txid), self.dependent_payments(txid))),
        }
    }

    /// Returns whether a transaction is confirmed, unconfirmed or waiting to be sent.
    pub fn is_canonical(&self, txid: Txid) -> bool {
        self.view().get(txid).is_some()
    }

    /// Returns whether a known transaction never reached the network and will not be sent, such as a refused payment.
    pub fn is_discarded(&self, txid: Txid) -> bool {
        let node = self.graph.graph().get_tx_node(txid);
        node.is_some_and(|node| node.last_seen.is_none() && node.anchors.is_empty())
            && !self.is_unsent(txid)
            && !self.is_canonical(txid)
    }

    /// Returns whether the network has ever accepted a transaction.
    pub fn was_accepted(&self, txid: Txid) -> bool {
        let node = self.graph.graph().get_tx_node(txid);
        node.is_some_and(|node| node.last_seen.is_some() || !node.anchors.is_empty())
    }
}
