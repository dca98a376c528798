//! `GET /v1/mempool/txids`.

use axum::extract::State;
use synod_api::node::mempool_lookup::MempoolTxids;
use synod_service::Json;

use super::read;
use crate::http::render::txid;
use crate::state::AppState;

/// Returns the ids of all transactions in the mempool.
#[utoipa::path(
    get, path = "/v1/mempool/txids", tag = "mempool", operation_id = "getMempoolTxids",
    summary = "Get all transaction ids of the mempool",
    description = "A consistent snapshot, unlike the pages of `/v1/mempool/entries`.",
    responses((status = 200, description = "The ids", body = MempoolTxids))
)]
pub(crate) async fn get_mempool_txids(State(state): State<AppState>) -> Json<MempoolTxids> {
    let mempool = read(&state);
    Json(MempoolTxids {
        txids: mempool.entries(None).map(|it| txid(it.txid())).collect(),
        sequence: mempool.generation(),
    })
}
