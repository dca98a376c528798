//! `GET /block/{hash}/txs`, `GET /block/{hash}/txs/{start_index}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::bodies::TxBody;
use crate::views::parse;

/// List the first 25 transactions of a block
#[utoipa::path(
    get,
    path = "/block/{hash}/txs",
    operation_id = "listBlockTxs",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        NotFound,
    ),
)]
pub(crate) async fn first_block_txs(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    list(&explorer, &hash, 0).await
}

/// List 25 transactions of a block
#[utoipa::path(
    get,
    path = "/block/{hash}/txs/{start_index}",
    operation_id = "listBlockTxsFrom",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "The block's hash in hex."),
        ("start_index" = u32, Path, description = "The first position, a multiple of 25."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        NotFound,
    ),
)]
pub(crate) async fn block_txs(
    State(explorer): State<Explorer>,
    Path((hash, start)): Path<(String, String)>,
) -> HandlerResult {
    // What mempool.js sends for the first page.
    let start = if start == "undefined" {
        0
    } else {
        parse::number(&start)?
    };
    list(&explorer, &hash, start).await
}

/// Transactions in one response.
const PAGE: u32 = 25;

async fn list(explorer: &Explorer, hash: &str, start: u32) -> HandlerResult {
    if !start.is_multiple_of(PAGE) {
        return Err(Refusal::bad("start index must be a multiple of 25"));
    }
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, hash).await?;
    if start >= record.tx_count {
        return Err(Refusal::missing("start index out of range"));
    }
    let views = snapshot.block_txs(&record, start, PAGE).await?;
    Reply::json(&TxBody::list(&views), CachePolicy::Revalidate)
}
