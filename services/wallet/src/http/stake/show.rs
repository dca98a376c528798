//! `GET /v1/wallets/{name}/stake`.

use axum::extract::State;
use synod_api::wallet::WalletStake;
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::staking::Staking;

use crate::{
    AppState,
    error::of_staking,
    problems::{StakeProblem, WalletProblem},
};

/// Get a wallet's stake
///
/// Its bonds, delegations, unbonding and slashed stake, rewards, and the network's terms. Syncs with the explorer first. Requires the
/// engine `pos` or `dpos`.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/stake",
    operation_id = "getStake",
    tag = "stake",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 200, description = "The stake.", body = WalletStake),
        WalletProblem,
        StakeProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<WalletStake>, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    let staking = Staking::new(wallet.hot(), explorer)
        .await
        .map_err(of_staking)?;
    wallet.refresh(explorer).await?;
    Ok(Json(staking.status().await.map_err(of_staking)?))
}
