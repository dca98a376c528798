//! `POST /v1/wallets/{name}/lock`.

use axum::{extract::State, http::StatusCode};
use synod_service::{ApiError, Path};

use crate::{AppState, problems::WalletProblem};

/// Lock a wallet
///
/// The service forgets the wallet's keys, and signs nothing until it is unlocked. Payouts stay queued, and payments that are
/// already signed are still sent. A spend that has begun may still complete.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/lock",
    operation_id = "lockWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 204, description = "The wallet is locked."),
        WalletProblem,
    ),
)]
pub(crate) async fn lock(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    state.wallets.lock(&name).await?;
    Ok(StatusCode::NO_CONTENT)
}
