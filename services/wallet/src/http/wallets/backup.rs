//! `POST /v1/wallets/{name}/backup` and `POST /v1/wallets/{name}/backup/file`.

use std::convert::identity;

use axum::{
    body::Body,
    extract::State,
    http::header::{CONTENT_LENGTH, CONTENT_TYPE},
    response::Response,
};
use futures_util::{StreamExt as _, stream};
use serde_json::json;
use synod_api::wallet::{BACKUP_WARNING_HEADER, BackupBody, CreateBackup};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::base64::{Engine as _, engine::general_purpose::STANDARD};
use zeroize::Zeroizing;

use crate::{
    AppState,
    download::pieces,
    problems::{UnlockProblem, WalletProblem},
};

/// Back up a wallet
///
/// One encrypted file with its keys, descriptors, address indexes, labels, frozen coins, contracts and request ids. A wrong
/// passphrase counts as a failed attempt to unlock the wallet. `POST /v1/wallets/{name}/backup/file` returns the same file
/// without JSON, which suits a large wallet better.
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
) -> Result<Response, ApiError> {
    let passphrase = Zeroizing::new(body.passphrase);
    let (file, warnings) = state.wallets.backup(&name, passphrase).await?;
    // The JSON of a `BackupBody`, written around the file so that it is never in memory.
    let before = r#"{"backup":""#.to_owned();
    let after = if warnings.is_empty() {
        r#""}"#.to_owned()
    } else {
        format!(r#"","warnings":{}}}"#, json!(warnings))
    };
    let length = (before.len() + after.len()) as u64 + file.size_bytes.div_ceil(3) * 4;
    let text = |text: String| stream::iter([Ok(text.into_bytes())]);
    let encoded = pieces(file, |piece| STANDARD.encode(piece).into_bytes());
    let body = Body::from_stream(text(before).chain(encoded).chain(text(after)));
    let response = Response::builder()
        .header(CONTENT_TYPE, "application/json")
        .header(CONTENT_LENGTH, length);
    response.body(body).map_err(ApiError::internal)
}

/// Download a wallet's backup
///
/// The file that `synod-wallet backup` writes, at any size. The response begins when the database has been copied, and
/// payments continue meanwhile. A response that is shorter than its `Content-Length` has failed. A wrong passphrase counts as
/// a failed attempt to unlock the wallet.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/backup/file",
    operation_id = "downloadWalletBackup",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = CreateBackup,
    responses(
        (
            status = 200, description = "The backup.", body = Vec<u8>, content_type = "application/octet-stream",
            headers(("Backup-Warning" = String, description = "One for each warning about data that needs a separate backup.")),
        ),
        WalletProblem,
        UnlockProblem,
    ),
)]
pub(crate) async fn backup_file(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<CreateBackup>,
) -> Result<Response, ApiError> {
    let passphrase = Zeroizing::new(body.passphrase);
    let (file, warnings) = state.wallets.backup(&name, passphrase).await?;
    let mut response = Response::builder()
        .header(CONTENT_TYPE, "application/octet-stream")
        .header(CONTENT_LENGTH, file.size_bytes);
    for warning in warnings {
        response = response.header(BACKUP_WARNING_HEADER, warning);
    }
    let body = Body::from_stream(pieces(file, identity));
    response.body(body).map_err(ApiError::internal)
}
