//! `GET /v1/mempool/priorities`.

use axum::extract::State;
use synod_api::node::Priority;
use synod_api::node::mempool_lookup::Priorities;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::read;
use crate::http::render;
use crate::state::AppState;

/// Lists the fee deltas.
#[utoipa::path(
    get, path = "/v1/mempool/priorities", tag = "mempool", operation_id = "listPriorities",
    summary = "List the transactions with a priority",
    description = "The fee deltas of `POST /v1/mempool/{txid}/priority`, including those of \
                   transactions that are not in the mempool.",
    security(("bearer" = [])),
    params(PageQuery),
    responses((status = 200, description = "The priorities", body = Priorities), CursorGone)
)]
pub(crate) async fn list_priorities(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<Priorities>>, ApiError> {
    let mempool = read(&state);
    let priorities = mempool.fee_deltas().iter().map(|(txid, delta)| Priority {
        txid: render::txid(*txid),
        fee_delta_sat: *delta,
        in_mempool: mempool.find(txid).is_some(),
    });
    let page = query.select(priorities, ALL, |priority| priority.txid)?;
    Ok(Json(page.into_body(Priorities::new)))
}
