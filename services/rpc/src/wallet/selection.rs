//! Coin selection, and the size and fee of a transaction before it is signed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use bitcoin::{Amount, OutPoint, TxOut, Txid, VarInt};

use super::keychains::Satisfaction;
use super::ledger::Ledger;
use super::typed_hash;

/// The weight of an input without scripts: an outpoint, a length byte and a sequence number.
pub(super) const EMPTY_INPUT_WEIGHT: u64 = 4 * 41;
/// Change of at least this amount is preferred: it is worth spending, and can pay for a fee bump.
const PREFERRED_CHANGE_SAT: i64 = 50_000;

/// An output that a transaction spends, or could spend.
#[derive(Clone, Copy)]
pub(super) struct Input {
    pub(super) outpoint: OutPoint,
    pub(super) value_sat: i64,
    pub(super) satisfaction: Satisfaction,
}

impl Input {
    /// Returns its value less the fee of spending it.
    pub(super) fn effective_value(&self, sat_kvb: u64) -> i64 {
        let weight =
            EMPTY_INPUT_WEIGHT + self.satisfaction.weight + u64::from(self.satisfaction.is_segwit);
        self.value_sat - fee_at(sat_kvb, weight.div_ceil(4))
    }
}

pub(super) fn input_value(inputs: &[Input]) -> i64 {
    inputs.iter().map(|input| input.value_sat).sum()
}

/// Converts satoshis; a negative number becomes 0.
pub(super) fn amount(satoshis: i64) -> Amount {
    Amount::from_sat(satoshis.try_into().unwrap_or(0))
}

pub(super) fn is_dust(output: &TxOut) -> bool {
    output.value < output.script_pubkey.minimal_non_dust()
}

/// Returns a fee in satoshis, rounded up. It saturates far enough below `i64::MAX` for sums of a few.
pub(super) fn fee_at(sat_kvb: u64, vsize: u64) -> i64 {
    sat_kvb.saturating_mul(vsize).div_ceil(1000).cast_signed()
}

/// Returns the most that a transaction weighs once it is signed.
pub(super) fn signed_weight(inputs: &[Input], outputs: &[TxOut]) -> u64 {
    let counts = VarInt::from(inputs.len()).size() + VarInt::from(outputs.len()).size();
    let base = 8 + counts + outputs.iter().map(TxOut::size).sum::<usize>();
    let is_segwit = inputs.iter().any(|input| input.satisfaction.is_segwit);
    // The marker, the flag, and the number of items of each witness.
    let witness = if is_segwit { 2 + inputs.len() } else { 0 };
    (4 * base + witness) as u64
        + inputs
            .iter()
            .map(|input| EMPTY_INPUT_WEIGHT + input.satisfaction.weight)
            .sum::<u64>()
}

/// Selects as few coins as reach `target` in effective value. The last one exceeds it by less than `change_cost` if there is
/// such a coin, and is otherwise the smallest that leaves the preferred change.
pub(super) fn select(
    coins: &[Input],
    sat_kvb: u64,
    mut target: i64,
    change_cost: i64,
) -> Option<Vec<Input>> {
    let mut coins: Vec<(i64, Input)> = coins
        .iter()
        .map(|coin| (coin.effective_value(sat_kvb), *coin))
        .collect();
    coins.retain(|(value, _)| *value > 0);
    coins.sort_by_key(|(value, _)| Reverse(*value));
    let mut selected = Vec::new();
    for (position, largest) in coins.iter().enumerate() {
        if largest.0 >= target {
            let smallest =
                |least: i64| coins[position..].iter().rfind(|(value, _)| *value >= least);
            let close = smallest(target).filter(|(value, _)| *value < target + change_cost);
            let last = close.or_else(|| smallest(target + change_cost + PREFERRED_CHANGE_SAT));
            selected.push(last.unwrap_or(largest).1);
            return Some(selected);
        }
        target -= largest.0;
        selected.push(largest.1);
    }
    None
}

impl Ledger {
    /// Returns the fee with which a transaction and its unconfirmed ancestors reach a rate.
    pub(super) fn required_fee(&self, inputs: &[Input], outputs: &[TxOut], sat_kvb: u64) -> i64 {
        let mut deficits = BTreeMap::new();
        for txid in self.with_ancestors(inputs.iter().map(|input| input.outpoint.txid).collect()) {
            let found = &self.mempool[&txid];
            deficits.insert(
                txid,
                fee_at(sat_kvb, found.entry.vsize.into()).saturating_sub(found.modified_fee_sat),
            );
        }
        // A package that reaches the rate is mined without this transaction, so its surplus does not count.
        let mut packages: Vec<_> = deficits
            .keys()
            .map(|txid| self.with_ancestors(vec![*txid]))
            .collect();
        packages.sort_by_key(BTreeSet::len);
        for package in packages {
            if package
                .iter()
                .filter_map(|txid| deficits.get(txid).copied())
                .fold(0, i64::saturating_add)
                <= 0
            {
                deficits.retain(|txid, _| !package.contains(txid));
            }
        }
        let deficit = deficits
            .into_values()
            .fold(0, i64::saturating_add)
            .clamp(0, fee_at(u64::MAX, 1));
        fee_at(sat_kvb, signed_weight(inputs, outputs).div_ceil(4)) + deficit
    }

    /// Returns those of the transactions that are in the mempool, with their ancestors there.
    fn with_ancestors(&self, mut pending: Vec<Txid>) -> BTreeSet<Txid> {
        let mut found = BTreeSet::new();
        while let Some(txid) = pending.pop() {
            if let Some(known) = self.mempool.get(&txid)
                && found.insert(txid)
            {
                pending.extend(
                    known
                        .entry
                        .depends
                        .iter()
                        .map(|parent| typed_hash::<Txid>(*parent)),
                );
            }
        }
        found
    }
}
