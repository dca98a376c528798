//! `POST /v1/wallets/{name}/restore`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::wallet::{NewWalletBody, RestoreBackup};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::base64::{Engine as _, engine::general_purpose::STANDARD};
use zeroize::Zeroizing;

use crate::{
    AppState,
    bodies::{idempotency_key, wallet_body},
    problems::{BackupProblem, WalletProblem},
};

/// Restore a wallet from a backup
///
/// The wallet gets this name, which must be free, and is locked. Payments that were signed and not sent when the backup was
/// made are sent. With the header `Idempotency-Key` a repeated request completes the scan, and gets the same wallet.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/restore",
    operation_id = "restoreWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The name of the restored wallet."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = RestoreBackup,
    responses(
        (status = 201, description = "The restored wallet.", body = NewWalletBody),
        WalletProblem,
        BackupProblem,
    ),
)]
pub(crate) async fn restore(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(body): Json<RestoreBackup>,
) -> Result<(StatusCode, Json<NewWalletBody>), ApiError> {
    let file = STANDARD.decode(body.backup.trim());
    drop(body.backup);
    let file = file.map_err(|_| BackupProblem::Malformed.error("`backup` is not Base64."))?;
    let passphrase = Zeroizing::new(body.passphrase);
    let keyed = match idempotency_key(&headers)? {
        Some(key) => Some(state.wallets.begin_restoration(&name, &file, &key).await?),
        None => None,
    };
    let (wallet, warnings) = state
        .wallets
        .restore(&name, file, passphrase, keyed.as_ref())
        .await?;
    let restored = NewWalletBody {
        wallet: wallet_body(&wallet).await?,
        seed_words: None,
        accounts: Vec::new(),
        warnings,
    };
    Ok((StatusCode::CREATED, Json(restored)))
}
