//! Updates for a tracked transaction or address.

use std::collections::BTreeSet;

use serde::Serialize;
use serde_json::json;
use synod_explorer_index::explore::{TxStatus, TxView};
use synod_explorer_index::snapshot::Snapshot;

use super::client::{Client, Fields, put};
use super::updates::Seen;
use crate::esplora::mempool_space::cpfp::CpfpBody;
use crate::state::refusal::Refusal;
use crate::views::bodies::TxBody;

/// Transactions of an address in each list of a message; with more, the address is listed in `truncated-addresses`.
const PAGE: u32 = 50;

/// What happened to an address.
#[derive(Serialize)]
struct AddressUpdates {
    /// New in the mempool.
    mempool: Vec<TxBody>,
    /// New in the chain.
    confirmed: Vec<TxBody>,
    /// Gone without a block.
    removed: Vec<TxBody>,
    /// Whether a list is cut off at [`PAGE`].
    #[serde(skip)]
    is_truncated: bool,
}

impl AddressUpdates {
    fn is_empty(&self) -> bool {
        self.mempool.is_empty() && self.confirmed.is_empty() && self.removed.is_empty()
    }
}

impl Client {
    /// Reports where the transaction that is followed would be mined.
    pub(super) fn report_position(
        &self,
        snapshot: &Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let place = self
            .tx
            .and_then(|txid| snapshot.pool.projection().place_of(&txid));
        if let (Some(txid), Some(place)) = (self.tx, place) {
            let position = json!({ "block": place.block, "vsize": place.vsize_before });
            let cpfp = CpfpBody::of(&snapshot.pool, &txid);
            let news = json!({ "txid": txid, "position": position, "cpfp": cpfp });
            put(fields, "txPosition", &news)?;
        }
        Ok(())
    }

    /// Reports what happened to the transaction and the addresses that are followed.
    pub(super) async fn report_tracked(
        &mut self,
        snapshot: &mut Snapshot,
        seen: &Seen,
        fork: u32,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        self.report_transaction(snapshot, seen, fork, fields)
            .await?;
        let mut truncated = BTreeSet::new();
        if let Some((address, key)) = &self.address {
            let news = address_news(snapshot, seen, fork, key).await?;
            truncated.extend(news.is_truncated.then_some(address));
            for (name, list) in [
                ("address-transactions", &news.mempool),
                ("block-transactions", &news.confirmed),
                ("address-removed-transactions", &news.removed),
            ] {
                if !list.is_empty() {
                    put(fields, name, list)?;
                }
            }
        }
        let mut together = Fields::new();
        for (address, key) in &self.addresses {
            let news = address_news(snapshot, seen, fork, key).await?;
            truncated.extend(news.is_truncated.then_some(address));
            if !news.is_empty() {
                put(&mut together, address, &news)?;
            }
        }
        if !together.is_empty() {
            put(fields, "multi-address-transactions", &together)?;
        }
        if !truncated.is_empty() {
            put(fields, "truncated-addresses", &truncated)?;
        }
        Ok(())
    }

    /// Reports a confirmation or replacement, also of a transaction that no report saw in the mempool.
    async fn report_transaction(
        &mut self,
        snapshot: &mut Snapshot,
        seen: &Seen,
        fork: u32,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let Some(txid) = self.tx else {
            return Ok(());
        };
        self.report_position(snapshot, fields)?;
        if let Some(status) = snapshot.tx_status(txid).await? {
            self.reported_replaced = None;
            if matches!(status, TxStatus::Confirmed { number, .. } if number.height() > fork) {
                put(fields, "txConfirmed", &txid)?;
            }
            return Ok(());
        }
        if self.reported_replaced == Some(txid) {
            return Ok(());
        }
        let gone = match seen.pool.get(&txid) {
            Some(entry) => Some(Snapshot::pool_view(entry)),
            None => {
                let dropped = snapshot.reader.last_drop(txid).await?;
                snapshot.gone_tx(txid, dropped).await?
            }
        };
        if let Some(gone) = gone
            && let Some(by) = snapshot.replaced_by(&gone.transaction).await?
        {
            put(fields, "txReplaced", &json!({ "txid": by }))?;
            self.reported_replaced = Some(txid);
        }
        Ok(())
    }
}

/// Finds what happened to a script since a client's last update.
async fn address_news(
    snapshot: &mut Snapshot,
    seen: &Seen,
    fork: u32,
    key: &[u8; 32],
) -> Result<AddressUpdates, Refusal> {
    let (pool, limit) = (snapshot.pool.clone(), PAGE as usize);
    let new = pool
        .of_script(key)
        .filter(|entry| seen.pool.get(&entry.transaction.txid()).is_none());
    let mempool: Vec<TxView> = new
        .take(limit + 1)
        .map(|it| Snapshot::pool_view(it))
        .collect();
    let mut removed = Vec::new();
    for entry in seen.pool.of_script(key) {
        let txid = entry.transaction.txid();
        if removed.len() <= limit && snapshot.tx_status(txid).await?.is_none() {
            removed.push(Snapshot::pool_view(entry));
        }
    }
    let mut confirmed = Vec::new();
    if snapshot.tip != seen.tip {
        let history = snapshot.script_history(key, None, PAGE + 1).await?;
        let numbers = history.iter().map(|row| row.number);
        let numbers: Vec<_> = numbers.filter(|number| number.height() > fork).collect();
        confirmed = snapshot.txs_at(&numbers).await?;
    }
    let list = |views: &[TxView]| TxBody::list(&views[..views.len().min(limit)]);
    Ok(AddressUpdates {
        mempool: list(&mempool),
        confirmed: list(&confirmed),
        removed: list(&removed),
        is_truncated: mempool.len().max(confirmed.len()).max(removed.len()) > limit,
    })
}
