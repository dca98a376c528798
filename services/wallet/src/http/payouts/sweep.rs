//! `/v1/wallets/{name}/payout-queue/sweep`.

use axum::extract::State;
use synod_api::wallet::{PayoutQueue, SurplusSweep};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    error::of_hot,
    payouts::describe_queue,
    problems::{SurplusProblem, WalletProblem},
};

/// Sweep the surplus to a watch-only wallet
///
/// From now on the service sends what exceeds `above_sat` and the payouts that are not held to fresh addresses of that wallet,
/// at the queue's fee rate. It does so while this wallet is unlocked and its queue is not paused.
#[utoipa::path(
    put,
    path = "/v1/wallets/{name}/payout-queue/sweep",
    operation_id = "setSurplusSweep",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
    ),
    request_body = SurplusSweep,
    responses(
        (status = 200, description = "The queue.", body = PayoutQueue),
        WalletProblem,
        SurplusProblem,
    ),
)]
pub(crate) async fn set(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(sweep): Json<SurplusSweep>,
) -> Result<Json<PayoutQueue>, ApiError> {
    let (wallet, target) = (
        state.wallets.find(&name).await?,
        state.wallets.find(&sweep.to).await?,
    );
    let (hot, descriptors) = (wallet.hot(), target.hot().descriptors());
    if wallet.is_watch_only()
        || !target.is_watch_only()
        || descriptors.checksum() == hot.descriptors().checksum()
    {
        return Err(SurplusProblem::BadTarget.error(
            "A surplus goes from a wallet with keys to a watch-only wallet of other keys.",
        ));
    }
    hot.payouts()
        .set_sweep(&sweep, descriptors)
        .await
        .map_err(of_hot)?;
    state.payouts.wake(name).await;
    describe_queue(&state, &wallet).await.map(Json)
}

/// Stop sweeping the surplus
///
/// Sweeps that are signed are still sent.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/payout-queue/sweep",
    operation_id = "removeSurplusSweep",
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
pub(crate) async fn remove(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<PayoutQueue>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    wallet
        .hot()
        .payouts()
        .remove_sweep()
        .await
        .map_err(of_hot)?;
    describe_queue(&state, &wallet).await.map(Json)
}
