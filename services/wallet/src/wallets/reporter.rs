//! Observes a wallet after each change, for its event log and its webhooks.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use futures_util::future::BoxFuture;
use synod_api::{HashHex, wallet::FullWalletPayment};
use synod_service::ApiError;
use synod_wallet_core::{bitcoin::Txid, wallet::Location};
use synod_wallet_hot::{explorer::Explorer, hot::Interest, store::Reported};

use super::{OpenWallet, events::Seen};
use crate::{error::of_hot, webhooks::Depth};

/// How long events wait for the explorer's details of their payments; then they go out with what the wallet knows.
const DETAILS_TIMEOUT: Duration = Duration::from_secs(5);

/// What was last reported about a wallet.
#[derive(Debug, Default)]
pub(super) struct Reporter {
    /// The transactions that can cause events without changing themselves. `None` makes the next report look at all, as is
    /// needed after one that failed or was dropped.
    pub(super) watched: Option<BTreeSet<Txid>>,
    pub(super) final_height: Option<u32>,
    /// The cursor of the settled transactions at the last report.
    settled: Option<i64>,
    /// What the event log describes.
    seen: Option<Seen>,
    /// What each webhook was sent about the transactions that were last observed, as stored.
    pub(super) reported: HashMap<i64, HashMap<Txid, Reported>>,
}

impl Reporter {
    pub(super) fn set_final_height(&mut self, height: Option<u32>) {
        if self.final_height.is_none() && height.is_some() {
            self.watched = None;
        }
        self.final_height = height;
    }
}

impl OpenWallet {
    /// Returns whether the wallet has an event log or webhooks.
    pub(super) fn is_observed(&self) -> bool {
        self.watch.get().is_some() || self.has_webhooks()
    }

    /// Reports the changes since the last call; returns whether that succeeded. Otherwise the next call reports them.
    pub(crate) fn announce_changes<'a>(
        &'a self,
        explorer: Option<&'a Explorer>,
    ) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            if self.is_observed()
                && let Err(error) = self
                    .report(&mut *self.reporter.lock().await, explorer)
                    .await
            {
                tracing::warn!(wallet = self.hot.name(), %error, "events delayed");
                return false;
            }
            true
        })
    }

    async fn report(
        &self,
        reporter: &mut Reporter,
        explorer: Option<&Explorer>,
    ) -> Result<(), ApiError> {
        let (webhooks, log) = (self.load_webhooks(reporter).await?, self.watch.get());
        let is_new_log = log.is_some() && reporter.seen.is_none();
        let watched = reporter.watched.take().filter(|_| !is_new_log);
        let interest = Interest {
            watched,
            settled_after: if is_new_log {
                Some(0)
            } else {
                reporter.settled
            },
            has_finality: reporter.final_height.is_some(),
        };
        let (observation, settled) = self.hot.observe_changes(interest).await.map_err(of_hot)?;
        if let Some(log) = log {
            match &mut reporter.seen {
                Some(seen) => self.publish(log, seen, &observation, explorer).await?,
                None => reporter.seen = Some(Seen::new(&observation)),
            }
        }
        let mut depths = Vec::new();
        for webhook in &webhooks {
            depths.push(Depth::new(webhook, &observation, reporter.final_height));
            self.queue_messages(reporter, webhook, &observation, explorer)
                .await?;
        }
        let open = observation
            .transactions
            .iter()
            .filter(|observed| match observed.location {
                Location::Mempool | Location::Unsent => true,
                Location::Block(height) => depths.iter().any(|depth| !depth.is_settled(height)),
                Location::Gone | Location::Discarded => false,
            });
        reporter.settled = Some(settled);
        reporter.watched = Some(open.map(|observed| observed.txid).collect());
        Ok(())
    }

    /// Describes the payments that events are about.
    pub(super) async fn event_payments(
        &self,
        txids: &[Txid],
        explorer: Option<&Explorer>,
    ) -> Result<BTreeMap<HashHex, FullWalletPayment>, ApiError> {
        if txids.is_empty() {
            return Ok(BTreeMap::new());
        }
        let detailed = self.hot.describe_payments(txids, explorer);
        let payments = match tokio::time::timeout(DETAILS_TIMEOUT, detailed).await {
            Ok(Ok(payments)) => payments,
            _ => self
                .hot
                .describe_payments(txids, None)
                .await
                .map_err(of_hot)?,
        };
        Ok(payments
            .into_iter()
            .map(|payment| (payment.txid, payment))
            .collect())
    }
}
