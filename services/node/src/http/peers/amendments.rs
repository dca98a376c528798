//! `GET /v1/amendments`.

use axum::extract::State;
use synod_api::node::Amendments;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use crate::amendments::compare;
use crate::state::AppState;

/// Compares amendments with the peers.
#[utoipa::path(
    get, path = "/v1/amendments", tag = "peers", operation_id = "getAmendments",
    summary = "Compare amendments with the peers",
    description = "The amended terms of this node and of the peers that it connects to, each with the peers that lack it. \
                   Every node needs an amendment before its height.",
    security(("bearer" = [])),
    params(PageQuery),
    responses((status = 200, description = "The amendments", body = Amendments), CursorGone)
)]
pub(crate) async fn get_amendments(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<Amendments>>, ApiError> {
    let mut compared = compare(
        &state.spec,
        state.chain.view().height,
        &state.peers.registry().list(),
    );
    let all = std::mem::take(&mut compared.amendments);
    let page = query.select(all, ALL, |it| {
        (it.amendment.height, it.amendment.term.clone())
    })?;
    Ok(Json(page.into_body(|amendments| {
        compared.amendments = amendments;
        compared
    })))
}
