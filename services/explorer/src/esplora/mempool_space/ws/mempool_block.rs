//! The transactions of a projected block, and how they change.

use std::collections::HashMap;

use serde_json::{Value, json};
use synod_explorer_index::pool::PoolEntry;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use super::client::{Client, Fields, put};
use crate::state::refusal::Refusal;

/// A projected block as a client knows it.
pub(super) struct KnownBlock {
    index: usize,
    /// Fee rates by transaction; `None` before the first update.
    rates: Option<HashMap<Txid, f64>>,
}

impl KnownBlock {
    pub(super) fn new(index: usize) -> Self {
        Self { index, rates: None }
    }
}

/// Describes a transaction as mempool.space does: id, fee, virtual bytes, value, fee rate, flags, when it was seen.
fn compressed(entry: &PoolEntry, rate: f64) -> Value {
    let outputs = entry.transaction.outputs().iter();
    let value: i64 = outputs.map(|it| it.value.sat()).sum();
    json!([
        entry.transaction.txid(),
        entry.fee_sat,
        entry.vsize(),
        value,
        rate,
        0,
        entry.seen_at,
    ])
}

impl Client {
    /// Reports the transactions of the tracked block: all of them at first, then the changes.
    pub(super) fn report_mempool_block(
        &mut self,
        snapshot: &Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let Some(known) = &mut self.mempool_block else {
            return Ok(());
        };
        let pool = &snapshot.pool;
        let projection = pool.projection();
        let rounded = |rate: f64| (rate * 100.0).round() / 100.0;
        let members = projection.of_block(known.index);
        let now: HashMap<Txid, f64> = members.map(|(txid, rate)| (*txid, rounded(rate))).collect();
        let describe = |(txid, rate): (&Txid, &f64)| Some(compressed(pool.get(txid)?, *rate));
        let mut message = json!({ "index": known.index, "sequence": pool.sequence });
        match &known.rates {
            None => {
                message["blockTransactions"] = now.iter().filter_map(describe).collect();
            }
            Some(before) => {
                let added = now.iter().filter(|(txid, _)| !before.contains_key(*txid));
                let removed = before.keys().filter(|txid| !now.contains_key(*txid));
                let changed = now
                    .iter()
                    .filter(|(txid, rate)| before.get(*txid).is_some_and(|before| before != *rate));
                let delta = json!({
                    "added": added.filter_map(describe).collect::<Vec<_>>(),
                    "removed": removed.collect::<Vec<_>>(),
                    "changed": changed.map(|(txid, rate)| json!([txid, rate, 0])).collect::<Vec<_>>(),
                });
                if before == &now {
                    return Ok(());
                }
                message["delta"] = delta;
            }
        }
        known.rates = Some(now);
        put(fields, "projected-block-transactions", &message)
    }
}
