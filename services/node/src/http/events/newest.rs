//! `GET /v1/events/newest`.

use std::time::Duration;

use axum::Extension;
use axum::extract::State;
use serde::Deserialize;
use synod_api::node::NewestEvent;
use synod_service::{ApiError, Json, Query};
use utoipa::IntoParams;

use crate::http::fees::Estimator;
use crate::state::AppState;

/// How long to wait for events to be delivered, which takes milliseconds.
const TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct NewestQuery {
    /// Whether to add the estimates of `GET /v1/fees`, which saves that request.
    fees: Option<bool>,
}

/// Returns the id of the newest event.
#[utoipa::path(
    get, path = "/v1/events/newest", tag = "events", operation_id = "getNewestEvent",
    summary = "Get the id of the newest event",
    description = "The events up to this one cover everything that any response of the node has \
                   shown before this request. A client that has processed them is at least as up \
                   to date.",
    params(NewestQuery),
    responses(
        (status = 200, description = "The id", body = NewestEvent),
    )
)]
pub(crate) async fn newest_event(
    State(state): State<AppState>,
    Extension(estimator): Extension<Estimator>,
    Query(query): Query<NewestQuery>,
) -> Result<Json<NewestEvent>, ApiError> {
    let delivered = tokio::time::timeout(TIMEOUT, state.chain.events_delivered());
    tokio::select! {
        delivered = delivered => delivered.map_err(|_| ApiError::overloaded("Events are late."))?,
        () = state.shutdown.stopping() => {
            return Err(ApiError::unavailable("The node is stopping."));
        }
    }
    let id = state.events.newest_id();
    let fees = match query.fees {
        Some(true) => Some(estimator.reported(&state).await?),
        _ => None,
    };
    Ok(Json(NewestEvent { id, fees }))
}
