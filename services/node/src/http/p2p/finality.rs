//! `POST /p2p/v1/finality`.

use axum::extract::State;
use synod_api::node::BlockRef;
use synod_service::{ApiError, Json};

use super::session::PeerSession;
use crate::http::problems::SessionProblem;
use crate::monitor::finality::final_block;
use crate::state::AppState;

/// Returns the final block to compare with the sender's.
#[utoipa::path(
    post, path = "/p2p/v1/finality", tag = "p2p", operation_id = "compareFinality",
    summary = "Compare final blocks",
    description = "Takes the sender's last final block. Returns this node's final block at that \
                   height, or its last one if that is lower.",
    request_body = BlockRef,
    responses(
        (status = 200, description = "A final block", body = BlockRef),
        SessionProblem,
    )
)]
pub(crate) async fn compare_finality(
    State(state): State<AppState>,
    PeerSession(_): PeerSession,
    Json(theirs): Json<BlockRef>,
) -> Result<Json<BlockRef>, ApiError> {
    final_block(&state, theirs.height)
        .await
        .map(Json)
        .ok_or_else(|| ApiError::unavailable("The node is busy."))
}
