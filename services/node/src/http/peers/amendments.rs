//! `GET /v1/amendments`.

use axum::extract::State;
use synod_api::node::Amendments;
use synod_service::Json;

use crate::amendments::compare;
use crate::state::AppState;

/// Compares amendments with the peers.
#[utoipa::path(
    get, path = "/v1/amendments", tag = "peers", operation_id = "getAmendments",
    summary = "Compare amendments with the peers",
    description = "The amended terms of this node and of the peers that it connects to, each with the peers that lack it. \
                   Every node needs an amendment before its height.",
    security(("bearer" = [])),
    responses((status = 200, description = "The amendments", body = Amendments))
)]
pub(crate) async fn get_amendments(State(state): State<AppState>) -> Json<Amendments> {
    Json(compare(
        &state.spec,
        state.chain.view().height,
        &state.peers.registry().list(),
    ))
}
