//! Signing and sending record transactions.

use std::future::Future;

use synod_api::wallet::SpendPreview;
use synod_records::Payload;
use synod_wallet_core::{
    bitcoin::{FeeRate, OutPoint, Psbt, Script, ScriptBuf},
    psbt::{Overrides, Signer},
    wallet::{BuildError, Wallet},
};

use crate::{
    explorer::{Explorer, ExplorerError},
    hot::{HotError, HotWallet, Order, Paid, Plan, RecentWallet},
    request::{Purpose, Request},
};

/// A record transaction to be built.
#[derive(Debug, Clone)]
pub(crate) struct RecordOrder {
    /// The script with the payload.
    pub(crate) script: ScriptBuf,
    pub(crate) fee_rate: FeeRate,
    pub(crate) overrides: Overrides,
    pub(crate) request: Request,
    /// For a payload that is derived from a store's writers: that store, and the wallet's marker coin before the writers were
    /// read.
    pub(crate) writers_read_at: Option<(String, Option<OutPoint>)>,
}

impl RecordOrder {
    /// Returns what is compared when the request id of a payload is reused.
    pub(crate) fn purpose(script: &Script, edit: &str) -> Purpose {
        Purpose::Record(format!("record {}{edit}", script.wscript_hash()))
    }

    /// Returns whether the payload would undo a change of writers that the wallet has made meanwhile.
    pub(crate) fn is_outdated(
        &self,
        has_changed_writers: impl FnOnce(&str, Option<OutPoint>) -> bool,
    ) -> bool {
        self.writers_read_at
            .as_ref()
            .is_some_and(|(store, marker)| has_changed_writers(store, *marker))
    }

    fn order(&self, spends_marker: bool) -> Order {
        let plan = Plan::Record {
            record: Box::new(self.clone()),
            spends_marker,
        };
        Order::new(self.request.clone(), plan, self.overrides)
    }

    /// Builds the transaction, unless a concurrent write has created the marker coin or changed the store's writers.
    pub(in crate::hot) fn build(
        &self,
        wallet: &Wallet,
        spends_marker: bool,
    ) -> Result<Psbt, BuildError> {
        let marker = wallet.record_marker();
        if spends_marker != marker.is_some()
            || self.is_outdated(|store, since| wallet.has_changed_writers(store, since))
        {
            return Err(BuildError::Other(
                "the writer's marker coin has changed; try again".to_owned(),
            ));
        }
        wallet.build_record(&self.script, marker, self.fee_rate)
    }
}

impl HotWallet {
    /// Returns the wallet's marker coin, after waiting for any broadcast in flight.
    pub(crate) async fn marker_between_spends(
        &self,
        explorer: &Explorer,
    ) -> Result<Option<OutPoint>, HotError> {
        let _turn = self.begin_spend(Some(explorer)).await?;
        self.read_recent(RecentWallet::record_marker).await
    }

    /// Describes a record transaction without sending it.
    pub(crate) async fn dry_run_record(
        &self,
        explorer: &Explorer,
        record: &RecordOrder,
    ) -> Result<SpendPreview, HotError> {
        let has_marker = self
            .read_recent(RecentWallet::record_marker)
            .await?
            .is_some();
        let mut preview = self.dry_run(explorer, &record.order(has_marker)).await?;
        if !has_marker {
            let note = "The wallet's first write costs more: another transaction creates its marker coin, which this one then spends.";
            preview.notes.push(note.to_owned());
        }
        Ok(preview)
    }

    /// Sends a record transaction; before the wallet's first one, also the transaction that creates its marker.
    pub(crate) async fn send_record<D: Future<Output = ()>>(
        &self,
        keys: &impl Signer,
        explorer: &Explorer,
        record: &RecordOrder,
        deadline: impl Fn() -> D,
    ) -> Result<Paid, HotError> {
        if self
            .read_recent(RecentWallet::record_marker)
            .await?
            .is_none()
        {
            let script: ScriptBuf = Payload::Marker
                .to_script()
                .expect("a marker exceeds no limit")
                .into();
            let first = RecordOrder {
                request: Request::new(None, RecordOrder::purpose(&script, "")),
                script,
                ..record.clone()
            };
            match self
                .pay_order(keys, Some(explorer), &first.order(false), deadline())
                .await
            {
                Ok(paid) => drop(paid.delivered()?),
                // A concurrent write has created the marker.
                Err(HotError::Build(_))
                    if self
                        .read_recent(RecentWallet::record_marker)
                        .await?
                        .is_some() => {}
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
            let marker = self.read_recent(RecentWallet::record_marker).await?;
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
