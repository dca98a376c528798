//! Signing and sending record transactions.

use std::future::Future;

use synod_records::Payload;
use synod_wallet_core::{
    bitcoin::{FeeRate, ScriptBuf},
    psbt::{Overrides, Signer},
    wallet::{BuildError, Wallet},
};

use super::{HotError, HotWallet, Intent, Order, Paid};
use crate::explorer::{Explorer, ExplorerError};

/// A record transaction to be built.
#[derive(Debug, Clone)]
pub(crate) struct RecordOrder {
    /// The script with the payload.
    pub(crate) script: ScriptBuf,
    pub(crate) fee_rate: FeeRate,
    pub(crate) given_fee_rate: Option<FeeRate>,
    pub(crate) overrides: Overrides,
    pub(crate) request_id: Option<String>,
}

impl RecordOrder {
    pub(crate) fn intent(&self) -> Intent {
        Intent::new(
            self.request_id.clone(),
            format!("record {}", self.script.wscript_hash()),
        )
        .with_fee_rate(self.given_fee_rate)
    }

    fn order(&self, spends_marker: bool) -> Order {
        let (script, fee_rate) = (self.script.clone(), self.fee_rate);
        Order::new(String::new(), self.overrides, move |wallet, _| {
            let marker = wallet.record_marker();
            if spends_marker != marker.is_some() {
                return Err(BuildError::Other(
                    "the writer's marker coin has changed; try again".to_owned(),
                ));
            }
            wallet.build_record(&script, marker, fee_rate)
        })
        .with_intent(self.intent())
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
        if self.read(Wallet::record_marker).await?.is_none() {
            let script = Payload::Marker
                .to_script()
                .expect("a marker exceeds no limit");
            let first = RecordOrder {
                script: script.into(),
                request_id: None,
                ..record.clone()
            };
            match self
                .pay_order(keys, Some(explorer), &first.order(false), deadline())
                .await
            {
                Ok(paid) => drop(paid.delivered()?),
                // A concurrent write has created the marker.
                Err(HotError::Build(_)) if self.read(Wallet::record_marker).await?.is_some() => {}
                Err(error) => return Err(error),
            }
        }
        let (order, mut awaited) = (record.order(true), None);
        loop {
            let reason = match self
                .pay_order(keys, Some(explorer), &order, deadline())
                .await
            {
                Err(HotError::Explorer(ExplorerError::Rejected(reason)))
                    if reason.contains("too-long-mempool-chain") =>
                {
                    reason
                }
                result => return result,
            };
            // Nodes limit chains of unconfirmed transactions, so the earlier writes need a block first.
            let marker = self.read(Wallet::record_marker).await?;
            let Some(marker) = marker.filter(|_| marker != awaited) else {
                return Err(ExplorerError::Rejected(reason).into());
            };
            awaited = Some(marker);
            tokio::select! {
                left = explorer.left_mempool(marker.txid) => left?,
                () = deadline() => return Err(ExplorerError::Rejected(reason).into()),
            }
            self.refresh(explorer).await?;
        }
    }
}
