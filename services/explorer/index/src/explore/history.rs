//! Script histories in the order of the Electrum protocol: only ids and heights, for many scripts at once.

use std::collections::HashMap;

use miniscript::bitcoin::hashes::{HashEngine as _, sha256};
use synod_primitives::Txid;

use super::ExploreError;
use crate::pool::PoolView;
use crate::snapshot::Snapshot;
use crate::store::{HashPrefix, TxNumber};

/// Scripts in one statement.
const STRIDE: usize = 256;
/// The hash of a longer history is cached.
const MAX_UNCACHED: usize = 100;

/// A transaction of a script.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HistoryEntry {
    /// The transaction's id.
    pub txid: Txid,
    /// The height of its block. In the mempool it is 0, or -1 if a parent is in the mempool too.
    pub height: i64,
    /// Its fee, while it is in the mempool.
    pub fee_sat: Option<i64>,
}

/// Adds transactions to the hash that is a script's status.
pub fn hash_history(engine: &mut sha256::HashEngine, history: &[HistoryEntry]) {
    for entry in history {
        engine.input(format!("{}:{}:", entry.txid, entry.height).as_bytes());
    }
}

impl Snapshot {
    /// Returns the hash state after a script's confirmed transactions; `None` if there are more than `limit`.
    pub async fn hashed_history(
        &mut self,
        script: &[u8; 32],
        limit: usize,
    ) -> Result<Option<sha256::HashEngine>, ExploreError> {
        let (mut height, mut length, mut engine) = (0, 0, sha256::HashEngine::default());
        if let Some((tip, known, state)) = self.reader.caches.histories.get(script)
            && known <= limit
            && self
                .highest_common(vec![(tip.height, tip.hash)])
                .await?
                .is_some()
        {
            (height, length, engine) = (tip.height + 1, known, state);
        }
        let scripts = [*script];
        let found = self.confirmed_histories(&scripts, height, limit - length);
        let Some(histories) = found.await? else {
            return Ok(None);
        };
        for history in &histories {
            hash_history(&mut engine, history);
            length += history.len();
        }
        if length > MAX_UNCACHED {
            let entry = (self.tip, length, engine.clone());
            self.reader.caches.histories.insert(*script, entry);
        }
        Ok(Some(engine))
    }

    /// Lists the confirmed transactions of each of some distinct scripts from a height on, in the order of the chain. Returns `None` if
    /// there are more than `limit` in total.
    pub async fn confirmed_histories(
        &mut self,
        scripts: &[[u8; 32]],
        height: u32,
        limit: usize,
    ) -> Result<Option<Vec<Vec<HistoryEntry>>>, ExploreError> {
        if height == 0 {
            let sums = self.reader.stats_of_scripts(scripts).await?;
            match sums
                .values()
                .map(|it| it.tx_count.unsigned_abs())
                .sum::<u64>()
            {
                0 => return Ok(Some(vec![Vec::new(); scripts.len()])),
                count if count > limit as u64 => return Ok(None),
                _ => {}
            }
        }
        let mut prefixes: Vec<HashPrefix> = scripts.iter().map(HashPrefix::of).collect();
        prefixes.sort_unstable();
        prefixes.dedup();
        let range = TxNumber::new(height, 0)..TxNumber::new(self.tip.height + 1, 0);
        let mut rows = Vec::new();
        for part in self.reader.parts_from(height).await? {
            for some in prefixes.chunks(STRIDE) {
                let most = limit + 1 - rows.len();
                let found = self
                    .reader
                    .script_positions(part, some, range.clone(), most);
                rows.extend(found.await?);
                if rows.len() > limit {
                    return Ok(None);
                }
            }
        }
        rows.sort_unstable();
        let numbers: Vec<TxNumber> = rows.iter().map(|(_, number)| *number).collect();
        let txids = self.reader.txids(&numbers).await?;
        let history = |script| history_of(HashPrefix::of(script), &rows, &txids);
        Ok(Some(scripts.iter().map(history).collect()))
    }
}

/// Selects the rows of one script from sorted rows.
fn history_of(
    script: HashPrefix,
    rows: &[(HashPrefix, TxNumber)],
    txids: &HashMap<TxNumber, Txid>,
) -> Vec<HistoryEntry> {
    let first = rows.partition_point(|(other, _)| *other < script);
    let own = rows[first..].iter().take_while(|(it, _)| *it == script);
    own.filter_map(|(_, number)| {
        Some(HistoryEntry {
            txid: *txids.get(number)?,
            height: number.height().into(),
            fee_sat: None,
        })
    })
    .collect()
}

impl PoolView {
    /// Lists a script's transactions: those of height 0, then those of height -1, each by their ids as displayed.
    pub fn history(&self, script: &[u8; 32]) -> Vec<HistoryEntry> {
        let entries = self.of_script(script).map(|entry| {
            let mut inputs = entry.transaction.inputs().iter();
            let has_parent = inputs.any(|input| self.get(&input.prevout.txid).is_some());
            HistoryEntry {
                txid: entry.transaction.txid(),
                height: -i64::from(has_parent),
                fee_sat: Some(entry.fee_sat),
            }
        });
        let mut history: Vec<HistoryEntry> = entries.collect();
        history.sort_unstable_by_key(|entry| {
            let mut displayed = entry.txid.to_bytes();
            displayed.reverse();
            (-entry.height, displayed)
        });
        history
    }
}
