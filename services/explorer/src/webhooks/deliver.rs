//! Delivers the messages that are queued in the index.

use std::collections::HashMap;

use prometheus_client::metrics::gauge::Gauge;
use synod_service::{ApiError, Metrics};
use synod_webhooks::{Outbox, Sender};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::{FailureLog, POLL};
use crate::actions::outbox::{IndexOutbox, new_sender};
use crate::state::Explorer;

/// The tasks that drain outboxes, by the id of their webhook.
type Senders = HashMap<i64, AbortOnDropHandle<()>>;

/// Registers the gauge behind the alert `ExplorerWebhookBlocked`.
pub(crate) fn register_gauge(metrics: &Metrics) -> Gauge {
    let gauge: Gauge = Gauge::default();
    let help = "The longest time for which a pending webhook message has been undeliverable";
    metrics.register(|it| it.register("explorer_webhook_blocked_seconds", help, gauge.clone()));
    gauge
}

/// Keeps a task running for each webhook that has pending messages, and measures how long they are blocked.
pub(super) async fn run(explorer: &Explorer, queued: &Notify, blocked: &Gauge) {
    let http = match new_sender() {
        Ok(http) => http,
        Err(error) => return tracing::error!(%error, "cannot deliver webhooks"),
    };
    let (mut senders, mut log) = (Senders::new(), FailureLog::default());
    let mut measured = Instant::now();
    loop {
        let mut started = start_senders(explorer, &http, &mut senders).await;
        if started.is_ok() && measured.elapsed() >= POLL {
            started = measure(explorer, senders.keys().copied().collect(), blocked).await;
            measured = Instant::now();
        }
        log.note("reading the outbox of webhooks", &started);
        let _ = timeout(POLL, queued.notified()).await;
    }
}

async fn measure(explorer: &Explorer, ids: Vec<i64>, blocked: &Gauge) -> anyhow::Result<()> {
    let mut longest = 0;
    for id in ids {
        let explorer = explorer.clone();
        longest = longest.max(IndexOutbox { explorer, id }.blocked_seconds().await?);
    }
    blocked.set(longest);
    Ok(())
}

async fn start_senders(
    explorer: &Explorer,
    http: &Sender,
    senders: &mut Senders,
) -> anyhow::Result<()> {
    let mut webhooks = explorer.store.begin().await?.webhooks().await?;
    webhooks.retain(|it| it.pending() > 0);
    senders.retain(|id, task| !task.is_finished() && webhooks.iter().any(|it| it.id == *id));
    for id in webhooks.iter().map(|it| it.id) {
        senders.entry(id).or_insert_with(|| {
            let (explorer, http) = (explorer.clone(), http.clone());
            AbortOnDropHandle::new(tokio::spawn(async move {
                if let Err(error) = drain(&IndexOutbox { explorer, id }, &http).await {
                    tracing::warn!(%error, webhook = id, "webhook delivery failed; retrying");
                }
            }))
        });
    }
    Ok(())
}

/// Posts a webhook's messages until none is left, unless another explorer does that.
async fn drain(outbox: &IndexOutbox, sender: &Sender) -> Result<(), ApiError> {
    let mut retry = None;
    while let Some(next) = sender.drain(outbox, retry).await? {
        sleep(next.remaining().min(POLL)).await;
        retry = Some(next);
    }
    Ok(())
}
