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
use crate::{OpenWallet, Wallets, jobs::Jobs};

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
    let (mut deliveries, mut lookups) = (Deliveries::default(), Jobs::new(1));
    tokio::select! {
        () = shutdown.stopping() => {}
        Err(error) = deliveries.run(&wallets, &mut lookups, &blocked) => tracing::error!(%error, "cannot deliver webhooks"),
    }
    deliveries.tasks.shutdown().await;
    lookups.stop().await;
}

#[derive(Default)]
struct Deliveries {
    tasks: JoinSet<(Key, Option<Retry>)>,
    running: HashSet<Key>,
    /// The running ones that may end without having seen their newest message.
    overtaken: HashSet<Key>,
    retries: HashMap<Key, Retry>,
    /// The last [`blocked_seconds`] of each wallet.
    blocked: HashMap<String, i64>,
}

/// What was found out about a wallet's webhooks.
struct Lookup {
    wallet: Arc<OpenWallet>,
    /// The ids of those with pending messages.
    pending: Vec<i64>,
    blocked_seconds: Option<i64>,
}

async fn look_up(wallets: Arc<Wallets>, name: String, is_measured: bool) -> Option<Lookup> {
    let wallet = wallets.open_for(Work::Webhooks, &name).await.ok()??;
    // The wallet's syncs report a database that fails.
    let webhooks = wallet.hot().webhooks().list().await.unwrap_or_default();
    let pending = webhooks.iter().filter(|webhook| webhook.pending() > 0);
    let pending = pending.map(|webhook| webhook.id).collect();
    let blocked_seconds = match is_measured {
        true => Some(blocked_seconds(&wallet).await),
        false => None,
    };
    Some(Lookup {
        wallet,
        pending,
        blocked_seconds,
    })
}

impl Deliveries {
    async fn run(
        &mut self,
        wallets: &Arc<Wallets>,
        lookups: &mut Jobs<Option<Lookup>>,
        blocked: &Gauge,
    ) -> Result<(), ApiError> {
        wallets.webhooks.wait_for_any().await;
        let (sender, mut last_round) = (new_sender()?, Instant::now());
        loop {
            while let Some(result) = self.tasks.try_join_next() {
                self.finish(result);
            }
            self.retries.retain(|_, retry| !retry.remaining().is_zero());
            let is_round = last_round.elapsed() >= CLOSED_POLL;
            let names = if is_round {
                wallets.names_for(Work::Webhooks).await
            } else {
                let open = wallets.open_with_webhooks().await;
                open.iter().map(|it| it.hot().name().to_owned()).collect()
            };
            for name in &names {
                self.start_all(lookups, &sender).await;
                if !lookups.has(name) {
                    let lookup = Box::pin(look_up(Arc::clone(wallets), name.clone(), is_round));
                    lookups.start(name.clone(), lookup).await;
                }
            }
            lookups.settle().await;
            self.start_all(lookups, &sender).await;
            if is_round {
                self.blocked
                    .retain(|name, it| *it > 0 && names.contains(name));
                blocked.set(self.blocked.values().copied().max().unwrap_or(0));
                last_round = Instant::now();
            }
            let _ = timeout(OPEN_POLL, self.wait_for_message(wallets)).await;
        }
    }

    /// Waits until a message may be pending that no task will post.
    async fn wait_for_message(&mut self, wallets: &Wallets) {
        loop {
            tokio::select! {
                () = wallets.webhooks.queued.notified() => return,
                Some(result) = self.tasks.join_next() => {
                    let is_due = matches!(&result, Ok((key, None)) if self.overtaken.contains(key));
                    self.finish(result);
                    if is_due {
                        return;
                    }
                }
            }
        }
    }

    /// Acts on the lookups that have ended.
    async fn start_all(&mut self, lookups: &mut Jobs<Option<Lookup>>, sender: &Sender) {
        for (name, lookup) in lookups.take_results() {
            let Some(lookup) = lookup else { continue };
            self.blocked
                .extend(lookup.blocked_seconds.map(|seconds| (name, seconds)));
            self.start(&lookup.wallet, lookup.pending, sender).await;
        }
    }

    /// Starts a task for each of these webhooks that has none.
    async fn start(&mut self, wallet: &Arc<OpenWallet>, pending: Vec<i64>, sender: &Sender) {
        for id in pending {
            let key = (wallet.hot().name().to_owned(), id);
            if !self.running.insert(key.clone()) {
                self.overtaken.insert(key);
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
                id,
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
                self.overtaken.remove(&key);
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
