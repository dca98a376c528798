//! `GET /tx/{txid}/status`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::StatusBody;
use crate::views::parse;

/// Get the confirmation status of a transaction
///
/// An unknown transaction is reported as unconfirmed.
#[utoipa::path(
    get,
    path = "/tx/{txid}/status",
    operation_id = "getTxStatus",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
    ),
    responses(
        (status = 200, description = "The status.", body = StatusBody),
    ),
)]
pub(crate) async fn tx_status(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let txid = parse::txid(&id)?;
    let mut snapshot = explorer.snapshot().await?;
    let status = snapshot.tx_status(txid).await?;
    let status = status
        .as_ref()
        .map_or(StatusBody::UNCONFIRMED, StatusBody::of);
    Reply::json(&status, CachePolicy::Revalidate)
}
