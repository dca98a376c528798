//! `POST /v1/wallets/{name}/coins/freeze`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::NameCoins;
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    coins::set_frozen,
    problems::{PaymentProblem, WalletProblem},
};

/// Freeze coins
///
/// Frozen coins are spent only by payments that select them. Idempotent.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/coins/freeze",
    operation_id = "freezeCoins",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = NameCoins,
    responses(
        (status = 204, description = "The coins were updated."),
        WalletProblem,
        PaymentProblem,
    ),
)]
pub(crate) async fn freeze(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<NameCoins>,
) -> Result<StatusCode, ApiError> {
    set_frozen(&state, &name, &body, true).await
}
