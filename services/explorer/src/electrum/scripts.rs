//! The methods of `blockchain.scripthash`.

use serde_json::{Value, json};
use synod_explorer_index::explore::{HistoryEntry, TxStatus, Unspent};

use super::message::{Params, RpcResult};
use super::session::Session;

const SCRIPT_HASH: &str = "scripthash";

impl Session {
    pub(super) async fn balance(&mut self, params: &Params) -> RpcResult {
        let script = params.hash(SCRIPT_HASH)?;
        let sums = self.snapshot().await?.script_use(&script).await?;
        Ok(json!({ "confirmed": sums.confirmed_sat(), "unconfirmed": sums.pending_sat() }))
    }

    pub(super) async fn history(&mut self, params: &Params) -> RpcResult {
        let scripts = [params.hash(SCRIPT_HASH)?];
        let mut snapshot = self.snapshot().await?;
        let confirmed = self.subscriptions.confirmed(&mut snapshot, &scripts, 0);
        let confirmed = confirmed.await?.into_iter().flatten();
        let history = confirmed.chain(snapshot.pool.history(&scripts[0]));
        Ok(history.map(format_entry).collect())
    }

    pub(super) async fn mempool_history(&mut self, params: &Params) -> RpcResult {
        let script = params.hash(SCRIPT_HASH)?;
        let history = self.snapshot().await?.pool.history(&script);
        Ok(history.into_iter().map(format_entry).collect())
    }

    pub(super) async fn unspent(&mut self, params: &Params) -> RpcResult {
        let script = params.hash(SCRIPT_HASH)?;
        let unspent = self.snapshot().await?.unspent(&script).await?;
        Ok(unspent.iter().map(format_unspent).collect())
    }

    pub(super) async fn subscribe(&mut self, params: &Params) -> RpcResult {
        let script = params.hash(SCRIPT_HASH)?;
        let mut snapshot = self.snapshot().await?;
        let limit = self.config.max_subscriptions;
        self.subscriptions.add(script, &mut snapshot, limit).await
    }

    pub(super) fn unsubscribe(&mut self, params: &Params) -> RpcResult {
        Ok(json!(self.subscriptions.remove(&params.hash(SCRIPT_HASH)?)))
    }
}

fn format_entry(entry: HistoryEntry) -> Value {
    let mut item = json!({ "tx_hash": entry.txid.to_string(), "height": entry.height });
    if let Some(fee) = entry.fee_sat {
        item["fee"] = fee.into();
    }
    item
}

fn format_unspent(unspent: &Unspent) -> Value {
    let height = match unspent.status {
        TxStatus::Confirmed { number, .. } => number.height(),
        _ => 0,
    };
    json!({
        "tx_hash": unspent.outpoint.txid.to_string(),
        "tx_pos": unspent.outpoint.vout,
        "height": height,
        "value": unspent.value_sat,
    })
}
