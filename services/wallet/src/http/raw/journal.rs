//! `/v1/test-wallets/{name}`: what the JSON-RPC service needs to run a wallet.

use axum::{extract::State, http::StatusCode};
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::wallet::journal::{
    AddSiblings, AppendJournal, BroadcastTransaction, IssuedAddresses, JournalPart,
    SharedWalletState, TestWalletKeys,
};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::{
    bitcoin::{Transaction, Txid, hashes::Hash as _},
    keystore::Revealed,
    wallet::Sibling,
};
use synod_wallet_hot::{hot::RecentWallet, responses::txid_hex};

use super::{funding::decode, synced};
use crate::{
    AppState,
    bodies::broadcast_deadline,
    error::of_hot,
    problems::{PaymentProblem, WalletProblem},
};

#[derive(Debug, Deserialize)]
pub(super) struct JournalQuery {
    #[serde(default)]
    from: u64,
}

#[derive(Debug, Deserialize)]
pub(super) struct SyncQuery {
    labels: Option<String>,
}

/// Get the master key of a test wallet
///
/// The keys of other wallets are never returned (`not-a-test-wallet`).
#[utoipa::path(
    get,
    path = "/v1/test-wallets/{name}/keys",
    operation_id = "getTestWalletKeys",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses((status = 200, description = "The keys.", body = TestWalletKeys), WalletProblem),
)]
pub(super) async fn keys(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<TestWalletKeys>, ApiError> {
    if let Some(keys) = state.wallets.detached_keys(&name).await? {
        return Ok(Json(keys));
    }
    let mut keys = TestWalletKeys::default();
    if let Some(account) = state.wallets.test_account(&name).await? {
        keys.kind = Some(account.test_keys()?.kind().to_string());
        keys.master_key = account.test_master_key();
    }
    Ok(Json(keys))
}

/// Read the journal of a test wallet
///
/// The JSON-RPC service keeps the wallet's descriptors and transactions in it. A response has about 1 MiB of entries.
#[utoipa::path(
    get,
    path = "/v1/test-wallets/{name}/journal",
    operation_id = "readTestWalletJournal",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("from" = Option<u64>, Query, description = "The `end` of an earlier response; 0 by default."),
    ),
    responses((status = 200, description = "The next entries.", body = JournalPart), WalletProblem),
)]
pub(super) async fn read(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<JournalQuery>,
) -> Result<Json<JournalPart>, ApiError> {
    Ok(Json(state.wallets.read_journal(&name, query.from).await?))
}

/// Append to the journal of a test wallet
///
/// For the JSON-RPC service, which defines the entries. Fails with `journal-changed` unless the journal ends at `position`.
#[utoipa::path(
    post,
    path = "/v1/test-wallets/{name}/journal",
    operation_id = "appendTestWalletJournal",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = AppendJournal,
    responses((status = 200, description = "The new end, without entries.", body = JournalPart), WalletProblem),
)]
pub(super) async fn append(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<AppendJournal>,
) -> Result<Json<JournalPart>, ApiError> {
    let mut rest = JournalPart::default();
    rest.end = state.wallets.append_journal(&name, body).await?;
    Ok(Json(rest))
}

/// Exchange the state that REST and JSON-RPC share
///
/// Raises the account's numbers of issued addresses to the given ones, by at most 1000 each.
#[utoipa::path(
    post,
    path = "/v1/test-wallets/{name}/sync",
    operation_id = "syncTestWallet",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("labels" = Option<String>, Query, description = "The addresses and transaction ids whose labels are wanted, separated by commas; all by default."),
    ),
    request_body = IssuedAddresses,
    responses((status = 200, description = "The shared state.", body = SharedWalletState), WalletProblem),
)]
pub(super) async fn sync(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<SyncQuery>,
    Json(body): Json<IssuedAddresses>,
) -> Result<Json<SharedWalletState>, ApiError> {
    let mut shared = SharedWalletState::default();
    shared.journal_end = state.wallets.journal_end(&name).await?;
    shared.loaded_wallets = state.wallets.test_wallets().await;
    shared.loaded_wallets.retain(|wallet| wallet.loaded);
    shared.detached = state.wallets.is_detached(&name).await;
    if let Some(account) = state.wallets.test_account(&name).await? {
        let wanted = Revealed {
            external: body.receiving,
            internal: body.change,
        };
        let revealed = account.hot().reveal_up_to(wanted).await.map_err(of_hot)?;
        shared.issued.receiving = revealed.external;
        shared.issued.change = revealed.internal;
        if let Some(references) = &query.labels {
            for reference in references.split_terminator(',') {
                let label = account.hot().label(reference).await.map_err(of_hot)?;
                shared
                    .labels
                    .extend(label.map(|label| (reference.to_owned(), label)));
            }
        } else {
            shared.labels = account.hot().labels().await.map_err(of_hot)?;
        }
        let locked = account
            .hot()
            .read_recent(RecentWallet::locked_coins)
            .await
            .map_err(of_hot)?;
        shared.locked = locked.iter().map(ToString::to_string).collect();
    }
    Ok(Json(shared))
}

/// Report what a test wallet owns outside its account
///
/// The account then describes a payment from these coins as outgoing, and leaves this change out of a payment's recipients.
/// It never counts or spends them. The transaction `funded` does not become an unexplained spend.
#[utoipa::path(
    post,
    path = "/v1/test-wallets/{name}/siblings",
    operation_id = "addTestWalletSiblings",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = AddSiblings,
    responses((status = 204, description = "They are stored."), WalletProblem),
)]
pub(super) async fn add_siblings(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<AddSiblings>,
) -> Result<StatusCode, ApiError> {
    let siblings: Result<Vec<Sibling>, ()> = body.items.iter().map(|item| item.parse()).collect();
    let siblings = siblings
        .map_err(|()| ApiError::bad_request("Each item must be TXID:VOUT or a script in hex."))?;
    if let Some(account) = state.wallets.test_account(&name).await? {
        account.hot().add_siblings(siblings).await.map_err(of_hot)?;
        if let Some(txid) = body.funded {
            let txid = Txid::from_byte_array(txid.to_internal());
            account.hot().expect_spend(txid).await.map_err(of_hot)?;
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Broadcast a signed transaction of a test wallet
///
/// It becomes one of the account's payments. Fails with `coin-unknown` if one of `unspent_inputs` is spent.
#[utoipa::path(
    put,
    path = "/v1/test-wallets/{name}/transactions/{txid}",
    operation_id = "broadcastTestWalletTransaction",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The transaction's id."),
    ),
    request_body = BroadcastTransaction,
    responses((status = 204, description = "The payment is stored. If the network does not have it yet, the service retries."), WalletProblem, PaymentProblem),
)]
pub(super) async fn broadcast(
    State(state): State<AppState>,
    Path((name, txid)): Path<(String, HashHex)>,
    Json(body): Json<BroadcastTransaction>,
) -> Result<StatusCode, ApiError> {
    let deadline = broadcast_deadline(&state);
    let account = synced(&state, &name).await?;
    account.test_keys()?;
    let transaction: Transaction = decode(&body.raw)?;
    let coins: Option<Vec<_>> = body
        .unspent_inputs
        .iter()
        .map(|index| Some(transaction.input.get(*index as usize)?.previous_output))
        .collect();
    let Some(coins) = coins.filter(|_| txid_hex(transaction.compute_txid()) == txid) else {
        let detail = "The transaction has another id, or fewer inputs.";
        return Err(ApiError::unprocessable("tx-malformed", detail));
    };
    let paid = account
        .hot()
        .pay_raw(state.wallets.explorer(), transaction, &coins, deadline)
        .await
        .map_err(of_hot)?;
    account.announce_payment(paid).await;
    Ok(StatusCode::NO_CONTENT)
}
