//! `GET /v1/balance`.

use axum::extract::State as Extract;
use synod_api::lightning::LightningBalance;
use synod_service::{ApiError, Json};

use crate::state::State;

/// Get the balances
///
/// Each satoshi of the node is in exactly one of `payable_msat`, `channel_reserve_msat`, `onchain_sat` and `pending`.
/// `pending` has payments in flight and what closed channels still hold.
#[utoipa::path(
    get,
    path = "/v1/balance",
    operation_id = "getBalance",
    tag = "node",
    security(("bearer" = [])),
    responses((status = 200, description = "The amounts.", body = LightningBalance)),
)]
pub(crate) async fn balance(
    Extract(state): Extract<State>,
) -> Result<Json<LightningBalance>, ApiError> {
    crate::balance::read(&state).await.map(Json)
}
