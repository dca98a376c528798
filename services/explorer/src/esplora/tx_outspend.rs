//! `GET /tx/{txid}/outspend/{vout}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::OutspendBody;
use crate::views::parse;

/// Get the transaction that spends an output
///
/// An unknown output is reported as unspent.
#[utoipa::path(
    get,
    path = "/tx/{txid}/outspend/{vout}",
    operation_id = "getTxOutspend",
    tag = "esplora",
    params(
        ("txid" = String, Path, description = "The transaction's id in hex."),
        ("vout" = u32, Path, description = "The index of the output."),
    ),
    responses(
        (status = 200, description = "The spending transaction, if there is one.", body = OutspendBody),
    ),
)]
pub(crate) async fn tx_outspend(
    State(explorer): State<Explorer>,
    Path((id, vout)): Path<(String, String)>,
) -> HandlerResult {
    let (txid, vout) = (parse::txid(&id)?, parse::number(&vout)?);
    let mut snapshot = explorer.snapshot().await?;
    let outspends = match snapshot.tx(txid).await? {
        Some(view) => snapshot.outspends(&view).await?,
        None => Vec::new(),
    };
    let outspend = outspends.get(vout as usize).and_then(Option::as_ref);
    Reply::json(&OutspendBody::of(outspend), CachePolicy::Revalidate)
}
