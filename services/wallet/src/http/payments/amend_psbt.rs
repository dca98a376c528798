//! `POST /v1/wallets/{name}/payments/{txid}/{mending}/psbt`.

use axum::{extract::State, http::StatusCode};
use synod_api::{
    HashHex,
    wallet::{FeeBumpKind, MendPayment, PsbtBody},
};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    bodies::draft_body,
    coins::amend_request,
    error::of_hot,
    problems::{AmendProblem, WalletProblem},
};

/// Create a PSBT that bumps the fee of an unconfirmed payment, or cancels it
///
/// Sign it elsewhere, for example with the cold wallet, and then broadcast it.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payments/{txid}/{mending}/psbt",
    operation_id = "createMendingPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("txid" = HashHex, Path, description = "The unconfirmed transaction."),
        ("mending" = inline(FeeBumpKind), Path, description = "The action."),
    ),
    request_body = MendPayment,
    responses(
        (status = 201, description = "The PSBT.", body = PsbtBody),
        WalletProblem,
        AmendProblem,
    ),
)]
pub(crate) async fn amend_psbt(
    State(state): State<AppState>,
    Path(payment): Path<(String, HashHex, FeeBumpKind)>,
    Json(body): Json<MendPayment>,
) -> Result<(StatusCode, Json<PsbtBody>), ApiError> {
    let (wallet, request) = amend_request(&state, payment, &body).await?;
    wallet.refresh(state.wallets.explorer()).await?;
    let explorer = Some(state.wallets.explorer());
    let drafted = wallet.hot().draft_amendment(explorer, &request).await;
    draft_body(&drafted.map_err(of_hot)?.0)
}
