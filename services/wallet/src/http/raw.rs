//! The routes of test wallets, their journals, outputs and raw transactions.

mod funding;
mod journal;
mod keys;
mod test_wallets;
mod transactions;

use std::sync::Arc;

use synod_api::wallet::raw::KeyPosition;
use synod_service::{ApiError, body_limit, routes};
use synod_wallet_core::{
    bdk_wallet::KeychainKind,
    bitcoin::{Address, Script, Txid},
    psbt::KeychainPosition,
};
use synod_wallet_hot::hot::{HotWallet, Labels};
use utoipa_axum::router::OpenApiRouter;

use crate::{AppState, OpenWallet, error::of_hot};

/// The items of a page without `limit`.
const DEFAULT_LIMIT: usize = 100;
/// The largest body with a transaction: one of the largest standard size in hex, and its spent outputs.
const MAX_BODY_BYTES: usize = 2 << 20;
/// The largest append to a journal: a transaction that fills a block, in hex, and 1 MiB of other entries.
const MAX_APPEND_BYTES: usize = 9 << 20;

pub(super) fn routes() -> OpenApiRouter<AppState> {
    let transactions = OpenApiRouter::new()
        .routes(routes!(transactions::list, funding::send))
        .routes(routes!(journal::broadcast))
        .routes(routes!(journal::add_siblings))
        .routes(routes!(funding::fund))
        .routes(routes!(funding::sign));
    let journals = OpenApiRouter::new().routes(routes!(journal::read, journal::append));
    OpenApiRouter::new()
        .routes(routes!(test_wallets::list, test_wallets::create))
        .routes(routes!(test_wallets::load))
        .routes(routes!(test_wallets::unload))
        .routes(routes!(keys::address))
        .routes(routes!(keys::outputs))
        .routes(routes!(transactions::show))
        .routes(routes!(journal::keys))
        .routes(routes!(journal::sync))
        .merge(journals.layer(body_limit(MAX_APPEND_BYTES)))
        .merge(transactions.layer(body_limit(MAX_BODY_BYTES)))
}

/// Finds a wallet and syncs it with the explorer.
async fn synced(state: &AppState, name: &str) -> Result<Arc<OpenWallet>, ApiError> {
    let wallet = state.wallets.find(name).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    Ok(wallet)
}

fn key_position(key: KeychainPosition) -> KeyPosition {
    KeyPosition {
        change: key.keychain == KeychainKind::Internal,
        index: key.index,
    }
}

/// Loads the labels of some scripts' addresses, and of a transaction.
async fn labels_of(
    wallet: &HotWallet,
    scripts: Vec<&Script>,
    txid: Option<Txid>,
) -> Result<Labels, ApiError> {
    let addresses = scripts
        .into_iter()
        .filter_map(|it| Address::from_script(it, synod_wallet_core::NETWORK).ok());
    let references = Vec::from_iter(
        addresses
            .map(|it| it.to_string())
            .chain(txid.map(|it| it.to_string())),
    );
    wallet.find_labels(&references).await.map_err(of_hot)
}

/// Returns the label of a script's address.
fn label_of(labels: &Labels, script: &Script) -> Option<String> {
    let address = Address::from_script(script, synod_wallet_core::NETWORK).ok()?;
    labels.of_address(&address.to_string()).map(str::to_owned)
}
