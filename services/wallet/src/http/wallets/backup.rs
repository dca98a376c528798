//! `POST /v1/wallets/{name}/backup`.

use axum::extract::State;
use synod_api::wallet::{BackupBody, CreateBackup};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::base64::{Engine as _, engine::general_purpose::STANDARD};
use zeroize::Zeroizing;

use crate::{
    AppState,
    problems::{UnlockProblem, WalletProblem},
};

/// Back up a wallet
///
/// One encrypted file with its keys, descriptors, address indexes, labels, frozen coins, contracts and request ids. A wrong
/// passphrase counts as a failed attempt to unlock the wallet.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/backup",
    operation_id = "backUpWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = CreateBackup,
    responses(
        (status = 200, description = "The backup.", body = BackupBody),
        WalletProblem,
        UnlockProblem,
    ),
)]
pub(crate) async fn backup(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<CreateBackup>,
) -> Result<Json<BackupBody>, ApiError> {
    let passphrase = Zeroizing::new(body.passphrase);
    let (file, warnings) = state.wallets.backup(&name, passphrase).await?;
    let backup = STANDARD.encode(file);
    Ok(Json(BackupBody { backup, warnings }))
}
