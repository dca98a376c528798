//! `GET /address/{address}/txs/mempool`, `GET /scripthash/{hash}/txs/mempool`.

use axum::extract::{Path, State};

use super::MEMPOOL_PAGE;
use super::reply::{HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::TxBody;
use crate::views::parse::Subject;

/// List unconfirmed transactions of an address
///
/// Up to 50, in the order of arrival, with `X-Truncated: true` if there are more.
#[utoipa::path(
    get,
    path = "/address/{address}/txs/mempool",
    operation_id = "listAddressMempoolTxs",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
    ),
)]
pub(crate) async fn address_txs_mempool(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?).await
}

/// List unconfirmed transactions of a script
///
/// Up to 50, in the order of arrival, with `X-Truncated: true` if there are more.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/txs/mempool",
    operation_id = "listScriptHashMempoolTxs",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
    ),
    responses(
        (status = 200, description = "The transactions.", body = Vec<TxBody>),
    ),
)]
pub(crate) async fn scripthash_txs_mempool(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?).await
}

async fn list(explorer: &Explorer, key: [u8; 32]) -> HandlerResult {
    let snapshot = explorer.snapshot().await?;
    let views = snapshot.script_pool_txs(&key, MEMPOOL_PAGE);
    let is_truncated = snapshot.pool.of_script(&key).nth(MEMPOOL_PAGE).is_some();
    Reply::capped(&TxBody::list(&views), is_truncated)
}
