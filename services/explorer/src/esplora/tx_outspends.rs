//! `GET /tx/{txid}/outspends`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::views::bodies::OutspendBody;
use crate::views::parse;

/// List the transactions that spend the outputs
///
/// One entry for each output of the transaction, in order.
#[utoipa::path(
    get,
    path = "/tx/{txid}/outspends",
    operation_id = "listTxOutspends",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
    ),
    responses(
        (status = 200, description = "The spending transactions, one entry for each output.", body = Vec<OutspendBody>),
        NotFound,
    ),
)]
pub(crate) async fn tx_outspends(
    State(explorer): State<Explorer>,
    Path(id): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let view = parse::tx(&mut snapshot, &id).await?;
    let outspends = snapshot.outspends(&view).await?;
    let bodies: Vec<_> = outspends
        .iter()
        .map(|it| OutspendBody::of(it.as_ref()))
        .collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}
