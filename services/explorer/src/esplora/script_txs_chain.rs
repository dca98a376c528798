//! `GET /address/{address}/txs/chain`, `GET /address/{address}/txs/chain/{last}`, `GET /scripthash/{hash}/txs/chain`, `GET /scripthash/{hash}/txs/chain/{last}`.

use axum::extract::{Path, State};

use super::CHAIN_PAGE;
use super::reply::{AfterTxidGone, CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::TxBody;
use crate::views::parse::Subject;

/// List confirmed transactions of an address
///
/// The 25 newest.
#[utoipa::path(
    get,
    path = "/address/{address}/txs/chain",
    operation_id = "listAddressChainTxs",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
    ),
)]
pub(crate) async fn address_txs_chain(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?, None).await
}

/// List older confirmed transactions of an address
///
/// The 25 before `last`; none when `last` is still unconfirmed.
#[utoipa::path(
    get,
    path = "/address/{address}/txs/chain/{last}",
    operation_id = "listAddressChainTxsAfter",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
        ("last" = String, Path, description = "The id of the last transaction seen."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        AfterTxidGone,
    ),
)]
pub(crate) async fn address_txs_chain_after(
    State(explorer): State<Explorer>,
    Path((text, last)): Path<(String, String)>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?, Some(&last)).await
}

/// List confirmed transactions of a script
///
/// The 25 newest.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs/chain",
    operation_id = "listScriptHashChainTxs",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
    ),
)]
pub(crate) async fn scripthash_txs_chain(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?, None).await
}

/// List older confirmed transactions of a script
///
/// The 25 before `last`; none when `last` is still unconfirmed.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs/chain/{last}",
    operation_id = "listScriptHashChainTxsAfter",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
        ("last" = String, Path, description = "The id of the last transaction seen."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        AfterTxidGone,
    ),
)]
pub(crate) async fn scripthash_txs_chain_after(
    State(explorer): State<Explorer>,
    Path((text, last)): Path<(String, String)>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?, Some(&last)).await
}

async fn list(explorer: &Explorer, key: [u8; 32], last: Option<&str>) -> HandlerResult {
    // A last id that is no id is read as none, as electrs does.
    let last = last.and_then(|last| last.parse().ok());
    let mut snapshot = explorer.snapshot().await?;
    let views = snapshot.script_chain_txs(&key, last, CHAIN_PAGE).await?;
    Reply::json(&TxBody::list(&views), CachePolicy::Revalidate)
}
