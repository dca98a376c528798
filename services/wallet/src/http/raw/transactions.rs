//! `GET /v1/wallets/{name}/transactions[/{txid}]`.

use axum::extract::State;
use synod_api::{
    HashHex,
    wallet::raw::{WalletTransaction, WalletTransactionOutput, WalletTransactionPage},
};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_core::{
    bitcoin::{Txid, consensus::serialize, hashes::Hash as _},
    wallet::{BuildError, RawTransaction},
};
use synod_wallet_hot::{
    hot::{HotError, HotWallet},
    responses::{amount, txid_hex},
};

use super::{key_position, label_of, labels_of, synced};
use crate::{AppState, error::of_hot, problems::WalletProblem};

/// List raw transactions for RPC (apps use /account-events)
///
/// Newest first. Unlike the history, this includes replaced and dropped transactions. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/transactions",
    operation_id = "listWalletTransactions",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of transactions.", body = WalletTransactionPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(super) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<WalletTransactionPage>, ApiError> {
    let wallet = synced(&state, &name).await?;
    let read = async { Ok(((), wallet.hot().raw_transactions().await?)) };
    let ((), page) = wallet.transactions.page(wallet.hot(), &query, read).await?;
    let mut items = Vec::new();
    let described = wallet.hot().describe_raw(page.items).await;
    for transaction in described.map_err(of_hot)? {
        items.push(body(wallet.hot(), &transaction).await?);
    }
    let next_cursor = page.next_cursor;
    Ok(Json(WalletTransactionPage { items, next_cursor }))
}

/// Get a raw transaction of a wallet
///
/// Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/transactions/{txid}",
    operation_id = "getWalletTransaction",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The transaction's id."),
    ),
    responses(
        (status = 200, description = "The transaction.", body = WalletTransaction),
        WalletProblem,
    ),
)]
pub(super) async fn show(
    State(state): State<AppState>,
    Path((name, txid)): Path<(String, HashHex)>,
) -> Result<Json<WalletTransaction>, ApiError> {
    let wallet = synced(&state, &name).await?;
    let txid = Txid::from_byte_array(txid.to_internal());
    let found = wallet
        .hot()
        .read_about(&[txid], |it| it.raw_transaction(txid))
        .await;
    let unknown = || of_hot(HotError::Build(BuildError::UnknownTransaction(txid)));
    let mut found = found.map_err(of_hot)?.ok_or_else(unknown)?;
    let seen_at = wallet.hot().network_time(txid).await.map_err(of_hot)?;
    found.time = seen_at.unwrap_or(found.time);
    Ok(Json(body(wallet.hot(), &found).await?))
}

async fn body(wallet: &HotWallet, known: &RawTransaction) -> Result<WalletTransaction, ApiError> {
    let [replaces, replaced_by] = if known.conflicts.is_empty() {
        [None, None]
    } else {
        wallet.bumps(known).await.map_err(of_hot)?
    };
    let scripts = known
        .transaction
        .output
        .iter()
        .map(|it| it.script_pubkey.as_script())
        .collect();
    let labels = labels_of(wallet, scripts, Some(known.txid)).await?;
    let outputs = known.transaction.output.iter().zip(&known.keys);
    let outputs = outputs.map(|(output, key)| WalletTransactionOutput {
        key: key.map(key_position),
        label: label_of(&labels, &output.script_pubkey),
    });
    let in_mempool = known.conflicts.iter().filter(|(_, is_pending)| *is_pending);
    Ok(WalletTransaction {
        txid: txid_hex(known.txid),
        raw: serialize(known.transaction.as_ref()).into(),
        confirmations: known.confirmations,
        time: known.time,
        active: known.is_active,
        trusted: known.is_trusted,
        immature: known.is_immature,
        sent_sat: amount(known.sent.to_sat())?,
        outputs: outputs.collect(),
        conflicts: known.conflicts.iter().map(|it| txid_hex(it.0)).collect(),
        mempool_conflicts: in_mempool.map(|it| txid_hex(it.0)).collect(),
        replaces: replaces.map(txid_hex),
        replaced_by: replaced_by.map(txid_hex),
        label: labels.of_txid(known.txid).map(str::to_owned),
    })
}
