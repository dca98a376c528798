//! `POST /v1/wallets/{name}/messages`, `POST /v1/messages/verify`.

use axum::{extract::State, http::StatusCode};
use synod_api::message::{MessageVerdict, SignMessage, SignedMessage, VerifyMessage};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::message::{self, MessageError};
use synod_wallet_offline::{commands::address::parse_address, exit::Failure};

use crate::{AppState, error::of_failure, problems::WalletProblem};

/// Sign a message
///
/// Creates a BIP322 signature for one of the wallet's addresses; it cannot be used as a payment. The wallet must be unlocked.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/messages",
    operation_id = "signMessage",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = SignMessage,
    responses(
        (status = 201, description = "The signed message.", body = SignedMessage),
        WalletProblem,
    ),
)]
pub(crate) async fn sign(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<SignMessage>,
) -> Result<(StatusCode, Json<SignedMessage>), ApiError> {
    let address = parse_address(&body.address).map_err(|e| of_failure(&e))?;
    let wallet = state.wallets.find(&name).await?;
    let (script, text) = (address.script_pubkey(), body.message.clone());
    let known = wallet
        .hot()
        .position_of(&address)
        .await
        .map_err(crate::error::of_hot)?;
    // Looking for an address takes a core for a while.
    let signed = tokio::task::spawn_blocking(move || wallet.sign_message(&script, known, &text));
    let signature = signed.await.map_err(ApiError::internal)??;
    let signed = SignedMessage {
        address: address.to_string(),
        message: body.message,
        signature,
    };
    Ok((StatusCode::CREATED, Json(signed)))
}

/// Verify a signed message
///
/// No wallet is needed. A malformed signature is an error; one for another address or message is reported as not valid.
#[utoipa::path(
    post,
    path = "/v1/messages/verify",
    operation_id = "verifyMessage",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = VerifyMessage,
    responses(
        (status = 200, description = "Whether the signature is valid.", body = MessageVerdict),
        WalletProblem,
    ),
)]
pub(crate) async fn verify(
    Json(body): Json<VerifyMessage>,
) -> Result<Json<MessageVerdict>, ApiError> {
    let address = parse_address(&body.address).map_err(|e| of_failure(&e))?;
    let script = address.script_pubkey();
    let verified = message::verify(&script, &body.signature, body.message.as_bytes());
    match verified.and_then(message::Verified::unconditional) {
        Ok(_) => Ok(Json(MessageVerdict { valid: true })),
        Err(MessageError::Invalid) => Ok(Json(MessageVerdict { valid: false })),
        Err(error) => Err(of_failure(&Failure::from(error))),
    }
}
