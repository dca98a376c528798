//! `POST /v1/psbts/combine`.

use synod_api::wallet::{CombinePsbts, CombinedPsbt, MAX_COPIES};
use synod_service::{ApiError, Json};
use synod_wallet_core::{
    bitcoin::Psbt,
    psbt::{self, encode_base64},
};
use synod_wallet_hot::responses::txid_hex;

use super::{read, refused};
use crate::problems::{PsbtProblem, WalletProblem};

/// Combine the signatures of several copies of a PSBT
///
/// No wallet is needed.
#[utoipa::path(
    post,
    path = "/v1/psbts/combine",
    operation_id = "combinePsbts",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = CombinePsbts,
    responses(
        (status = 200, description = "The PSBT with all signatures.", body = CombinedPsbt),
        WalletProblem,
        PsbtProblem,
    ),
)]
pub(crate) async fn combine(
    Json(body): Json<CombinePsbts>,
) -> Result<Json<CombinedPsbt>, ApiError> {
    if !(2..=MAX_COPIES).contains(&body.psbts.len()) {
        let detail = format!("Give 2 to {MAX_COPIES} PSBTs to combine.");
        return Err(PsbtProblem::BadCopies.error(detail));
    }
    // Checking the signatures of many inputs takes a core for a while.
    let joined = tokio::task::spawn_blocking(move || join(&body.psbts));
    joined.await.map_err(ApiError::internal)?.map(Json)
}

fn join(copies: &[String]) -> Result<CombinedPsbt, ApiError> {
    let copies: Vec<Psbt> = copies.iter().map(|it| read(it)).collect::<Result<_, _>>()?;
    let mut copies = copies.into_iter();
    let first = copies.next().ok_or_else(|| ApiError::internal("no copy"))?;
    let joined = psbt::combine(first, copies).map_err(refused)?;
    Ok(CombinedPsbt {
        psbt: encode_base64(&joined),
        txid: txid_hex(joined.unsigned_tx.compute_txid()),
        is_complete: psbt::finalize(joined).is_ok(),
    })
}
