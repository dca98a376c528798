//! `GET /tx/{txid}/hex`.

use axum::extract::{Path, State};
use synod_primitives::hex;

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// Get a transaction in hex
#[utoipa::path(
    get,
    path = "/tx/{txid}/hex",
    operation_id = "getTxHex",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
    ),
    responses(
        (status = 200, description = "The transaction with witnesses.", body = String, content_type = "text/plain"),
        NotFound,
    ),
)]
pub(crate) async fn tx_hex(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let view = parse::tx(&mut snapshot, &id).await?;
    Ok(Reply::text(
        hex::encode(view.transaction.raw()),
        CachePolicy::Revalidate,
    ))
}
