//! `GET /v1/wallets/{name}/events`.

use axum::{
    body::{Body, Bytes},
    extract::State,
    response::Response,
};
use futures_util::{StreamExt, stream};
use synod_api::wallet::{WalletEvent, WalletEventKind};
use synod_service::{ApiError, EventRequest, Path};
use synod_wallet_hot::responses::balance_body;

use crate::{AppState, OpenWallet, error::of_hot, problems::WalletProblem};

/// Stream events for live displays (apps use /account-events)
///
/// Server-sent events for payments that are seen, confirmed or replaced, and for balance changes. The first event, `state`,
/// has the current state. With `Last-Event-ID` the stream resumes instead; a client that fell too far behind, or reconnects
/// after a restart of the service, gets `resync`. An event about a payment has it in `payment`, as
/// `GET /v1/wallets/{name}/payments/{txid}` returns it.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/events",
    operation_id = "streamWalletEvents",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("topics" = Option<String>, Query, description = "The only topic is `wallet`."),
        ("last_event_id" = Option<u64>, Query, description = "Alternative to the header Last-Event-ID."),
    ),
    responses(
        (status = 200, description = "The stream; each event's data is one object.", body = WalletEvent, content_type = "text/event-stream"),
        WalletProblem,
    ),
)]
pub(crate) async fn stream(
    State(state): State<AppState>,
    Path(name): Path<String>,
    request: EventRequest,
) -> Result<Response, ApiError> {
    request.check_topics(&["wallet"])?;
    let wallet = state.wallets.find(&name).await?;
    let listening = state.wallets.listen(&wallet);
    // Changes from before the subscription are not events. Without the explorer the stream begins with the stored state.
    if let Err(error) = wallet.refresh(state.wallets.explorer()).await {
        tracing::debug!(wallet = name, %error, "event stream opened without a sync");
    }
    let resumes = request.last_event_id.is_some();
    let log = wallet.events().await;
    let newest = log.newest_id();
    // Correctness: the stream goes on from before the look at the state, so that nothing falls between the two.
    let (parts, body) = log.respond(request, &state.shutdown).into_parts();
    let first = if resumes {
        String::new()
    } else {
        state_event(&wallet, newest).await?
    };
    let first = stream::once(async move { Ok::<_, axum::Error>(Bytes::from(first)) });
    let events = first.chain(body.into_data_stream());
    let closed = wallet.closed().stopping_owned();
    // The subscription lasts as long as the stream.
    let over = async move {
        closed.await;
        drop(listening);
    };
    let events = events.take_until(over);
    Ok(Response::from_parts(parts, Body::from_stream(events)))
}

/// Formats the initial `state` event.
async fn state_event(wallet: &OpenWallet, id: u64) -> Result<String, ApiError> {
    let balance = wallet.hot().balance().await.map_err(of_hot)?;
    let kind = WalletEventKind::State {
        height: wallet.hot().height().await.map_err(of_hot)?,
        balance: balance_body(&balance)?,
    };
    let name = kind.name();
    let json = serde_json::to_string(&WalletEvent {
        id,
        kind,
        payment: None,
    })
    .map_err(ApiError::internal)?;
    Ok(format!("event: {name}\ndata: {json}\n\n"))
}
