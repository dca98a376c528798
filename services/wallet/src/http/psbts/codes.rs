//! `POST /v1/psbts/codes`.

use synod_api::wallet::{CodeFormat, DrawPsbt, DrawnCode, DrawnPsbt, ImageFormat};
use synod_service::{ApiError, Json};
use synod_wallet_core::{
    bitcoin::base64::{Engine, prelude::BASE64_STANDARD},
    codes::{self, CodeError, draw_png, draw_svg},
    psbt::encode_binary,
};
use synod_wallet_hot::responses::txid_hex;

use super::{of_codes, read};
use crate::problems::{CodeProblem, WalletProblem};

/// Render a PSBT as QR codes
///
/// For signers with a camera. No wallet is needed.
#[utoipa::path(
    post,
    path = "/v1/psbts/codes",
    operation_id = "drawPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = DrawPsbt,
    responses(
        (status = 200, description = "The codes with their images.", body = DrawnPsbt),
        WalletProblem,
        CodeProblem,
    ),
)]
pub(crate) async fn draw(Json(body): Json<DrawPsbt>) -> Result<Json<DrawnPsbt>, ApiError> {
    let psbt = read(&body.psbt)?;
    let format = match body.format {
        CodeFormat::Ur => codes::CodeFormat::Ur,
        CodeFormat::Bbqr => codes::CodeFormat::Bbqr,
    };
    let txid = txid_hex(psbt.unsigned_tx.compute_txid());
    // Many codes take a core for a while.
    let drawn = tokio::task::spawn_blocking(move || {
        let texts = codes::write(&encode_binary(&psbt), format)?;
        let drawn = texts.into_iter().map(|text| draw_one(text, body.image));
        drawn.collect::<Result<_, _>>()
    });
    let codes = drawn.await.map_err(ApiError::internal)?.map_err(of_codes)?;
    Ok(Json(DrawnPsbt { txid, codes }))
}

fn draw_one(text: String, format: ImageFormat) -> Result<DrawnCode, CodeError> {
    let (kind, image) = match format {
        ImageFormat::Svg => ("svg+xml", draw_svg(&text)?.into_bytes()),
        ImageFormat::Png => ("png", draw_png(&text)?),
    };
    let image = BASE64_STANDARD.encode(image);
    Ok(DrawnCode {
        text,
        image: format!("data:image/{kind};base64,{image}"),
    })
}
