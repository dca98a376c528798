//! Confirmations, trust and unspent outputs, by Bitcoin Core's rules.

use std::collections::BTreeSet;

use bitcoin::{OutPoint, Transaction, TxOut, Txid};

use super::ledger::{Ledger, Record};
use crate::error::{Code, Result};

/// An unspent output of a transaction in the chain or the mempool.
pub(super) struct Coin<'a> {
    pub(super) outpoint: OutPoint,
    pub(super) output: &'a TxOut,
    pub(super) confirmations: i64,
    pub(super) is_trusted: bool,
    pub(super) is_immature: bool,
}

/// What a [`Coin`] keeps while the chain grows.
pub(super) struct Unspent {
    /// The position of its transaction among the wallet's.
    position: usize,
    vout: u32,
    is_trusted: bool,
}

/// Returns the value of outputs in satoshis.
pub(super) fn total<'a>(outputs: impl IntoIterator<Item = &'a TxOut>) -> i64 {
    let values = outputs
        .into_iter()
        .map(|output| i64::try_from(output.value.to_sat()).unwrap_or(i64::MAX));
    values.fold(0, i64::saturating_add)
}

impl Ledger {
    pub(super) fn find(&self, txid: Txid) -> Result<&Record> {
        self.get(txid).ok_or_else(|| {
            Code::INVALID_ADDRESS_OR_KEY.error("Invalid or non-wallet transaction id")
        })
    }

    /// Returns the confirmations of a transaction, or the negated ones of a conflicting block.
    pub(super) fn confirmations(&self, record: &Record) -> i64 {
        let depth = |height: u32| i64::from(self.height) - i64::from(height) + 1;
        match (record.confirmed, record.conflict) {
            (Some((block, _)), _) => depth(block.height),
            (None, Some(block)) => -depth(block.height),
            (None, None) => 0,
        }
    }

    /// Core's wallet spends a coinbase output one block later than consensus allows.
    pub(super) fn is_immature(&self, record: &Record) -> bool {
        record.transaction.is_coinbase() && self.confirmations(record) <= i64::from(self.maturity)
    }

    /// Returns whether a transaction is confirmed, or in the mempool where only this wallet could replace it.
    pub(super) fn is_trusted(&self, record: &Record) -> bool {
        let (mut pending, mut seen) = (vec![record], BTreeSet::new());
        while let Some(record) = pending.pop() {
            if record.confirmed.is_some() || !seen.insert(record.txid) {
                continue;
            }
            if !self.mempool.contains_key(&record.txid)
                || !self.owns_all_inputs(&record.transaction)
            {
                return false;
            }
            pending.extend(
                record
                    .transaction
                    .input
                    .iter()
                    .filter_map(|input| self.get(input.previous_output.txid)),
            );
        }
        true
    }

    pub(super) fn owns_all_inputs(&self, transaction: &Transaction) -> bool {
        transaction
            .input
            .iter()
            .all(|input| self.own_output(input.previous_output).is_some())
    }

    /// Returns an output of one of the wallet's transactions, spent or not.
    pub(super) fn output(&self, outpoint: OutPoint) -> Option<&TxOut> {
        self.get(outpoint.txid)?
            .transaction
            .output
            .get(outpoint.vout as usize)
    }

    pub(super) fn own_output(&self, outpoint: OutPoint) -> Option<&TxOut> {
        self.output(outpoint)
            .filter(|output| self.keychains.contains(&output.script_pubkey))
    }

    /// Returns what the wallet's inputs exceed the outputs by, which Core calls the fee; `None` if it has no inputs.
    pub(super) fn fee(&self, transaction: &Transaction) -> Option<i64> {
        let debit = total(
            transaction
                .input
                .iter()
                .filter_map(|input| self.own_output(input.previous_output)),
        );
        (debit > 0).then(|| debit - total(&transaction.output))
    }

    /// Returns whether an unconfirmed transaction may still confirm. It need not be in the mempool.
    pub(super) fn is_pending(&self, record: &Record) -> bool {
        self.confirmations(record) == 0
            && !record.is_abandoned
            && !self.mempool_conflicts.contains_key(&record.txid)
    }

    pub(super) fn is_spent(&self, outpoint: OutPoint) -> bool {
        let spenders = self.spenders.get(&outpoint).into_iter().flatten();
        spenders
            .filter_map(|txid| self.get(*txid))
            .any(|spender| spender.confirmed.is_some() || self.is_pending(spender))
    }

    /// Returns the unspent outputs, oldest first.
    pub(super) fn coins(&self) -> Vec<Coin<'_>> {
        let unspent = self.unspent.get_or_init(|| self.find_unspent());
        let coins = unspent.iter().map(|unspent| {
            let record = &self.records[unspent.position];
            Coin {
                outpoint: OutPoint::new(record.txid, unspent.vout),
                output: &record.transaction.output[unspent.vout as usize],
                confirmations: self.confirmations(record),
                is_trusted: unspent.is_trusted,
                is_immature: self.is_immature(record),
            }
        });
        coins.collect()
    }

    fn find_unspent(&self) -> Vec<Unspent> {
        let mut unspent = Vec::new();
        for (position, record) in self.records.iter().enumerate() {
            if record.confirmed.is_none() && !self.mempool.contains_key(&record.txid) {
                continue;
            }
            for (vout, output) in (0..).zip(&record.transaction.output) {
                let outpoint = OutPoint::new(record.txid, vout);
                if self.keychains.contains(&output.script_pubkey) && !self.is_spent(outpoint) {
                    unspent.push(Unspent {
                        position,
                        vout,
                        is_trusted: self.is_trusted(record),
                    });
                }
            }
        }
        unspent
    }
}
