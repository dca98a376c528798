//! `POST /faucet`.

use axum::Extension;
use axum::extract::State;
use synod_api::faucet::{FaucetPayment, FaucetRequest};
use synod_service::{ApiError, IdempotencyKey, Json};

use crate::actions::faucet::request_coins;
use crate::state::Explorer;
use crate::state::faucet::FaucetProblem;

/// Request coins from the faucet
///
/// After a successful response, every route and page shows the payment.
#[utoipa::path(
    post,
    path = "/faucet",
    operation_id = "requestCoins",
    tag = "synod",
    request_body = FaucetRequest,
    responses(
        (status = 200, description = "The payment that was made.", body = FaucetPayment),
        FaucetProblem,
    ),
)]
pub(crate) async fn pay(
    State(explorer): State<Explorer>,
    key: Option<Extension<IdempotencyKey>>,
    Json(request): Json<FaucetRequest>,
) -> Result<axum::Json<FaucetPayment>, ApiError> {
    let FaucetRequest { address, amount } = request;
    let key = key.map(|Extension(IdempotencyKey(key))| key);
    let txid = request_coins(&explorer, &address, amount, key.as_deref()).await?;
    Ok(axum::Json(FaucetPayment {
        txid,
        address,
        amount,
    }))
}
