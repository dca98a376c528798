//! `POST /v1/wallets/{name}/reserves/private` and `POST /v1/reserves/private/verify`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{
    PrivateReservesProof, PrivateReservesReport, ProvePrivateReserves, VerifyPrivateReserves,
};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_hot::reserves::private;

use crate::{AppState, error::of_reserves, problems::WalletProblem};

/// Options of a private proof.
#[derive(Debug, serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PrivateProofQuery {
    /// If more than 4,096 keys qualify, uses those that begin like the prover's (else 422 `too-many-keys`). Two such proofs can
    /// identify the coin.
    allow_partial_set: Option<bool>,
}

/// Create a private proof of reserves
///
/// Proves in zero knowledge that the wallet controls one of all taproot coins of at least an amount. The wallet must be
/// unlocked and of type `tr`, and the chain must have enough such coins (else 422 `too-few-keys`). The proof library has
/// not been audited.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/reserves/private",
    operation_id = "provePrivateReserves",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), PrivateProofQuery),
    request_body = ProvePrivateReserves,
    responses(
        (status = 201, description = "The proof.", body = PrivateReservesProof),
        WalletProblem,
    ),
)]
pub(crate) async fn prove_private(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<PrivateProofQuery>,
    Json(body): Json<ProvePrivateReserves>,
) -> Result<(StatusCode, Json<PrivateReservesProof>), ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let keys = wallet.keys()?;
    let allows_partial_set = query.allow_partial_set == Some(true);
    let made = private::prove(
        wallet.hot(),
        state.wallets.explorer(),
        body,
        keys,
        allows_partial_set,
    )
    .await;
    let proof = made.map_err(of_reserves)?;
    Ok((StatusCode::CREATED, Json(proof)))
}

/// Verify a private proof of reserves
///
/// No wallet is needed. A malformed proof is an error; one for another message, another chain or a false coin is reported
/// as not valid. So is one of whose coins any has been spent since, as that may be the prover's; `status` names the cause.
#[utoipa::path(
    post,
    path = "/v1/reserves/private/verify",
    operation_id = "verifyPrivateReserves",
    tag = "wallets",
    security(("bearer" = [])),
    request_body = VerifyPrivateReserves,
    responses(
        (status = 200, description = "The verification result.", body = PrivateReservesReport),
        WalletProblem,
    ),
)]
pub(crate) async fn verify_private(
    State(state): State<AppState>,
    Json(body): Json<VerifyPrivateReserves>,
) -> Result<Json<PrivateReservesReport>, ApiError> {
    let result = private::verify(
        state.wallets.explorer(),
        body.proof,
        vec![body.message],
        body.amount_sat,
    )
    .await;
    result.map(Json).map_err(of_reserves)
}
