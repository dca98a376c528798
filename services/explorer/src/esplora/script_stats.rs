//! `GET /address/{address}`, `GET /scripthash/{hash}`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::UseBody;
use crate::views::parse::Subject;

/// Get the totals of an address
///
/// All zero for an address without transactions.
#[utoipa::path(
    get,
    path = "/address/{address}",
    operation_id = "getAddress",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
    ),
    responses(
        (status = 200, description = "The totals.", body = UseBody),
    ),
)]
pub(crate) async fn address_stats(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    stats(&explorer, Subject::Address, text).await
}

/// Get the totals of a script
///
/// All zero for a script without transactions.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}",
    operation_id = "getScriptHash",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
    ),
    responses(
        (status = 200, description = "The totals.", body = UseBody),
    ),
)]
pub(crate) async fn scripthash_stats(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    stats(&explorer, Subject::ScriptHash, text).await
}

async fn stats(explorer: &Explorer, subject: Subject, text: String) -> HandlerResult {
    let key = subject.key(&text)?;
    let mut snapshot = explorer.snapshot().await?;
    let sums = snapshot.script_use(&key).await?;
    let body = match subject {
        Subject::Address => UseBody::of(Some(text), None, &sums),
        Subject::ScriptHash => UseBody::of(None, Some(text), &sums),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
