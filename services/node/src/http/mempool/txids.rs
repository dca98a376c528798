//! `GET /v1/mempool/txids`.

use axum::extract::State;
use synod_api::node::mempool_lookup::MempoolTxids;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::read;
use crate::http::render::txid;
use crate::state::AppState;

/// Returns the ids of all transactions in the mempool.
#[utoipa::path(
    get, path = "/v1/mempool/txids", tag = "mempool", operation_id = "getMempoolTxids",
    summary = "Get all transaction ids of the mempool",
    description = "Without `limit` a consistent snapshot, unlike the pages of `/v1/mempool/entries`.",
    params(PageQuery),
    responses((status = 200, description = "The ids", body = MempoolTxids), CursorGone)
)]
pub(crate) async fn get_mempool_txids(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<MempoolTxids>>, ApiError> {
    let mempool = read(&state);
    let txids = mempool.entries(None).map(|it| txid(it.txid()));
    let page = query.select(txids, ALL, |it| *it)?;
    let sequence = mempool.generation();
    Ok(Json(
        page.into_body(|txids| MempoolTxids { txids, sequence }),
    ))
}
