//! `GET /v1/transactions/{txid}/raw`.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use synod_api::HashHex;
use synod_primitives::{Transaction, Txid};
use synod_service::{ApiError, Path, cache};

use super::{confirmed, look_up, unconfirmed};
use crate::http::problems::TransactionProblem;
use crate::http::render::response::binary;
use crate::state::AppState;

/// Returns the bytes of a transaction of the mempool or the active chain.
#[utoipa::path(
    get, path = "/v1/transactions/{txid}/raw", tag = "transactions", operation_id = "getRawTransaction",
    summary = "Get a transaction's bytes",
    description = "The bytes of a transaction of the mempool or of the active chain, with \
                   witnesses, in Bitcoin's encoding. The ETag is the wtxid.",
    params(("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses(
        (status = 200, description = "The transaction", headers(("ETag" = String, description = "The wtxid")), body = Vec<u8>, content_type = "application/octet-stream"),
        TransactionProblem,
    )
)]
pub(crate) async fn get_raw_transaction(
    State(state): State<AppState>,
    Path(txid): Path<HashHex>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    answer(&state, txid, &headers).await
}

/// Responds with the bytes of a transaction.
///
/// Correctness: the id does not cover the witnesses, which can differ between mempool and block, so
/// clients have to revalidate the bytes.
pub(super) async fn answer(
    state: &AppState,
    txid: HashHex,
    headers: &HeaderMap,
) -> Result<Response, ApiError> {
    let transaction = find(state, txid).await?;
    let etag = format!("\"{}\"", transaction.wtxid());
    Ok(cache::revalidated(headers, &etag, || {
        binary(transaction.raw().clone())
    }))
}

/// Finds a transaction of the mempool or the active chain.
async fn find(state: &AppState, txid: HashHex) -> Result<Transaction, ApiError> {
    look_up(state, || find_once(state, txid)).await
}

async fn find_once(state: &AppState, txid: HashHex) -> Result<Transaction, ApiError> {
    if let Some(found) = unconfirmed::find(state, Txid::from_bytes(txid.to_internal())) {
        return Ok((*found).clone());
    }
    Ok(confirmed::find(state, txid).await?.transaction)
}
