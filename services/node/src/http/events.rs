//! `GET /v1/events`, `GET /v1/events/newest`.

mod newest;

use axum::extract::State;
use axum::response::Response;
use synod_api::node::Event;
use synod_service::{ApiError, EventRequest, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::state::AppState;

/// The topics of the stream.
const TOPICS: [&str; 3] = ["blocks", "transactions", "finality"];

pub(crate) fn routes() -> OpenApiRouter<AppState> {
    OpenApiRouter::new()
        .routes(routes!(stream_events))
        .routes(routes!(newest::newest_event))
        .layer(axum::Extension(super::fees::Estimator::default()))
}

/// Streams events of the chain and the mempool.
#[utoipa::path(
    get, path = "/v1/events", tag = "events", operation_id = "streamEvents",
    summary = "Follow events",
    description = "Server-sent events: blocks connected and disconnected, reorganizations, \
                   transactions. `Last-Event-ID` resumes the stream, also after a restart of the \
                   node. A client that is too far behind gets `resync` and has to read the chain \
                   and the mempool again.",
    params(
        ("topics" = Option<String>, Query, description = "Comma-separated topics: blocks, transactions, finality; all by default"),
        ("last_event_id" = Option<u64>, Query, description = "Like the header Last-Event-ID"),
    ),
    responses(
        (status = 200, description = "The stream; each event's data is one object", body = Event, content_type = "text/event-stream"),
    )
)]
pub(crate) async fn stream_events(
    State(state): State<AppState>,
    request: EventRequest,
) -> Result<Response, ApiError> {
    request.check_topics(&TOPICS)?;
    Ok(state.events.respond(request, &state.shutdown))
}
