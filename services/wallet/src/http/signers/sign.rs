//! `POST /v1/wallets/{name}/signers/{fingerprint}/sign`.

use axum::extract::State;
use synod_api::wallet::{SignPsbt, SignedPsbt};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::psbt::Overrides;
use synod_wallet_core::{psbt::encode_base64, references};
use synod_wallet_hot::responses::txid_hex;
use synod_wallet_offline::commands::psbt::{REFERENCE_FAILURES, check_unattended, sign_on_device};

use crate::{
    AppState,
    http::psbts::read,
    problems::{SignerProblem, WalletProblem},
    signers::{call_device, fingerprint},
};

/// The way out if a device refuses references.
const FEWER_REFERENCES: &str = "If GET /v1/signers lists the device, withdraw the PSBT: DELETE /v1/wallets/{name}/psbts/{payment}, then \
    POST /v1/wallets/{name}/payments/{txid}/{mending}/psbt with `cancel`, and sign and broadcast that. Pay again with fewer references or none. Cancel the \
    payouts of a batch and queue them again, because a retry has the same references.";

/// Sign a PSBT with a hardware signer
///
/// The PSBT is reviewed first, and refused if the command line would warn about it. The response is sent once the user has
/// confirmed on the device and the signatures are verified.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/signers/{fingerprint}/sign",
    operation_id = "signPsbtOnSigner",
    tag = "signers",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet that the PSBT spends from."),
        ("fingerprint" = String, Path, description = "The signer's fingerprint."),
    ),
    request_body = SignPsbt,
    responses(
        (status = 200, description = "The PSBT with the new signatures.", body = SignedPsbt),
        WalletProblem,
        SignerProblem,
    ),
)]
pub(crate) async fn sign_psbt(
    State(state): State<AppState>,
    Path((name, signer)): Path<(String, String)>,
    Json(body): Json<SignPsbt>,
) -> Result<Json<SignedPsbt>, ApiError> {
    let (signer, mut psbt) = (fingerprint(&signer)?, read(&body.psbt)?);
    let wallet = state.wallets.find(&name).await?;
    state.wallets.prove_amounts(&wallet, &mut psbt).await?;
    let chain_state = wallet
        .hot()
        .chain_state(Some(state.wallets.explorer()), &psbt)
        .await;
    let chain_state = chain_state.map_err(crate::error::of_hot)?;
    let has_references = !references::by_output(&psbt.unsigned_tx).is_empty();
    let descriptors = wallet.hot().descriptors().clone();
    let signed = call_device(&state, move || {
        sign_on_device(
            (signer, &descriptors),
            psbt,
            chain_state.revealed,
            |review| {
                let mut review = review.clone();
                review.set_chain_state(chain_state);
                check_unattended(&review, Overrides::default())
            },
        )
    });
    let signed = signed.await.map_err(|error| {
        match has_references && REFERENCE_FAILURES.contains(&error.problem().code.as_str()) {
            true => error.with_hint(FEWER_REFERENCES),
            false => error,
        }
    })?;
    let expected = wallet
        .hot()
        .expect_signature(&signed.psbt.unsigned_tx)
        .await;
    expected.map_err(crate::error::of_hot)?;
    let inputs = signed.inputs.iter();
    let inputs = inputs.map(|input| u32::try_from(*input).map_err(ApiError::internal));
    Ok(Json(SignedPsbt {
        psbt: encode_base64(&signed.psbt),
        txid: txid_hex(signed.psbt.unsigned_tx.compute_txid()),
        signed_inputs: inputs.collect::<Result<_, _>>()?,
        is_complete: signed.is_complete,
        shared_wallet: None,
        missing_signatures: None,
    }))
}
