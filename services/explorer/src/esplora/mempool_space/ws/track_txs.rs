//! Updates for a list of tracked transactions.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use synod_explorer_index::explore::TxStatus;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use super::client::{Client, Fields, put};
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Transactions that a client may follow at once.
const MAX_TXS: usize = 100;

impl Client {
    /// Follows these transactions instead of those before; a list that is refused changes nothing.
    pub(super) fn follow_txs(
        &mut self,
        txids: &[String],
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        match read_txids(txids) {
            Ok(txs) => self.txs = txs,
            Err(text) => put(fields, "track-txs-error", &text)?,
        }
        Ok(())
    }

    /// Reports the transactions whose status has changed.
    pub(super) async fn report_txs(
        &mut self,
        snapshot: &mut Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let mut news = BTreeMap::new();
        for (txid, last_sent) in &self.txs {
            let state = state_of(snapshot, *txid).await?;
            if state != *last_sent {
                news.insert(*txid, state);
            }
        }
        if !news.is_empty() {
            put(fields, "tracked-txs", &news)?;
            self.txs.extend(news);
        }
        Ok(())
    }
}

fn read_txids(list: &[String]) -> Result<BTreeMap<Txid, Value>, String> {
    if list.len() > MAX_TXS {
        return Err(format!("at most {MAX_TXS} transactions can be tracked"));
    }
    let read = |text: &String| match parse::txid(text) {
        Ok(txid) => Ok((txid, Value::Null)),
        Err(refusal) => Err(format!("{text}: {}", refusal.text)),
    };
    list.iter().map(read).collect()
}

/// Returns whether a transaction is confirmed, where it would be mined, or what took its place.
async fn state_of(snapshot: &mut Snapshot, txid: Txid) -> Result<Value, Refusal> {
    let status = snapshot.tx_status(txid).await?;
    let mut state = json!({ "confirmed": matches!(status, Some(TxStatus::Confirmed { .. })) });
    if let Some(place) = snapshot.pool.projection().place_of(&txid) {
        state["position"] = json!({ "block": place.block, "vsize": place.vsize_before });
    }
    if status.is_none()
        && let Some(gone) = snapshot.gone_tx(txid, None).await?
        && let Some(by) = snapshot.replaced_by(&gone.transaction).await?
    {
        state["replacedBy"] = json!(by);
    }
    Ok(state)
}
