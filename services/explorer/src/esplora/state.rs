//! `GET /state`: an extension to Esplora, for wallets that long-poll for changes.

use std::time::Duration;

use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::response::IntoResponse;
use synod_api::sync::{ExplorerState, MAX_STATE_WAIT_MS, StateQuery};
use synod_explorer_index::snapshot::SnapshotError;
use synod_service::{ApiError, Query};

use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Get or long-poll the state token
///
/// An opaque token that changes whenever the chain or the mempool does. With `after` and `wait_ms`, the response is
/// sent as soon as the token differs from `after`, or when the wait ends.
#[utoipa::path(
    get,
    path = "/state",
    operation_id = "getState",
    tag = "synod",
    params(StateQuery),
    responses(
        (status = 200, description = "The status.", body = ExplorerState),
    ),
)]
pub(crate) async fn state(
    State(explorer): State<Explorer>,
    Query(query): Query<StateQuery>,
) -> Result<impl IntoResponse, ApiError> {
    let state = await_state(&explorer, &query).await?;
    let no_store = [(CACHE_CONTROL, "no-store")];
    Ok((
        no_store,
        crate::state::readiness::degraded(&explorer),
        axum::Json(ExplorerState { state }),
    ))
}

/// Waits for another state if the query asks for that, and otherwise for the node; returns the state then.
pub(super) async fn await_state(
    explorer: &Explorer,
    query: &StateQuery,
) -> Result<String, ApiError> {
    let wait_ms = query.wait_ms.unwrap_or(0);
    if wait_ms > MAX_STATE_WAIT_MS {
        let detail = format!("`wait_ms` must be at most {MAX_STATE_WAIT_MS}.");
        return Err(ApiError::bad_request(detail));
    }
    match &query.after {
        // What the node has and the index lacks ends the wait when it comes.
        Some(after) if wait_ms > 0 => {
            wait_for_other(explorer, after, Duration::from_millis(wait_ms)).await;
        }
        _ => explorer.follower.catch_up().await,
    }
    current_state(explorer)
}

pub(super) fn current_state(explorer: &Explorer) -> Result<String, ApiError> {
    let state = explorer.snapshots.state();
    Ok(state.ok_or(SnapshotError::Empty).map_err(Refusal::from)?)
}

/// Waits until readers see another state than this one.
async fn wait_for_other(explorer: &Explorer, after: &str, wait: Duration) {
    let mut changes = explorer.snapshots.changes();
    let other = changes.wait_for(|_| explorer.snapshots.state().as_deref() != Some(after));
    tokio::select! {
        // The time is up, or nothing changes any more: the state is what it is.
        _ = tokio::time::timeout(wait, other) => {}
        () = explorer.shutdown.stopping() => {}
    }
}
