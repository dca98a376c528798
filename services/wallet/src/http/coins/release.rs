//! `DELETE /v1/wallets/{name}/coins/consolidate`.

use axum::{extract::State, http::StatusCode};
use synod_service::{ApiError, Path};
use synod_wallet_hot::hot::ConsolidationRun;

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Abandon the PSBTs of consolidations
///
/// Releases their coins now instead of after a day. Other PSBTs keep theirs.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/coins/consolidate",
    operation_id = "releaseConsolidation",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 204, description = "No PSBT of a consolidation has reserved coins."),
        WalletProblem,
    ),
)]
pub(crate) async fn release(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    ConsolidationRun::release_all(wallet.hot())
        .await
        .map_err(of_hot)?;
    Ok(StatusCode::NO_CONTENT)
}
