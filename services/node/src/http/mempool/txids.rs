//! `GET /v1/mempool/txids`.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use synod_api::node::mempool_lookup::MempoolTxids;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::read;
use crate::http::render::txid;
use crate::state::AppState;

/// The most ids that are not worth a switch to another thread.
const MAX_INLINE_IDS: usize = 1000;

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
) -> Result<Response, ApiError> {
    // A cursor is searched for from the start.
    let limit = query.limit.filter(|_| query.cursor.is_none());
    let visited = read(&state).len().min(limit.unwrap_or(ALL));
    let (turns, state) = (&state.long_reads.excerpts, state.clone());
    let respond = async move { page(&state, &query).map(|it| Json(it).into_response()) };
    turns.run_if(visited > MAX_INLINE_IDS, respond).await
}

fn page(state: &AppState, query: &PageQuery) -> Result<Paged<MempoolTxids>, ApiError> {
    let mempool = read(state);
    let txids = mempool.entries(None).map(|it| txid(it.txid()));
    let page = query.select(txids, ALL, |it| *it)?;
    let sequence = mempool.generation();
    Ok(page.into_body(|txids| MempoolTxids { txids, sequence }))
}
