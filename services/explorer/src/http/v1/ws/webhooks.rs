//! Telling other programs what happens: the messages of the websocket, posted to an address.
//!
//! A program that does not answer is tried again for half a minute. What happened meanwhile comes with the next
//! message that it takes, since a message tells all that changed since the last one.

use std::time::Duration;

use reqwest::{Client as Http, StatusCode, Url};
use serde_json::Value;
use synod_explorer_index::store::Webhook;
use synod_service::Shutdown;
use tokio_util::task::AbortOnDropHandle;

use super::client::Client;
use crate::http::esplora::parse::Subject;
use crate::http::state::Explorer;

/// The time between two messages, and that of one request.
const GAP: Duration = Duration::from_millis(250);
const TIMEOUT: Duration = Duration::from_secs(10);
/// Waits between the tries of one message.
const RETRIES_S: [u64; 5] = [1, 2, 4, 8, 16];
/// The header that has the webhook's secret.
const SECRET: &str = "x-synod-secret";

/// Tells all webhooks until a stop is asked for. One that is added or removed leaves the others undisturbed.
pub(crate) async fn tell(explorer: Explorer) {
    let client = Http::builder()
        .redirect(reqwest::redirect::Policy::none())
        .no_proxy()
        .timeout(TIMEOUT)
        .user_agent(concat!("synod-explorer/", env!("CARGO_PKG_VERSION")));
    let http = match client.build() {
        Ok(http) => http,
        Err(error) => {
            tracing::error!(%error, "there are no webhooks");
            return;
        }
    };
    let (stop, mut webhooks) = (explorer.shutdown.clone(), explorer.webhooks.subscribe());
    let mut running: Vec<(Webhook, AbortOnDropHandle<()>)> = Vec::new();
    loop {
        let wanted = webhooks.borrow_and_update().clone();
        running.retain(|(webhook, _)| wanted.contains(webhook));
        for webhook in &wanted {
            if running.iter().all(|(other, _)| other != webhook) {
                let task = start(&explorer, &http, webhook.clone()).await;
                running.push((webhook.clone(), task));
            }
        }
        explorer.listening_webhooks.send_replace(wanted);
        tokio::select! {
            () = stop.stopping() => return,
            changed = webhooks.changed() => if changed.is_err() { return },
        }
    }
}

/// Starts the task that tells one program what happens from now on to the chain, or to an address.
async fn start(explorer: &Explorer, http: &Http, webhook: Webhook) -> AbortOnDropHandle<()> {
    let mut changes = explorer.snapshots.changes();
    let (http, stop) = (http.clone(), explorer.shutdown.clone());
    let mut client = Client::new(explorer.clone());
    if webhook.subject.is_empty() {
        client.topics.blocks = true;
    } else if let Ok(key) = Subject::Address.key(&webhook.subject) {
        client.address = Some((webhook.subject.clone(), key));
    }
    // The first call only notes the present state.
    let _ = client.news().await;
    AbortOnDropHandle::new(tokio::spawn(async move {
        while changes.changed().await.is_ok() {
            for message in client.news().await {
                post(&http, &webhook, &message, &stop).await;
            }
            tokio::time::sleep(GAP).await;
        }
    }))
}

async fn post(http: &Http, webhook: &Webhook, message: &Value, stop: &Shutdown) {
    let Ok(url) = Url::parse(&webhook.url) else {
        return;
    };
    for wait in RETRIES_S.into_iter().map(Some).chain([None]) {
        let mut request = http.post(url.clone()).json(message);
        if !webhook.secret.is_empty() {
            request = request.header(SECRET, &webhook.secret);
        }
        let status = request.send().await.map(|answer| answer.status());
        if status.as_ref().is_ok_and(StatusCode::is_success) {
            return;
        }
        let Some(wait) = wait else {
            tracing::warn!(
                id = webhook.id,
                ?status,
                "a webhook was given up for this message"
            );
            return;
        };
        tokio::select! {
            () = stop.stopping() => return,
            () = tokio::time::sleep(Duration::from_secs(wait)) => {}
        }
    }
}
