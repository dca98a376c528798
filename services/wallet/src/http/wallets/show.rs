//! `GET /v1/wallets/{name}`.

use axum::extract::State;
use synod_api::wallet::WalletBody;
use synod_service::{ApiError, Json, Path};

use crate::{AppState, bodies::wallet_body, problems::WalletProblem};

/// Get a wallet
///
/// Its descriptors and its synced height.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}",
    operation_id = "getWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 200, description = "The wallet.", body = WalletBody),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<WalletBody>, ApiError> {
    Ok(Json(wallet_body(&*state.wallets.find(&name).await?).await?))
}
