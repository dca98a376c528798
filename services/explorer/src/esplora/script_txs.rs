//! `GET /address/{address}/txs`, `GET /scripthash/{hash}/txs`.

use axum::extract::{Path, Query, State};
use serde::Deserialize;
use synod_primitives::Txid;
use utoipa::IntoParams;

use super::reply::{AfterTxidGone, CachePolicy, HandlerResult, Reply};
use super::{CHAIN_PAGE, MEMPOOL_PAGE};
use crate::state::Explorer;
use crate::views::bodies::TxBody;
use crate::views::parse::Subject;

/// Where a page begins.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AfterQuery {
    /// The id of the last transaction seen; the first page without it.
    after_txid: Option<String>,
}

/// List transactions of an address
///
/// Up to 50 unconfirmed ones, then the 25 newest confirmed ones. Set `after_txid` to the last id of each page to get
/// the older confirmed ones, and after them the remaining unconfirmed ones.
#[utoipa::path(
    get,
    path = "/address/{address}/txs",
    operation_id = "listAddressTxs",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
        AfterQuery,
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        AfterTxidGone,
    ),
)]
pub(crate) async fn address_txs(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
    Query(query): Query<AfterQuery>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?, &query).await
}

/// List transactions of a script
///
/// Up to 50 unconfirmed ones, then the 25 newest confirmed ones. Set `after_txid` to the last id of each page to get
/// the older confirmed ones, and after them the remaining unconfirmed ones.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs",
    operation_id = "listScriptHashTxs",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
        AfterQuery,
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
        AfterTxidGone,
    ),
)]
pub(crate) async fn scripthash_txs(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
    Query(query): Query<AfterQuery>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?, &query).await
}

async fn list(explorer: &Explorer, key: [u8; 32], query: &AfterQuery) -> HandlerResult {
    // What is no id is read as none, as in the pages of the chain.
    let after: Option<Txid> = query.after_txid.as_ref().and_then(|it| it.parse().ok());
    let mut snapshot = explorer.snapshot().await?;
    let views = snapshot
        .script_txs(&key, after, MEMPOOL_PAGE, CHAIN_PAGE)
        .await?;
    Reply::json(&TxBody::list(&views), CachePolicy::Revalidate)
}
