//! The task that delivers the webhook messages of all wallets. A wallet can be closed between two attempts.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::{Duration, Instant},
};

use prometheus_client::metrics::gauge::Gauge;
use synod_service::{ApiError, Metrics, Shutdown};
use synod_wallet_hot::store::Work;
use synod_webhooks::{Attempt, Outbox, OutboxState, Outcome, Retry, Sender, WebhookMessage};
use tokio::{
    task::{JoinError, JoinSet},
    time::timeout,
};

use super::store_error;
use crate::{OpenWallet, Wallets};

/// How often open wallets are checked for messages that are due, and how often closed ones.
const OPEN_POLL: Duration = Duration::from_secs(1);
const CLOSED_POLL: Duration = Duration::from_secs(10);
/// The webhooks that are served at a time; others wait.
const MAX_CONCURRENT: usize = 64;

/// A wallet's name and the id of one of its webhooks.
type Key = (String, i64);

pub(crate) fn new_sender() -> Result<Sender, ApiError> {
    Sender::new(concat!("synod-wallet/", env!("CARGO_PKG_VERSION")))
}

/// Registers the gauge behind the alert `WalletWebhookBlocked`.
pub(crate) fn register_gauge(metrics: &Metrics) -> Gauge {
    let gauge: Gauge = Gauge::default();
    let help = "The longest time for which a pending webhook message has been undeliverable";
    metrics.register(|it| it.register("synod_wallet_webhook_blocked_seconds", help, gauge.clone()));
    gauge
}

/// Delivers until shutdown.
pub(crate) async fn deliver(wallets: Arc<Wallets>, blocked: Gauge, shutdown: Shutdown) {
    let mut deliveries = Deliveries::default();
    tokio::select! {
        () = shutdown.stopping() => {}
        Err(error) = deliveries.run(&wallets, &blocked) => tracing::error!(%error, "cannot deliver webhooks"),
    }
    deliveries.tasks.shutdown().await;
}

#[derive(Default)]
struct Deliveries {
    tasks: JoinSet<(Key, Option<Retry>)>,
    running: HashSet<Key>,
    retries: HashMap<Key, Retry>,
}

impl Deliveries {
    async fn run(&mut self, wallets: &Wallets, blocked: &Gauge) -> Result<(), ApiError> {
        wallets.webhooks.wait_for_any().await;
        let (sender, mut last_round) = (new_sender()?, Instant::now());
        loop {
            while let Some(result) = self.tasks.try_join_next() {
                self.finish(result);
            }
            self.retries.retain(|_, retry| !retry.remaining().is_zero());
            if last_round.elapsed() < CLOSED_POLL {
                for wallet in wallets.open_with_webhooks().await {
                    self.start(&wallet, &sender).await;
                }
            } else {
                let mut round = wallets.round(Work::Webhooks).await;
                let mut longest = 0;
                while let Some(wallet) = round.next().await {
                    longest = longest.max(blocked_seconds(&wallet).await);
                    self.start(&wallet, &sender).await;
                }
                blocked.set(longest);
                last_round = Instant::now();
            }
            let _ = timeout(OPEN_POLL, wallets.webhooks.queued.notified()).await;
        }
    }

    /// Starts a task for each of a wallet's webhooks that has pending messages and no task.
    async fn start(&mut self, wallet: &Arc<OpenWallet>, sender: &Sender) {
        // The wallet's syncs report a database that fails.
        for webhook in wallet.hot().webhooks().list().await.unwrap_or_default() {
            let key = (wallet.hot().name().to_owned(), webhook.id);
            if webhook.pending() == 0 || !self.running.insert(key.clone()) {
                continue;
            }
            if self.tasks.len() >= MAX_CONCURRENT
                && let Some(result) = self.tasks.join_next().await
            {
                self.finish(result);
            }
            let (sender, retry) = (sender.clone(), self.retries.remove(&key));
            let outbox = WalletOutbox {
                wallet: Arc::clone(wallet),
                id: webhook.id,
            };
            self.tasks.spawn(async move {
                let retry = sender.drain(&outbox, retry).await.unwrap_or_else(|error| {
                    tracing::warn!(wallet = key.0.as_str(), %error, "webhook delivery failed; retrying");
                    retry
                });
                (key, retry)
            });
        }
    }

    fn finish(&mut self, result: Result<(Key, Option<Retry>), JoinError>) {
        match result {
            Ok((key, retry)) => {
                self.running.remove(&key);
                self.retries.extend(retry.map(|retry| (key, retry)));
            }
            Err(error) => tracing::error!(%error, "a webhook's delivery has stopped"),
        }
    }
}

/// Returns the longest time for which one of a wallet's webhooks has been blocked.
async fn blocked_seconds(wallet: &Arc<OpenWallet>) -> i64 {
    let mut longest = 0;
    // The wallet's syncs report a database that fails.
    for webhook in wallet.hot().webhooks().list().await.unwrap_or_default() {
        let outbox = WalletOutbox {
            wallet: Arc::clone(wallet),
            id: webhook.id,
        };
        longest = longest.max(outbox.blocked_seconds().await.unwrap_or_default());
    }
    longest
}

/// The messages of one webhook.
pub(crate) struct WalletOutbox {
    pub(crate) wallet: Arc<OpenWallet>,
    pub(crate) id: i64,
}

impl Outbox for WalletOutbox {
    fn id(&self) -> i64 {
        self.id
    }

    fn now(&self) -> i64 {
        self.wallet.hot().now().machine.cast_signed()
    }

    async fn state(&self) -> Result<Option<OutboxState>, ApiError> {
        let webhooks = self
            .wallet
            .hot()
            .webhooks()
            .list()
            .await
            .map_err(store_error)?;
        let webhook = webhooks.into_iter().find(|webhook| webhook.id == self.id);
        Ok(webhook.map(|webhook| OutboxState {
            url: webhook.url,
            signing_secret: webhook.secret,
            header_secret: String::new(),
            finished: webhook.finished,
        }))
    }

    async fn messages(&self, before: i64, limit: u32) -> Result<Vec<WebhookMessage>, ApiError> {
        let store = self.wallet.hot().webhooks();
        store
            .messages(self.id, before, limit)
            .await
            .map_err(store_error)
    }

    async fn record(
        &self,
        message: &WebhookMessage,
        attempt: Attempt,
        outcome: Outcome,
    ) -> Result<(), ApiError> {
        let store = self.wallet.hot().webhooks();
        store
            .record_attempt(self.id, message.sequence, &attempt, outcome)
            .await
            .map_err(store_error)
    }
}
