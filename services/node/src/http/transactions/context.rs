//! `GET /v1/transactions/{txid}/context`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::node::TransactionContext;
use synod_api::{HashHex, HexBytes};
use synod_primitives::Txid;
use synod_service::{ApiError, Json, Path, Query};

use super::{confirmed, look_up, unconfirmed};
use crate::http::blocks::load;
use crate::http::problems::TransactionProblem;
use crate::http::render::{block_hash, coin};
use crate::state::AppState;

/// The query of the context.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct ContextQuery {
    #[serde(default)]
    spent: bool,
}

/// Returns a transaction's bytes and its place in the chain.
#[utoipa::path(
    get, path = "/v1/transactions/{txid}/context", tag = "transactions", operation_id = "getTransactionContext",
    summary = "Get a transaction's bytes and confirmations",
    description = "A transaction of the mempool or of the active chain in hex, with its block, for clients that decode it \
                   themselves. The node reads the rest of the block only for `spent`.",
    params(
        ("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b"),
        ("spent" = Option<bool>, Query, description = "Adds the coins that a confirmed transaction spent", example = false),
    ),
    responses(
        (status = 200, description = "The transaction", body = TransactionContext, example = json!({
            "raw": "0200000001a7b4c1d2e3f405162738495a6b7c8d9e0f1a2b3c4d5e6f708192a3b4c5d6e7f80000000000fdffffff01e803000000000000015100000000",
            "block_hash": "2a6f0ad0c9d5b7a2f6b1e3d4c5b6a79881726354453627180918273645546372",
            "block_time": 1_767_225_743_u32,
            "confirmations": 1,
            "spent": [],
        })),
        TransactionProblem,
    )
)]
pub(crate) async fn get_transaction_context(
    State(state): State<AppState>,
    Path(txid): Path<HashHex>,
    Query(query): Query<ContextQuery>,
) -> Result<Json<TransactionContext>, ApiError> {
    look_up(&state, || find(&state, txid, query))
        .await
        .map(Json)
}

async fn find(
    state: &AppState,
    txid: HashHex,
    query: ContextQuery,
) -> Result<TransactionContext, ApiError> {
    if let Some(found) = unconfirmed::find(state, Txid::from_bytes(txid.to_internal())) {
        return Ok(TransactionContext {
            raw: HexBytes::from(found.raw().as_ref()),
            block_hash: None,
            block_time: None,
            confirmations: 0,
            spent: Vec::new(),
        });
    }
    let found = confirmed::find(state, txid).await?;
    let block = found.block(state).await?;
    let mut spent = Vec::new();
    if query.spent {
        let index = load::spent(state, &block).await?.0;
        spent.extend(found.spent(&index)?.1.iter().map(coin));
    }
    Ok(TransactionContext {
        raw: HexBytes::from(found.transaction.raw().as_ref()),
        block_hash: Some(block_hash(block.record.hash)),
        block_time: Some(block.record.header.time),
        confirmations: block.confirmations(),
        spent,
    })
}
