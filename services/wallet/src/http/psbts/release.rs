//! `DELETE /v1/wallets/{name}/psbts/{payment}`.

use axum::{extract::State, http::StatusCode};
use synod_service::{ApiError, Path};

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Abandon an unsigned PSBT
///
/// Releases its coins now instead of after a day.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/psbts/{payment}",
    operation_id = "releasePsbt",
    tag = "wallets",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payment" = i64, Path, description = "The payment's number: `held_by` of its coins."),
    ),
    responses(
        (status = 204, description = "Its coins were released."),
        WalletProblem,
    ),
)]
pub(crate) async fn release(
    State(state): State<AppState>,
    Path((name, payment)): Path<(String, i64)>,
) -> Result<StatusCode, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    wallet.hot().release(payment).await.map_err(of_hot)?;
    Ok(StatusCode::NO_CONTENT)
}
