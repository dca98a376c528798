//! Posts queued messages: for each webhook in order, one at a time, until the receiver responds with 2xx.

use std::collections::HashMap;
use std::time::Duration;

use reqwest::Client;
use reqwest::header::CONTENT_TYPE;
use synod_explorer_index::store::{
    Attempt, NewMessage, Role, StoreError, Subscription, WebhookFormat, WebhookMessage,
};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::signature::SigningKey;
use super::{FailureLog, POLL};
use crate::http::state::Explorer;

/// The time that a receiver has to respond.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The longest wait between two attempts, in seconds.
const MAX_BACKOFF_S: u64 = 300;
/// How long after its first attempt a message is retried, in seconds.
const RETRY_PERIOD_S: i64 = 24 * 60 * 60;

/// The tasks that drain outboxes, by the id of their webhook.
type Senders = HashMap<i64, AbortOnDropHandle<()>>;

/// Keeps a task running for each webhook that has pending messages.
pub(super) async fn run(explorer: &Explorer, queued: &Notify) {
    let builder = synod_api::client::http_builder()
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .timeout(TIMEOUT)
        .user_agent(concat!("synod-explorer/", env!("CARGO_PKG_VERSION")));
    let http = match builder.build() {
        Ok(http) => http,
        Err(error) => return tracing::error!(%error, "cannot deliver webhooks"),
    };
    let (mut senders, mut log) = (Senders::new(), FailureLog::default());
    loop {
        let started = start_senders(explorer, &http, &mut senders).await;
        log.note("reading the outbox of webhooks", &started);
        let _ = timeout(POLL, queued.notified()).await;
    }
}

async fn start_senders(
    explorer: &Explorer,
    http: &Client,
    senders: &mut Senders,
) -> anyhow::Result<()> {
    let mut webhooks = explorer.store.begin().await?.webhooks().await?;
    webhooks.retain(|it| it.pending() > 0);
    senders.retain(|id, task| !task.is_finished() && webhooks.iter().any(|it| it.id == *id));
    for id in webhooks.iter().map(|it| it.id) {
        senders.entry(id).or_insert_with(|| {
            let (explorer, http) = (explorer.clone(), http.clone());
            AbortOnDropHandle::new(tokio::spawn(async move {
                if let Err(error) = drain(&explorer, &http, id).await {
                    tracing::warn!(%error, webhook = id, "webhook delivery failed; retrying");
                }
            }))
        });
    }
    Ok(())
}

/// Posts a webhook's messages until none is left, unless another explorer does that.
async fn drain(explorer: &Explorer, http: &Client, id: i64) -> Result<(), StoreError> {
    while explorer
        .records
        .set_role(Role::WebhookDelivery, true)
        .await?
        && let Some((subscription, message)) = oldest_pending(explorer, id).await?
    {
        let (now, sequence) = (explorer.clock.now(), message.sequence);
        let attempt = post(http, &subscription, &message.content, now).await;
        let is_expired = now - message.first_attempt_at.unwrap_or(now) >= RETRY_PERIOD_S;
        let is_last = attempt.error.is_none() || is_expired;
        if let Some(error) = attempt.error.as_deref().filter(|_| is_expired) {
            tracing::warn!(
                webhook = id,
                sequence,
                error,
                "giving up on a webhook message after a day of retries"
            );
        }
        explorer
            .records
            .record_attempt(id, sequence, attempt, is_last)
            .await?;
        if !is_last {
            sleep(backoff(message.attempts)).await;
        }
    }
    Ok(())
}

async fn oldest_pending(
    explorer: &Explorer,
    id: i64,
) -> Result<Option<(Subscription, WebhookMessage)>, StoreError> {
    let mut reader = explorer.store.begin().await?;
    let Some(webhook) = reader.webhook(id).await?.filter(|it| it.pending() > 0) else {
        return Ok(None);
    };
    let mut messages = reader.webhook_messages(id, webhook.finished + 2, 1).await?;
    Ok(messages.pop().map(|it| (webhook.subscription, it)))
}

/// Returns the wait after a failed attempt that had `earlier` attempts before it.
fn backoff(earlier: u32) -> Duration {
    Duration::from_secs(2u64.saturating_pow(earlier).min(MAX_BACKOFF_S))
}

async fn post(http: &Client, to: &Subscription, message: &NewMessage, now: i64) -> Attempt {
    let mut request = http
        .post(&to.url)
        .header(CONTENT_TYPE, "application/json")
        .header("webhook-id", &message.id)
        .header("webhook-timestamp", now)
        .body(message.body.clone());
    match to.format {
        WebhookFormat::Mempool if to.secret.is_empty() => {}
        WebhookFormat::Mempool => request = request.header("x-synod-secret", &to.secret),
        WebhookFormat::Events => {
            if let Some(key) = SigningKey::parse(&to.secret) {
                request = request.header(
                    "webhook-signature",
                    key.sign(&message.id, now, &message.body),
                );
            }
        }
    }
    let status = request.send().await.map(|response| response.status());
    // Security: the text of the client's errors contains the URL, which is a secret.
    let error = match &status {
        Ok(status) if status.is_success() => None,
        Ok(status) => Some(format!("the receiver responded with {status}")),
        Err(error) if error.is_timeout() => Some(format!("no response within {TIMEOUT:?}")),
        Err(error) if error.is_connect() => Some("cannot connect to the receiver".to_owned()),
        Err(_) => Some("the connection ended without a valid response".to_owned()),
    };
    Attempt {
        at: now,
        response_status: status.ok().map(|it| it.as_u16().into()),
        error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backoff_doubles_from_a_second_to_five_minutes() {
        let waits = [0, 1, 8, 9, u32::MAX].map(|earlier| backoff(earlier).as_secs());
        assert_eq!(waits, [1, 2, 256, 300, 300]);
    }
}
