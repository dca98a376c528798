//! `GET /v1/wallets/{name}/payout-queue`.

use axum::extract::State;
use synod_api::wallet::PayoutQueue;
use synod_service::{ApiError, Json, Path};

use crate::{AppState, payouts::describe_queue, problems::WalletProblem};

/// Get the payout queue
///
/// Its length, its settings, and why it is delayed.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/payout-queue",
    operation_id = "getPayoutQueue",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
    ),
    responses(
        (status = 200, description = "The queue.", body = PayoutQueue),
        WalletProblem,
    ),
)]
pub(crate) async fn queue(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<PayoutQueue>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    describe_queue(&state, &wallet).await.map(Json)
}
