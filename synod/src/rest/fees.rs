//! `PUT /control/v1/fees` and `POST /control/v1/mempool/fill`.

use axum::extract::State;
use synod_api::control::{FeeLevel, FillMempool, FilledMempool};
use synod_service::{ApiError, Json};

use super::problems::ControlProblem;
use super::state::ControlState;
use crate::control::{fees, mempool};

/// Sets the fee level.
#[utoipa::path(
    put, path = "/control/v1/fees", tag = "network", operation_id = "setFeeLevel",
    summary = "Set the fee level",
    description = "Makes the fee estimates of all running nodes and the explorer report a rate, which wallets then pay; \
                   null ends that. Cheaper transactions are still accepted and mined.",
    security(("bearer" = [])),
    request_body = FeeLevel,
    responses((status = 200, description = "The fee level", body = FeeLevel), ControlProblem)
)]
pub(super) async fn set(
    State(state): State<ControlState>,
    Json(level): Json<FeeLevel>,
) -> Result<Json<FeeLevel>, ApiError> {
    fees::set(&state.network(), level).await?;
    Ok(Json(level))
}

/// Fills the mempools.
#[utoipa::path(
    post, path = "/control/v1/mempool/fill", tag = "network", operation_id = "fillMempool",
    summary = "Fill the mempool",
    description = "Adds transactions at a fee rate that take all the space of the next blocks, so that cheaper payments \
                   wait. The faucet pays for them, and no block is mined.",
    security(("bearer" = [])),
    request_body = FillMempool,
    responses((status = 200, description = "What was added", body = FilledMempool), ControlProblem)
)]
pub(super) async fn fill(
    State(state): State<ControlState>,
    Json(request): Json<FillMempool>,
) -> Result<Json<FilledMempool>, ApiError> {
    Ok(Json(mempool::fill(&state.network(), request).await?))
}
