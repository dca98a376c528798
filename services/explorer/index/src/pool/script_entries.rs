//! The mempool's transactions of one script, with their sums, so that a balance costs the same however many wait.

use std::collections::BTreeSet;

use synod_primitives::{TxOut, Txid};

use super::{PoolEntry, PoolView, script_key};
use crate::store::ScriptStats;

/// What the mempool does to a script.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct PoolSums {
    /// Of its transactions.
    pub stats: ScriptStats,
    /// Their outputs to the script that the mempool does not spend.
    pub unspent_count: i64,
}

impl PoolSums {
    /// Adds other sums, or subtracts them with a sign of -1.
    pub(super) fn apply(&mut self, other: Self, sign: i64) {
        self.stats.tx_count += sign * other.stats.tx_count;
        self.stats.funded_count += sign * other.stats.funded_count;
        self.stats.funded_sat += sign * other.stats.funded_sat;
        self.stats.spent_count += sign * other.stats.spent_count;
        self.stats.spent_sat += sign * other.stats.spent_sat;
        self.unspent_count += sign * other.unspent_count;
    }
}

/// The transactions of a script.
#[derive(Clone, Default, Debug)]
pub(super) struct ScriptEntries {
    /// With their arrival numbers.
    pub(super) ids: BTreeSet<(u64, Txid)>,
    pub(super) sums: PoolSums,
}

impl PoolView {
    /// Returns what a transaction adds to each of its scripts, beside the other transactions of this view.
    pub(super) fn effects(&self, entry: &PoolEntry) -> Vec<PoolSums> {
        let mut one = PoolSums::default();
        one.stats.tx_count = 1;
        let mut effects = vec![one; entry.scripts.len()];
        let index_of = |output: &TxOut| {
            entry
                .scripts
                .binary_search(&script_key(&output.script_pubkey))
        };
        for (vout, output) in (0..).zip(entry.transaction.outputs()) {
            if let Ok(index) = index_of(output) {
                let spender = self.spender(&entry.transaction.outpoint(vout));
                effects[index].stats.funded_count += 1;
                effects[index].stats.funded_sat += output.value.sat();
                effects[index].unspent_count += i64::from(spender.is_none());
            }
        }
        for (input, prevout) in entry.transaction.inputs().iter().zip(&entry.prevouts) {
            if let Ok(index) = index_of(prevout) {
                effects[index].stats.spent_count += 1;
                effects[index].stats.spent_sat += prevout.value.sat();
                effects[index].unspent_count -= i64::from(self.get(&input.prevout.txid).is_some());
            }
        }
        effects
    }
}
