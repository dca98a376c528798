//! `POST /v1/wallets/{name}/payouts`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::wallet::{CreatePayout, Payout};
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::Amount;
use synod_wallet_hot::store::NewPayout;
use synod_wallet_offline::commands::address::parse_address;

use crate::{
    AppState,
    bodies::{idempotency_key, label},
    error::{of_failure, of_hot},
    problems::{LabelProblem, PayoutProblem, WalletProblem},
};

/// Queue a payout
///
/// The payout is stored before the response, also while the wallet is locked or lacks the funds. It is paid together with
/// others when the queue is due. With the header `Idempotency-Key` a repeated request gets the same payout.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payouts",
    operation_id = "createPayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = CreatePayout,
    responses(
        (status = 202, description = "The stored payout.", body = Payout),
        WalletProblem,
        PayoutProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    headers: HeaderMap,
    Json(body): Json<CreatePayout>,
) -> Result<(StatusCode, Json<Payout>), ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let request = NewPayout {
        request_id: idempotency_key(&headers)?,
        address: parse_address(&body.address)
            .map_err(|error| of_failure(&error).with("field", "address"))?,
        amount: Amount::from_sat(body.amount_sat.to_sat()),
        label: label(body.label)?,
        metadata: body.metadata,
    };
    let payout = wallet
        .hot()
        .payouts()
        .enqueue(request)
        .await
        .map_err(of_hot)?;
    state.payouts.wake(name).await;
    Ok((StatusCode::ACCEPTED, Json(payout)))
}
