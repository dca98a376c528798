//! `GET /api/v1/ws`: live updates in mempool.space's WebSocket protocol.
//!
//! A client subscribes ([`request`]) and receives the matching updates after each change of chain or mempool
//! ([`updates`]). Everything that is sent can also be read from the other routes.

mod chart;
mod client;
mod mempool_block;
mod mempool_changes;
mod replacements;
mod request;
mod track;
mod track_txs;
mod updates;

use std::time::Duration;

use axum::Extension;
use axum::extract::State;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use serde_json::Value;
use synod_explorer_index::offload;
use synod_service::Slots;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use self::client::Client;
pub(crate) use self::updates::block_messages;
use crate::esplora::reply::text_response;
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The longest message of a client.
const MAX_MESSAGE: usize = 64 * 1024;
/// Messages of a client in one [`COUNTED`] time.
const MAX_MESSAGES: u32 = 100;
/// The time over which messages are counted.
const COUNTED: Duration = Duration::from_secs(10);
/// The time between two reports; what changes in between comes with the next one.
const GAP: Duration = Duration::from_millis(250);
/// How often a silent client is asked whether it is there.
const PING: Duration = Duration::from_secs(30);
/// How often a client that wants the chart of the mempool is sent a new point, where there is one.
const CHART: Duration = Duration::from_secs(15);
/// The time to say goodbye.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The error for a request that is not a WebSocket upgrade, for `responses(...)`.
struct NoWebSocket;

impl utoipa::IntoResponses for NoWebSocket {
    fn responses()
    -> std::collections::BTreeMap<String, utoipa::openapi::RefOr<utoipa::openapi::Response>> {
        let response = text_response("The request is not a WebSocket upgrade.");
        [("400".to_owned(), response.into())].into()
    }
}

/// Open a WebSocket for live updates
///
/// It uses the JSON messages of mempool.space: `{"action":"init"}`,
/// `{"action":"want","data":["blocks","mempool-blocks","stats","live-2h-chart"]}`, `{"action":"ping"}`, and
/// subscriptions. `{"track-tx":"TXID"}`, `{"track-address":"ADDRESS"}` and `{"track-addresses":["ADDRESS"]}` end with
/// the value `"stop"`; `{"track-mempool-block":0}` ends with -1; `{"track-rbf":"all"}`, `{"track-rbf-summary":true}`,
/// `{"track-mempool":true}` and `{"track-mempool-txids":true}` end with false; `{"track-txs":["TXID"]}` ends with an
/// empty list.
#[utoipa::path(
    get,
    path = "/ws",
    operation_id = "openWebSocket",
    tag = "mempool-v1",
    responses(
        (status = 101, description = "The connection is upgraded to a WebSocket."),
        NoWebSocket,
    ),
)]
pub(crate) async fn open(
    State(explorer): State<Explorer>,
    Extension(slots): Extension<Slots>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Refusal> {
    let upgrade = upgrade.map_err(|error| Refusal::bad(error.to_string()))?;
    let upgrade = upgrade
        .max_message_size(MAX_MESSAGE)
        .max_frame_size(MAX_MESSAGE);
    Ok(upgrade.on_upgrade(async move |mut socket| {
        let stop = explorer.shutdown.clone();
        tokio::select! {
            () = offload::scope(Box::pin(serve(explorer, &mut socket))) => {}
            () = stop.stopping() => {}
        }
        // Whether it hears it does not matter: the connection ends.
        let _ = timeout(CLOSE_TIMEOUT, socket.send(Message::Close(None))).await;
        drop(slots);
    }))
}

/// Serves a client until it disconnects.
async fn serve(explorer: Explorer, socket: &mut WebSocket) {
    let mut changes = explorer.snapshots.changes();
    let mut client = Client::new(explorer);
    let (mut next_report, mut last_received) = (Instant::now(), Instant::now());
    let (mut counted, mut next_point) = ((Instant::now(), 0), Instant::now());
    loop {
        let messages = tokio::select! {
            received = timeout_at(last_received + PING, socket.recv()) => {
                last_received = Instant::now();
                match received {
                    Ok(Some(Ok(Message::Text(text)))) if may_ask(&mut counted) => {
                        client.reply(&text).await
                    }
                    Ok(Some(Ok(Message::Text(_)) | Err(_)) | None) => return,
                    Ok(Some(Ok(_))) => continue,
                    // A client that is gone breaks the connection here, or when it takes no more.
                    Err(_) => match socket.send(Message::Ping(Vec::new().into())).await {
                        Ok(()) => continue,
                        Err(_) => return,
                    },
                }
            }
            () = changed(&mut changes, next_report), if client.is_following() => {
                next_report = Instant::now() + GAP;
                client.news().await
            }
            () = sleep_until(next_point), if client.topics.chart => {
                next_point = Instant::now() + CHART;
                client.chart_news().await
            }
        };
        if !send(socket, messages).await {
            return;
        }
    }
}

/// Waits for a change, at least until a deadline.
async fn changed(changes: &mut watch::Receiver<u64>, not_before: Instant) {
    sleep_until(not_before).await;
    if changes.changed().await.is_err() {
        // Nothing changes any more; the stop of the service ends this.
        std::future::pending::<()>().await;
    }
}

/// Counts a message; false for one too many.
fn may_ask((since, count): &mut (Instant, u32)) -> bool {
    if since.elapsed() > COUNTED {
        (*since, *count) = (Instant::now(), 0);
    }
    *count += 1;
    *count <= MAX_MESSAGES
}

/// Sends messages; false when the client is gone.
async fn send(socket: &mut WebSocket, messages: Vec<Value>) -> bool {
    for message in messages {
        if socket
            .send(Message::Text(message.to_string().into()))
            .await
            .is_err()
        {
            return false;
        }
    }
    true
}
