//! A transaction as a payment: its direction, its recipients and its conflicts.

use std::cell::LazyCell;

use bdk_wallet::bitcoin::{Amount, OutPoint, Script, Transaction, TxOut, Txid};

use super::{Sibling, Wallet};
use crate::stake::{StakeOwner, StakeProgram};

/// Who pays whom.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// Others pay the wallet.
    Incoming,
    /// The wallet pays others.
    Outgoing,
    /// The wallet pays only itself, its own stake or its owner's other descriptors.
    Internal,
}

/// What the wallet knows about the way of a transaction through the network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// Its block's height.
    pub height: Option<u32>,
    /// When it was first seen unconfirmed, else its block's time (Unix seconds).
    pub time: Option<u64>,
    /// The fee in satoshis, where the wallet knows all inputs.
    pub fee_sat: Option<u64>,
    /// The transactions that spend one of its coins, and that count or that the network once had.
    pub conflicts: Vec<Txid>,
}

impl Wallet {
    /// Returns the direction of a transaction and its recipients by output index. Stake of `owner` counts as the wallet's.
    pub fn recipients<'t>(
        &self,
        transaction: &'t Transaction,
        owner: Option<&StakeOwner>,
    ) -> (Direction, Vec<(u32, &'t TxOut)>) {
        let is_own = |script: &Script| {
            let stake = StakeProgram::of_script(script).zip(owner);
            self.graph.index.index_of_spk(script.to_owned()).is_some()
                || stake.is_some_and(|(stake, owner)| stake.owner == owner.hash())
        };
        let inputs = transaction.input.iter();
        let spends_sibling = inputs
            .clone()
            .any(|input| self.has_sibling(&Sibling::Coin(input.previous_output)));
        let mut spent = inputs.filter_map(|it| self.graph.graph().get_txout(it.previous_output));
        let outputs = (0..).zip(&transaction.output);
        let outputs =
            outputs.filter(|(_, it)| it.value > Amount::ZERO || !it.script_pubkey.is_op_return());
        let mut outputs: Vec<(u32, &TxOut)> = outputs.collect();
        let own = outputs.iter().filter(|(_, it)| is_own(&it.script_pubkey));
        let own: Vec<(u32, &TxOut)> = own.copied().collect();
        if !own.is_empty() && !spends_sibling && !spent.any(|it| is_own(&it.script_pubkey)) {
            return (Direction::Incoming, own);
        }
        outputs.retain(|(_, output)| {
            is_own(&output.script_pubkey)
                || !self.has_sibling(&Sibling::Change(output.script_pubkey.clone()))
        });
        let txid = LazyCell::new(|| transaction.compute_txid());
        let is_sibling = |vout: u32| {
            !self.siblings.is_empty()
                && self.has_sibling(&Sibling::Coin(OutPoint::new(*txid, vout)))
        };
        let is_kept = |(vout, it): &(u32, &TxOut)| is_own(&it.script_pubkey) || is_sibling(*vout);
        let direction = if outputs.iter().all(is_kept) {
            Direction::Internal
        } else {
            Direction::Outgoing
        };
        outputs.retain(|(_, it)| !self.is_change(&it.script_pubkey));
        (direction, if outputs.is_empty() { own } else { outputs })
    }

    /// Returns how far a transaction has come; it need not be one that the wallet stores.
    pub fn progress(&self, txid: Txid, transaction: &Transaction) -> Progress {
        let (graph, known) = (self.graph.graph(), self.view().get(txid));
        let first_seen = graph.get_tx_node(txid).and_then(|node| node.first_seen);
        let conflicts = graph.direct_conflicts(transaction).map(|(_, other)| other);
        let conflicts = conflicts.filter(|it| self.is_canonical(*it) || self.was_accepted(*it));
        let mut conflicts: Vec<Txid> = conflicts.collect();
        conflicts.sort();
        conflicts.dedup();
        Progress {
            height: known.and_then(|it| it.height),
            time: first_seen.or(known.and_then(|it| it.time)),
            fee_sat: graph.calculate_fee(transaction).ok().map(Amount::to_sat),
            conflicts,
        }
    }

    /// Returns whether syncs follow a transaction: they do if it pays or spends from one of the wallet's addresses, which
    /// an unbonding, for example, does not.
    pub fn is_followed(&self, txid: Txid) -> bool {
        let spends = |known: std::sync::Arc<Transaction>| self.spends_own_coins(&known);
        self.graph.index.txouts_in_tx(txid).next().is_some()
            || self.graph.graph().get_tx(txid).is_some_and(spends)
    }
}
