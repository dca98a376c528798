//! `DELETE /v1/wallets/{name}`.

use axum::{extract::State, http::StatusCode};
use serde::Deserialize;
use synod_service::{ApiError, Path, Query};
use utoipa::IntoParams;

use crate::{AppState, problems::WalletProblem};

/// Whether a loss is accepted.
#[derive(Debug, Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct Confirmation {
    /// True to delete a wallet with keys, coins or labels.
    #[serde(default)]
    confirmed: bool,
}

/// Delete a wallet
///
/// Deletes all its files. If keys, coins, stake, contracts or labels would be lost, the error lists them, and the request
/// must be repeated with `?confirmed=true`.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}",
    operation_id = "deleteWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name."), Confirmation),
    responses(
        (status = 204, description = "The wallet was deleted."),
        WalletProblem,
    ),
)]
pub(crate) async fn delete(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<Confirmation>,
) -> Result<StatusCode, ApiError> {
    state.wallets.delete(&name, query.confirmed).await?;
    Ok(StatusCode::NO_CONTENT)
}
