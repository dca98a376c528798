//! `GET /v1/mempool/recent/{txid}`.

use axum::extract::State;
use axum::response::Response;
use synod_api::HashHex;
use synod_primitives::Txid;
use synod_service::{ApiError, Path};

use crate::http::problems::TransactionProblem;
use crate::http::render::response::binary;
use crate::state::AppState;

/// Returns the bytes of a transaction that entered the mempool recently.
#[utoipa::path(
    get, path = "/v1/mempool/recent/{txid}", tag = "mempool", operation_id = "getRecentTransaction",
    summary = "Get a transaction that was recently in the mempool",
    description = "The bytes of one of the last 5,000 transactions (at most 2 MiB) that entered \
                   the mempool, even if it was replaced or evicted since. For readers of events.",
    params(("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses(
        (status = 200, description = "The transaction", body = Vec<u8>, content_type = "application/octet-stream"),
        TransactionProblem,
    )
)]
pub(crate) async fn get_recent_transaction(
    State(state): State<AppState>,
    Path(txid): Path<HashHex>,
) -> Result<Response, ApiError> {
    let id = Txid::from_bytes(txid.to_internal());
    let transaction = state.chain.recent_transaction(id).ok_or_else(|| {
        let detail = format!("No transaction {txid} entered the mempool recently.");
        TransactionProblem::NotFound.error(detail)
    })?;
    Ok(binary(transaction.raw().clone()))
}
