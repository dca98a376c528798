//! `POST /v1/wallets/{name}/unlock`.

use std::time::Duration;

use axum::extract::State;
use synod_api::wallet::{UnlockWallet, WalletBody};
use synod_service::{ApiError, Json, Path};
use zeroize::Zeroizing;

use crate::{
    AppState,
    bodies::wallet_body,
    problems::{UnlockProblem, WalletProblem},
};

/// Unlock a wallet
///
/// The wallet can pay until the service stops, or for `timeout_s` seconds; the latest request applies. At most five wrong
/// passphrases per minute are accepted.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/unlock",
    operation_id = "unlockWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = UnlockWallet,
    responses(
        (status = 200, description = "The wallet, unlocked.", body = WalletBody),
        WalletProblem,
        UnlockProblem,
    ),
)]
pub(crate) async fn unlock(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<UnlockWallet>,
) -> Result<Json<WalletBody>, ApiError> {
    let passphrase = Zeroizing::new(body.passphrase);
    let timeout = body.timeout_s.map(Duration::from_secs);
    let wallet = state.wallets.unlock(&name, passphrase, timeout).await?;
    Ok(Json(wallet_body(&wallet).await?))
}
