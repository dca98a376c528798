//! `GET /tx/{txid}/raw`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::parse;

/// Get a raw transaction
#[utoipa::path(
    get,
    path = "/tx/{txid}/raw",
    operation_id = "getTxRaw",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
    ),
    responses(
        (status = 200, description = "The transaction in consensus encoding.", body = Vec<u8>, content_type = "application/octet-stream"),
        NotFound,
    ),
)]
pub(crate) async fn tx_raw(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let view = parse::tx(&mut snapshot, &id).await?;
    Ok(Reply::bytes(
        view.transaction.raw().to_vec(),
        CachePolicy::Revalidate,
    ))
}
