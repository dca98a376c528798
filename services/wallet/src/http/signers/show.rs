//! `POST /v1/wallets/{name}/signers/{fingerprint}/address`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::ShowAddress;
use synod_service::{ApiError, Json, Path};
use synod_wallet_offline::commands::{address::parse_address, signer::show_on_device};

use crate::{
    AppState,
    error::{of_failure, of_hot},
    problems::{SignerProblem, WalletProblem},
    signers::{call_device, fingerprint},
};

/// Indices of each keychain that are looked through for the address.
const SEARCHED: u32 = 10_000;

/// Show an address on a hardware signer
///
/// The user can verify it on the device's display. The address that the device returns is compared with the wallet's.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/signers/{fingerprint}/address",
    operation_id = "showAddressOnSigner",
    tag = "signers",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("fingerprint" = String, Path, description = "The signer's fingerprint."),
    ),
    request_body = ShowAddress,
    responses(
        (status = 204, description = "The device has shown this address."),
        WalletProblem,
        SignerProblem,
    ),
)]
pub(crate) async fn show_address(
    State(state): State<AppState>,
    Path((name, signer)): Path<(String, String)>,
    Json(body): Json<ShowAddress>,
) -> Result<StatusCode, ApiError> {
    let signer = fingerprint(&signer)?;
    let address = parse_address(&body.address).map_err(|e| of_failure(&e))?;
    let wallet = state.wallets.find(&name).await?;
    let known = wallet.hot().position_of(&address).await.map_err(of_hot)?;
    let shown = move || {
        let descriptors = wallet.hot().descriptors();
        show_on_device((signer, descriptors), &address, known, SEARCHED)
    };
    call_device(&state, shown).await?;
    Ok(StatusCode::NO_CONTENT)
}
