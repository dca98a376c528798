//! `POST /v1/wallets/{name}/psbts`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{CreatePsbt, PsbtBody};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    bodies::{draft_body, pay_request, recipients},
    coins::funding,
    error::of_hot,
    idempotency::Key,
    problems::{PaymentProblem, WalletProblem},
};

/// Create an unsigned PSBT
///
/// Sign it elsewhere, for example with the cold wallet. Its coins are reserved for a day.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/psbts",
    operation_id = "createPsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = CreatePsbt,
    responses(
        (status = 201, description = "The PSBT.", body = PsbtBody),
        WalletProblem,
        PaymentProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    key: Key,
    Path(name): Path<String>,
    Json(body): Json<CreatePsbt>,
) -> Result<(StatusCode, Json<PsbtBody>), ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let funding = funding(&body.from, body.unconfirmed, body.fee_from_amount)?;
    let payment = (recipients(&body.recipients)?, funding);
    let request = pay_request(payment, body.fee_rate_sat_vb, explorer).await?;
    wallet.refresh(explorer).await?;
    wallet
        .hot()
        .fetch_funding_ancestors(Some(explorer), &request.funding)
        .await
        .map_err(of_hot)?;
    let mut order = request.order();
    order.response_key = key.map(|key| key.0);
    let (preview, _) = wallet.hot().draft_order(&order).await.map_err(of_hot)?;
    draft_body(&preview.review)
}
