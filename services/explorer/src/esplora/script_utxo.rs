//! `GET /address/{address}/utxo`, `GET /scripthash/{hash}/utxo`.

use axum::extract::{Path, State};

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::views::bodies::UtxoBody;
use crate::views::parse::Subject;

/// List unspent outputs of an address
///
/// All of them, including unconfirmed ones, except those that a transaction in the mempool spends.
#[utoipa::path(
    get,
    path = "/address/{address}/utxo",
    operation_id = "listAddressUtxos",
    tag = "esplora",
    params(
        ("address" = String, Path, description = "The address."),
    ),
    responses(
        (status = 200, description = "The outputs.", body = Vec<UtxoBody>),
    ),
)]
pub(crate) async fn address_utxo(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::Address.key(&text)?).await
}

/// List unspent outputs of a script
///
/// All of them, including unconfirmed ones, except those that a transaction in the mempool spends.
#[utoipa::path(
    get,
    path = "/scripthash/{hash}/utxo",
    operation_id = "listScriptHashUtxos",
    tag = "esplora",
    params(
        ("hash" = String, Path, description = "SHA-256 of the locking script, in hex, not byte-reversed."),
    ),
    responses(
        (status = 200, description = "The outputs.", body = Vec<UtxoBody>),
    ),
)]
pub(crate) async fn scripthash_utxo(
    State(explorer): State<Explorer>,
    Path(text): Path<String>,
) -> HandlerResult {
    list(&explorer, Subject::ScriptHash.key(&text)?).await
}

async fn list(explorer: &Explorer, key: [u8; 32]) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let unspent = snapshot.unspent(&key).await?;
    let bodies: Vec<_> = unspent.iter().map(UtxoBody::of).collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}
