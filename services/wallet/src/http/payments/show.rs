//! `GET /v1/wallets/{name}/payments/{txid}`.

use axum::extract::State;
use synod_api::{HashHex, wallet::FullWalletPayment};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};
use synod_wallet_hot::hot::HotError;

use crate::{AppState, error::of_hot, problems::WalletProblem, webhooks::store_error};

/// Get a payment
///
/// One that the wallet sent, received or drafted, also after it was replaced or dropped. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/payments/{txid}",
    operation_id = "getPayment",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The transaction."),
    ),
    responses(
        (status = 200, description = "The payment.", body = FullWalletPayment),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path((name, txid)): Path<(String, HashHex)>,
) -> Result<Json<FullWalletPayment>, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    let txids = [Txid::from_byte_array(txid.to_internal())];
    let found = wallet.hot().describe_payments(&txids, Some(explorer)).await;
    let not_found = || of_hot(HotError::NotFound(format!("payment {txid}")));
    let mut found = found.map_err(of_hot)?.pop().ok_or_else(not_found)?;
    if let Some(number) = found.payment.payment {
        let psbt = wallet.hot().responses().draft_psbt(number).await;
        found.psbt = psbt.map_err(store_error)?;
    }
    Ok(Json(found))
}
