//! `GET /address/{address}/txs/summary`, `GET /scripthash/{hash}/txs/summary`, each also with `/{last}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::explore::TxStatus;
use utoipa::ToSchema;

use super::reply::{AfterTxidGone, CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::parse::Subject;

/// Transactions in one response.
const PAGE: u32 = 5000;

/// A balance change caused by one transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = TxSummary)]
pub(crate) struct SummaryBody {
    /// Its id.
    txid: String,
    /// The height of its block.
    height: u32,
    /// The change of the balance in satoshis.
    value: i64,
    /// The time of its block in Unix seconds.
    time: u32,
    /// Its position in the block.
    tx_position: u32,
}

/// List the balance changes of an address
///
/// Up to 5,000 confirmed ones, the newest first.
#[utoipa::path(
    get,
    path = "/address/{address}/txs/summary",
    operation_id = "listAddressSummary",
    tag = "esplora",
    params(("address" = String, Path, description = "The address.")),
    responses((status = 200, description = "The changes of the balance.", body = Vec<SummaryBody>)),
)]
pub(crate) async fn address_summary(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?, None).await
}

/// List older changes of an address's balance
///
/// Those before `last`; none when `last` is still unconfirmed.
#[utoipa::path(
    get,
    path = "/address/{address}/txs/summary/{last}",
    operation_id = "listAddressSummaryAfter",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
        ("last" = String, Path, description = "The id of the last transaction seen."),
    ),
    responses((status = 200, description = "The changes of the balance.", body = Vec<SummaryBody>), AfterTxidGone),
)]
pub(crate) async fn address_summary_after(
    State(explorer): State<Explorer>,
    Path((text, last)): Path<(String, String)>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?, Some(&last)).await
}

/// List the balance changes of a script
///
/// Up to 5,000 confirmed ones, the newest first.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs/summary",
    operation_id = "listScriptHashSummary",
    tag = "esplora",
    params(("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed.")),
    responses((status = 200, description = "The changes of the balance.", body = Vec<SummaryBody>)),
)]
pub(crate) async fn scripthash_summary(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?, None).await
}

/// List older changes of a script's balance
///
/// Those before `last`; none when `last` is still unconfirmed.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs/summary/{last}",
    operation_id = "listScriptHashSummaryAfter",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
        ("last" = String, Path, description = "The id of the last transaction seen."),
    ),
    responses((status = 200, description = "The changes of the balance.", body = Vec<SummaryBody>), AfterTxidGone),
)]
pub(crate) async fn scripthash_summary_after(
    State(explorer): State<Explorer>,
    Path((text, last)): Path<(String, String)>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?, Some(&last)).await
}

async fn list(explorer: &Explorer, key: [u8; 32], last: Option<&str>) -> HandlerResult {
    // A last id that is no id is read as none, as in the pages of the chain.
    let last = last.and_then(|last| last.parse().ok());
    let mut snapshot = explorer.snapshot().await?;
    let changes = snapshot.script_changes(&key, last, PAGE).await?;
    let bodies: Vec<SummaryBody> = changes
        .into_iter()
        .filter_map(|change| match change.status {
            TxStatus::Confirmed { number, time, .. } => Some(SummaryBody {
                txid: change.txid.to_string(),
                height: number.height(),
                value: change.sat,
                time,
                tx_position: number.position(),
            }),
            _ => None,
        })
        .collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}
