//! `PUT /v1/wallets/{name}/payout-queue`.

use axum::extract::State;
use synod_api::wallet::{PayoutQueue, PayoutSettings};
use synod_service::{ApiError, Json, Path};

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Configure the payout queue
///
/// Replaces all settings, which are stored with the wallet.
#[utoipa::path(
    put,
    path = "/v1/wallets/{name}/payout-queue",
    operation_id = "configurePayouts",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
    ),
    request_body = PayoutSettings,
    responses(
        (status = 200, description = "The queue.", body = PayoutQueue),
        WalletProblem,
    ),
)]
pub(crate) async fn configure(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(settings): Json<PayoutSettings>,
) -> Result<Json<PayoutQueue>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let queue = wallet
        .hot()
        .configure_payouts(settings)
        .await
        .map_err(of_hot)?;
    state.payouts.wake(name).await;
    Ok(Json(queue))
}
