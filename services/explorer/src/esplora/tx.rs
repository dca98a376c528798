//! `GET /tx/{txid}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::bodies::TxBody;
use crate::views::parse;

/// Get a transaction
///
/// From the active chain or the mempool.
#[utoipa::path(
    get,
    path = "/tx/{txid}",
    operation_id = "getTx",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
    ),
    responses(
        (status = 200, description = "The transaction.", body = TxBody),
        NotFound,
    ),
)]
pub(crate) async fn tx(State(explorer): State<Explorer>, Path(id): Path<String>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let view = parse::tx(&mut snapshot, &id).await?;
    Reply::json(&TxBody::of(&view), CachePolicy::Revalidate)
}
