//! `GET /v1/transactions/{txid}`.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use serde::Deserialize;
use synod_api::node::TransactionBody;
use synod_api::{HashHex, HexBytes};
use synod_primitives::{BlockHash, Transaction, Txid};
use synod_service::{ApiError, Path, Query};

use super::{confirmed, look_up, raw, unconfirmed};
use crate::http::problems::TransactionProblem;
use crate::http::render::response;
use crate::http::render::transaction::{ConfirmationStatus, Spent, transaction};
use crate::long_reads::MAX_INLINE_BYTES;
use crate::state::AppState;

/// What the JSON of a transaction shows.
pub(super) struct Shown {
    pub(super) transaction: Arc<Transaction>,
    pub(super) spent: Spent,
    pub(super) status: ConfirmationStatus,
    /// For a confirmed transaction, the tip for which this is valid.
    pub(super) tip: Option<BlockHash>,
}

/// The query of a transaction.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct TransactionQuery {
    #[serde(default)]
    raw: bool,
}

/// Returns a transaction of the mempool or the active chain.
#[utoipa::path(
    get, path = "/v1/transactions/{txid}", tag = "transactions", operation_id = "getTransaction",
    summary = "Get a transaction",
    description = "A transaction of the mempool or of the active chain, with what its inputs \
                   spend, as JSON, or its bytes with `Accept: application/octet-stream`.",
    params(
        ("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"),
        ("raw" = Option<bool>, Query, description = "Adds the whole transaction in hex", example = false),
    ),
    responses(
        (status = 200, description = "The transaction", headers(("ETag" = String, description = "Changes with the response")), content((TransactionBody = "application/json"), (Vec<u8> = "application/octet-stream"))),
        TransactionProblem,
    )
)]
pub(crate) async fn get_transaction(
    State(state): State<AppState>,
    Path(txid): Path<HashHex>,
    Query(query): Query<TransactionQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    if response::wants_raw(&headers) {
        return raw::answer(&state, txid, &headers).await;
    }
    let key = (
        Txid::from_bytes(txid.to_internal()),
        state.chain.view().hash,
    );
    if !query.raw
        && let Some(written) = state.caches.transaction_responses.get(&key)
    {
        return Ok(response::cached_json(&headers, written));
    }
    let shown = look_up(&state, || show(&state, txid)).await?;
    let is_long = shown.transaction.size() > MAX_INLINE_BYTES;
    let tip = shown.tip.filter(|_| !query.raw);
    let write = async move {
        let mut body = transaction(&shown.transaction, shown.spent, shown.status);
        let raw = shown.transaction.raw();
        body.raw = query.raw.then(|| HexBytes::from(raw.as_ref()));
        response::to_json(&body)
    };
    let written = state.long_reads.excerpts.run_if(is_long, write).await?;
    // Finality can change while the tip stays, so such responses are not cached.
    let is_cacheable = state.chain.view().finalized.is_none();
    if let Some(tip) = tip.filter(|_| is_cacheable) {
        let key = (key.0, tip);
        state
            .caches
            .transaction_responses
            .insert(key, written.clone());
    }
    Ok(response::cached_json(&headers, written))
}

async fn show(state: &AppState, txid: HashHex) -> Result<Shown, ApiError> {
    match unconfirmed::show(state, Txid::from_bytes(txid.to_internal())).await? {
        Some(shown) => Ok(shown),
        None => confirmed::show(state, confirmed::find(state, txid).await?).await,
    }
}
