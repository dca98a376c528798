//! `GET /v1/wallets/{name}/withdrawals/{txid}`.

use axum::extract::State;
use synod_api::{HashHex, wallet::Withdrawal};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash};
use synod_wallet_hot::hot::HotError;

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Get a withdrawal
///
/// Only the state `cancelled` means that it is safe to refund. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/withdrawals/{txid}",
    operation_id = "getWithdrawal",
    tag = "accounts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "Any of its transactions."),
    ),
    responses(
        (status = 200, description = "The withdrawal.", body = Withdrawal),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path((name, txid)): Path<(String, HashHex)>,
) -> Result<Json<Withdrawal>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let accounts = wallet.accounts(state.wallets.explorer()).await?;
    let found = accounts.withdrawal(Txid::from_byte_array(txid.to_internal()));
    let found = found.await.map_err(of_hot)?.map(Json);
    found.ok_or_else(|| of_hot(HotError::NotFound(format!("withdrawal {txid}"))))
}
