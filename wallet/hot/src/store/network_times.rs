//! When transactions were first seen by the clock of a network of `synod up`. The wallet orders them by the machine's.

use std::collections::HashMap;

use serde_json::json;
use synod_wallet_core::bitcoin::{Txid, hex::DisplayHex as _};

use super::{Batch, ChangeSet, Store, StoreError, row};
use crate::clock::Times;

/// Adds the network's time of the transactions that a change set has seen first.
pub(super) fn insert(batch: &mut Batch, changes: Option<&ChangeSet>, now: Times) {
    let Some(changes) = changes.filter(|_| now.is_moved()) else {
        return;
    };
    let seen = changes.tx_graph.first_seen.keys();
    let rows = Vec::from_iter(seen.map(|txid| (*txid, now.network.cast_signed())));
    let statement = (
        "INSERT OR IGNORE INTO network_times (txid, first_seen) ",
        "",
    );
    batch.add_rows(statement, &rows, |row, (txid, time)| {
        row.push_bind(&txid[..]).push_bind(*time);
    });
}

impl Store {
    /// Returns the times of those transactions that were first seen while the network's time was not the machine's.
    pub(crate) async fn network_times(
        &self,
        txids: &[Txid],
    ) -> Result<HashMap<Txid, u64>, StoreError> {
        if txids.is_empty() || !self.clock.is_network() {
            return Ok(HashMap::new());
        }
        let query = "SELECT txid, first_seen FROM json_each(?) CROSS JOIN network_times ON txid = unhex(value)";
        let txids = Vec::from_iter(txids.iter().map(|txid| txid[..].to_lower_hex_string()));
        let rows: Vec<(Vec<u8>, u64)> = sqlx::query_as(query)
            .bind(json!(txids).to_string())
            .fetch_all(&mut *self.connection().await?)
            .await?;
        rows.iter()
            .map(|(txid, time)| Ok((row::hash("network_times", "txid", txid)?, *time)))
            .collect()
    }

    /// Records that the network had transactions before the wallet saw them. A later time changes nothing.
    pub(crate) async fn backdate(&self, times: &[(Txid, u64)]) -> Result<(), StoreError> {
        let update = "UPDATE network_times SET first_seen = min(first_seen, value ->> 1) \
            FROM json_each(?) WHERE txid = unhex(value ->> 0)";
        let rows = times.iter();
        let rows = Vec::from_iter(rows.map(|(txid, time)| (txid[..].to_lower_hex_string(), time)));
        self.run(sqlx::query(update).bind(json!(rows).to_string()))
            .await?;
        Ok(())
    }
}
