//! `POST /faucet`.

use axum::Extension;
use synod_api::faucet::{FaucetPayment, FaucetRequest};
use synod_service::{ApiError, IdempotencyKey, Json};

use crate::actions::Actions;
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
    actions: Actions,
    key: Option<Extension<IdempotencyKey>>,
    Json(request): Json<FaucetRequest>,
) -> Result<axum::Json<FaucetPayment>, ApiError> {
    let FaucetRequest { address, amount } = request;
    let key = key.map(|Extension(IdempotencyKey(key))| key);
    let txid = actions
        .request_coins(&address, amount, key.as_deref())
        .await?;
    Ok(axum::Json(FaucetPayment {
        txid,
        address,
        amount,
    }))
}
