//! `POST /v1/contracts/status`.

use axum::extract::State;
use synod_api::wallet::LookUpContract;
use synod_service::{ApiError, Json};
use synod_wallet_hot::contract::{FullContractStatus, status_body};

use crate::{AppState, contracts::read_contract, error::of_spend, problems::WalletProblem};

/// Get a contract's status
///
/// Its coins, what each branch can spend now, and past spends. No wallet is needed; those that have one of its keys record the
/// contract for their balance and backup.
#[utoipa::path(
    post,
    path = "/v1/contracts/status",
    operation_id = "contractStatus",
    tag = "contracts",
    security(("bearer" = [])),
    request_body = LookUpContract,
    responses(
        (status = 200, description = "The contract's status.", body = FullContractStatus),
        WalletProblem,
    ),
)]
pub(crate) async fn status(
    State(state): State<AppState>,
    Json(body): Json<LookUpContract>,
) -> Result<Json<FullContractStatus>, ApiError> {
    let file = read_contract(&body.contract)?;
    state.wallets.record_contract(&file).await;
    let final_height = state.wallets.explorer().final_height().await;
    let found = state.wallets.explorer().contract(&file.contract).await;
    let found = found.map_err(|e| of_spend(e.into()))?;
    state.wallets.home.unpublished().forget(found.revealed());
    let fee_rate = state.wallets.explorer().fee_rate().await.ok();
    let status = status_body(
        &file,
        &found,
        (final_height, fee_rate),
        state.wallets.clock.now(),
    )
    .map_err(|e| of_spend(e.into()))?;
    Ok(Json(status))
}
