//! Signing and sending record transactions.

use std::future::Future;

use synod_records::Payload;
use synod_wallet_core::{
    bitcoin::{FeeRate, ScriptBuf},
    psbt::{Overrides, Signer},
    wallet::BuildError,
};

use super::{HotError, HotWallet, Order, Paid, lock_file};
use crate::explorer::{Explorer, ExplorerError};

/// A record transaction to be built.
#[derive(Debug, Clone)]
pub(crate) struct RecordOrder {
    /// The script with the payload.
    pub(crate) script: ScriptBuf,
    pub(crate) fee_rate: FeeRate,
    pub(crate) overrides: Overrides,
    pub(crate) request_id: Option<String>,
}

impl RecordOrder {
    /// Returns the text that is compared when the request id is reused.
    pub(crate) fn canonical(&self) -> String {
        format!("record {}", self.script.wscript_hash())
    }

    fn order(&self, spends_marker: bool) -> Order {
        let (script, fee_rate) = (self.script.clone(), self.fee_rate);
        // A retry needs no care: it spends the same marker as the rejected transaction, unless another write has.
        let mut order = Order::new(self.canonical(), self.overrides, move |wallet, _| {
            let marker = wallet.record_marker();
            if spends_marker && marker.is_none() {
                return Err(BuildError::Other(
                    "the writer's marker coin is gone; try again".to_owned(),
                ));
            }
            wallet.build_record(&script, marker, fee_rate)
        });
        order.request_id.clone_from(&self.request_id);
        order
    }
}

impl HotWallet {
    /// Sends a record transaction; before the wallet's first one, also the transaction that creates its marker.
    pub(crate) async fn send_record<D: Future<Output = ()>>(
        &self,
        keys: &impl Signer,
        explorer: &Explorer,
        record: &RecordOrder,
        deadline: impl Fn() -> D,
    ) -> Result<Paid, HotError> {
        // Each write spends an output of the one before, so they reach the network one at a time, from all processes.
        let _turn = self.record_turn.lock().await;
        let name = format!(".{}.records.lock", self.name);
        let _lock = lock_file(self.lock_path.with_file_name(name)).await?;
        let marker = self.lock().await?.state.wallet.record_marker();
        if marker.is_none() {
            let script = Payload::Marker
                .to_script()
                .expect("a marker exceeds no limit");
            let first = RecordOrder {
                script: script.into(),
                request_id: None,
                ..record.clone()
            };
            let first = first.order(false);
            let paid = self.pay_order(keys, Some(explorer), &first, deadline());
            if let Some(error) = paid.await?.unsent {
                return Err(error.into());
            }
        }
        let order = record.order(true);
        let pay = || self.pay_order(keys, Some(explorer), &order, deadline());
        match (pay().await, marker) {
            // Nodes limit chains of unconfirmed transactions, so the earlier writes need a block first.
            (Err(HotError::Explorer(ExplorerError::Rejected(reason))), Some(marker))
                if reason.contains("too-long-mempool-chain") =>
            {
                tokio::select! {
                    left = explorer.left_mempool(marker.txid) => left?,
                    () = deadline() => return Err(ExplorerError::Rejected(reason).into()),
                }
                self.refresh(explorer).await?;
                pay().await
            }
            (paid, _) => paid,
        }
    }
}
