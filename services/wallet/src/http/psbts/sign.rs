//! `POST /v1/wallets/{name}/psbts/sign`.

use axum::{extract::State, http::StatusCode};
use serde::Deserialize;
use synod_api::wallet::{SignPsbt, SignedPsbt};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::psbt::{Overrides, encode_base64};
use synod_wallet_hot::responses::txid_hex;
use utoipa::IntoParams;

use super::read;
use crate::{
    AppState,
    problems::{RestoredPaymentProblem, WalletProblem},
};

/// The check that the caller overrides.
#[derive(Debug, Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SignQuery {
    /// True to sign a payment with the recipients and amounts of an earlier one, such as the next month's rent.
    #[serde(default)]
    allow_repeat: bool,
}

/// Sign a PSBT
///
/// Signs with the wallet's unlocked keys: its own inputs, or those of a multisig wallet in the same directory of which it is
/// a signer. A PSBT that the command line would refuse or warn about is refused. Only a repeated payment can be allowed.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/psbts/sign",
    operation_id = "signPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet whose keys sign."), SignQuery),
    request_body = SignPsbt,
    responses(
        (status = 200, description = "The PSBT with the new signatures.", body = SignedPsbt),
        WalletProblem,
        RestoredPaymentProblem,
    ),
)]
pub(crate) async fn sign(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<SignQuery>,
    Json(body): Json<SignPsbt>,
) -> Result<Json<SignedPsbt>, ApiError> {
    let overrides = Overrides {
        repeat: query.allow_repeat,
        ..Overrides::default()
    };
    let signed = state
        .wallets
        .sign_psbt(&name, read(&body.psbt)?, overrides)
        .await;
    let signed = signed.map_err(|error| {
        let refused = ApiError::from(error);
        if refused.problem().code == "same-payment-signed" {
            return refused.with_hint("To pay it again, add `?allow_repeat=true`. A payment with a new `reference` needs no override, if the earlier ones have one too.");
        }
        let is_rule = refused.status() == StatusCode::UNPROCESSABLE_ENTITY;
        if is_rule && refused.problem().hint.is_none() {
            let hint = "To override this check, run `synod-wallet psbt sign FILE -w NAME --dir WALLET_DIR`, which asks for confirmation or names the option for it.";
            return refused.with_hint(hint);
        }
        refused
    })?;
    let inputs = signed.signed.inputs.iter();
    let inputs = inputs.map(|input| u32::try_from(*input).map_err(ApiError::internal));
    Ok(Json(SignedPsbt {
        psbt: encode_base64(&signed.signed.psbt),
        txid: txid_hex(signed.signed.psbt.unsigned_tx.compute_txid()),
        signed_inputs: inputs.collect::<Result<_, _>>()?,
        is_complete: signed.is_complete,
        missing_signatures: signed.shared.as_ref().map(|(_, missing)| *missing),
        shared_wallet: signed.shared.map(|(name, _)| name),
    }))
}
