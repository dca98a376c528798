//! `POST /v1/psbts/scan`.

use synod_api::wallet::{ScanPsbt, ScannedPsbt};
use synod_service::{ApiError, Json};
use synod_wallet_core::{
    bitcoin::base64::{Engine, prelude::BASE64_STANDARD},
    codes::{CodeError, MAX_IMAGES, read_images},
    psbt::{self, encode_base64},
};
use synod_wallet_hot::responses::txid_hex;

use super::{of_codes, read};
use crate::problems::{CodeProblem, WalletProblem};

/// Read a PSBT from scanned QR codes
///
/// Accepts texts, images or both, in any order. If codes are missing, the error lists them; repeat the request with those
/// added. No wallet is needed.
#[utoipa::path(
    post,
    path = "/v1/psbts/scan",
    operation_id = "scanPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = ScanPsbt,
    responses(
        (status = 200, description = "The PSBT.", body = ScannedPsbt),
        WalletProblem,
        CodeProblem,
    ),
)]
pub(crate) async fn scan(Json(body): Json<ScanPsbt>) -> Result<Json<ScannedPsbt>, ApiError> {
    if body.images.is_empty() && body.texts.is_empty() {
        return Err(CodeProblem::Nothing.error("Give the scanned codes in `texts` or `images`."));
    }
    // Looking for codes in images takes a core for a while.
    let scanned = tokio::task::spawn_blocking(move || read_scanned(&body));
    scanned.await.map_err(ApiError::internal)?.map(Json)
}

fn read_scanned(body: &ScanPsbt) -> Result<ScannedPsbt, ApiError> {
    let mut texts = body.texts.join("\n");
    if !body.images.is_empty() {
        let images = body.images.iter().take(MAX_IMAGES + 1);
        let images: Vec<Vec<u8>> = images.map(|it| image(it)).collect::<Result<_, _>>()?;
        match read_images(&images) {
            Ok(seen) => texts = format!("{texts}\n{seen}"),
            // The texts may be all that there is.
            Err(CodeError::NoCode) if !body.texts.is_empty() => {}
            Err(error) => return Err(of_codes(error)),
        }
    }
    let psbt = read(&texts)?;
    Ok(ScannedPsbt {
        psbt: encode_base64(&psbt),
        txid: txid_hex(psbt.unsigned_tx.compute_txid()),
        is_complete: psbt::finalize(psbt).is_ok(),
    })
}

/// Reads an image in Base64, after the head of a `data:` URL where there is one.
fn image(text: &str) -> Result<Vec<u8>, ApiError> {
    let base64 = match text.trim().split_once(',') {
        Some((head, rest)) if head.starts_with("data:") => rest,
        _ => text.trim(),
    };
    let bytes = BASE64_STANDARD.decode(base64);
    bytes.map_err(|_| CodeProblem::NotBase64.error("An image must be Base64-encoded."))
}
