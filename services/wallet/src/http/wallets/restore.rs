//! `POST /v1/wallets/{name}/restore` and `POST /v1/wallets/{name}/restore/file`.

use std::io::{Cursor, Read};

use axum::{
    body::Body,
    extract::State,
    http::{HeaderMap, StatusCode},
};
use percent_encoding::percent_decode;
use synod_api::wallet::{BACKUP_PASSPHRASE_HEADER, NewWalletBody, RestoreBackup};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::base64::{Engine as _, engine::general_purpose::STANDARD};
use tracing::Instrument as _;
use zeroize::Zeroizing;

use super::transfer::Upload;
use crate::{
    AppState,
    bodies::{idempotency_key, wallet_body},
    problems::{BackupProblem, NameProblem, WalletProblem},
};

/// Restore a wallet from a backup
///
/// The wallet gets this name, which must be free, and is locked. A payment that was signed but not sent before the backup is
/// held back until you repeat or approve it. With the header `Idempotency-Key` a repeated request completes the scan, and gets the same wallet.
/// The body is held in memory, and has room for a backup of 1 GiB; `POST /v1/wallets/{name}/restore/file` takes any size.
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
        NameProblem,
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
    let key = idempotency_key(&headers)?;
    restore_from(state, name, Box::new(Cursor::new(file)), passphrase, key).await
}

/// Upload a backup and restore it
///
/// As `POST /v1/wallets/{name}/restore`, with the file as the body, at any size. No wallet exists until all of it has arrived
/// and is verified. An upload that stalls for a minute is refused.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/restore/file",
    operation_id = "uploadWalletBackup",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The name of the restored wallet."),
        ("Backup-Passphrase" = String, Header, description = "The backup's passphrase in UTF-8. Percent-encode `%`, and spaces at its ends; any other byte may be encoded."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body(content = Vec<u8>, content_type = "application/octet-stream", description = "The backup file."),
    responses(
        (status = 201, description = "The restored wallet.", body = NewWalletBody),
        WalletProblem,
        NameProblem,
        BackupProblem,
    ),
)]
pub(crate) async fn restore_file(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Json<NewWalletBody>), ApiError> {
    let file = Box::new(Upload::new(body));
    let (passphrase, key) = (passphrase_of(&headers)?, idempotency_key(&headers)?);
    // Correctness: this route is dropped when its client disconnects, but a wallet that has arrived must still be scanned.
    let stopping = state.shutdown.stopping_owned();
    let restoring = async move {
        tokio::select! {
            restored = restore_from(state, name, file, passphrase, key) => restored,
            () = stopping => Err(ApiError::unavailable("The service is stopping; the wallet may have been restored.")),
        }
    };
    let task = tokio::spawn(restoring.in_current_span());
    task.await.map_err(ApiError::internal)?
}

fn passphrase_of(headers: &HeaderMap) -> Result<Zeroizing<String>, ApiError> {
    let value = headers.get(BACKUP_PASSPHRASE_HEADER);
    let text = value.and_then(|it| percent_decode(it.as_bytes()).decode_utf8().ok());
    let detail = "The header Backup-Passphrase must have the backup's passphrase, in UTF-8.";
    let text = text.ok_or_else(|| ApiError::bad_request(detail))?;
    Ok(Zeroizing::new(text.into_owned()))
}

async fn restore_from(
    state: AppState,
    name: String,
    file: Box<dyn Read + Send>,
    passphrase: Zeroizing<String>,
    key: Option<String>,
) -> Result<(StatusCode, Json<NewWalletBody>), ApiError> {
    let restoring = state
        .wallets
        .restore(&name, file, passphrase, key.as_deref());
    let (wallet, warnings) = Box::pin(restoring).await?;
    let restored = NewWalletBody {
        wallet: wallet_body(&wallet).await?,
        seed_words: None,
        accounts: Vec::new(),
        warnings,
    };
    Ok((StatusCode::CREATED, Json(restored)))
}
