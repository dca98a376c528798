//! `GET /v1/events`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_explorer_index::follow::LiveEvent;
use synod_service::EventRequest;

use crate::views::Views;

/// Stream changes as server-sent events
///
/// An event reports that something changed; read the new state from the other routes. With `Last-Event-ID` the
/// stream resumes; after `resync`, read them again.
#[utoipa::path(
    get,
    path = "/v1/events",
    operation_id = "streamEvents",
    tag = "synod",
    responses(
        (status = 200, description = "A stream of `tip`, `reorg`, `mempool`, `health` and `resync` events.", body = LiveEvent, content_type = "text/event-stream"),
    ),
)]
pub(crate) async fn stream(State(explorer): State<Views>, headers: HeaderMap) -> Response {
    let last_event_id = headers.get("last-event-id");
    let request = EventRequest {
        last_event_id: last_event_id.and_then(|id| id.to_str().ok()?.parse().ok()),
        topics: None,
    };
    explorer.events(request)
}
