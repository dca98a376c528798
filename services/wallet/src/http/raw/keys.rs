//! `GET /v1/wallets/{name}/addresses/{address}` and `/outputs`: what pays to which of a wallet's keys.

use axum::{extract::State, http::StatusCode};
use synod_api::{
    HashHex,
    wallet::{
        AddressBody,
        raw::{WalletOutput, WalletOutputPage, WalletState},
    },
};
use synod_service::{
    ApiError, Json, Path, Query,
    page::{CursorGone, PageQuery},
};
use synod_wallet_core::{
    bitcoin::hashes::Hash as _,
    wallet::{LOOKAHEAD, RawCoin},
};
use synod_wallet_hot::{
    hot::{HotError, HotWallet, Labels},
    responses::{amount, txid_hex},
};
use synod_wallet_offline::commands::address::parse_address;

use super::{key_position, label_of, labels_of, synced};
use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Look up an address of a wallet
///
/// Finds receiving and change addresses, including those that the wallet watches but has not issued.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/addresses/{address}",
    operation_id = "getAddress",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("address" = String, Path, description = "The address."),
    ),
    responses(
        (status = 200, description = "The address.", body = AddressBody),
        WalletProblem,
    ),
)]
pub(super) async fn address(
    State(state): State<AppState>,
    Path((name, address)): Path<(String, String)>,
) -> Result<Json<AddressBody>, ApiError> {
    let wallet = synced(&state, &name).await?;
    let parsed = parse_address(&address);
    let parsed = parsed.map_err(|e| ApiError::unprocessable(e.code(), e.message()))?;
    let found = wallet
        .hot()
        .read_recent(|it| it.key_of(&parsed.script_pubkey()));
    let (key, used) = found.await.map_err(of_hot)?.ok_or_else(|| {
        let detail = "The address does not belong to this wallet.";
        ApiError::new(StatusCode::NOT_FOUND, "address-not-found", detail)
    })?;
    let (address, key) = (parsed.to_string(), key_position(key));
    Ok(Json(AddressBody {
        label: wallet.hot().label(&address).await.map_err(of_hot)?,
        address,
        index: key.index,
        keychain: if key.change { "internal" } else { "external" }.to_owned(),
        used,
        warning: None,
    }))
}

/// List a wallet's unspent outputs as Bitcoin Core classifies them
///
/// Oldest first, with their scripts and keys, and the block that the wallet is synced to. Syncs with the explorer first.
/// All pages show the same state of the wallet as the first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/outputs",
    operation_id = "listWalletOutputs",
    tag = "test-wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PageQuery),
    responses(
        (status = 200, description = "A page of outputs.", body = WalletOutputPage),
        WalletProblem,
        CursorGone,
    ),
)]
pub(super) async fn outputs(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<WalletOutputPage>, ApiError> {
    let wallet = synced(&state, &name).await?;
    let read = read_outputs(wallet.hot());
    let (state, page) = wallet.outputs.page(wallet.hot(), &query, read).await?;
    let scripts = page
        .items
        .iter()
        .map(|it| it.output.script_pubkey.as_script())
        .collect();
    let labels = labels_of(wallet.hot(), scripts, None).await?;
    let items = page.items.iter().map(|coin| output(coin, &labels));
    Ok(Json(WalletOutputPage {
        state,
        items: items.collect::<Result<_, _>>()?,
        next_cursor: page.next_cursor,
    }))
}

async fn read_outputs(wallet: &HotWallet) -> Result<(WalletState, Vec<RawCoin>), HotError> {
    let (coins, tip, transactions) = wallet.raw_coins().await?;
    let state = WalletState {
        tip_hash: HashHex::from_internal(tip.hash.to_byte_array()),
        tip_height: tip.height,
        transactions,
        lookahead: LOOKAHEAD,
    };
    Ok((state, coins))
}

fn output(coin: &RawCoin, labels: &Labels) -> Result<WalletOutput, ApiError> {
    Ok(WalletOutput {
        txid: txid_hex(coin.outpoint.txid),
        vout: coin.outpoint.vout,
        amount_sat: amount(coin.output.value.to_sat())?,
        script_pubkey: coin.output.script_pubkey.as_bytes().into(),
        key: key_position(coin.key),
        confirmations: coin.confirmations,
        immature: coin.is_immature,
        trusted: coin.is_trusted,
        locked: coin.is_locked,
        label: label_of(labels, &coin.output.script_pubkey),
    })
}
