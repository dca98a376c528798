//! `POST /v1/wallets/{name}/contracts/secrets`.

use axum::{extract::State, http::StatusCode};
use serde::Serialize;
use synod_service::{ApiError, Json, Path};
use utoipa::ToSchema;

use crate::{AppState, error::of_contract_failure, problems::WalletProblem};

/// A new secret for a swap.
#[derive(Serialize, ToSchema)]
pub(crate) struct ContractSecret {
    /// The secret, as 64 hex digits. The service does not store it.
    secret: String,
    /// Its SHA256, which is the `hash` of both contracts.
    sha256: String,
}

/// Generate a secret for a swap
///
/// The service records that the secret is unpublished, and refuses the first claim with it if the other party could still take
/// the coins back. It cannot do that for a secret that was made elsewhere. Each request returns a new secret.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/contracts/secrets",
    operation_id = "createContractSecret",
    tag = "contracts",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 201, description = "The secret.", body = ContractSecret),
        WalletProblem,
    ),
)]
pub(crate) async fn secret(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<(StatusCode, Json<ContractSecret>), ApiError> {
    state.wallets.find(&name).await?;
    let made = tokio::task::spawn_blocking(move || state.wallets.home.new_secret(Some(&name)));
    let made = made.await.map_err(ApiError::internal)?;
    let secret = made.map_err(|e| of_contract_failure(&e))?;
    let body = ContractSecret {
        secret: secret.to_hex().to_string(),
        sha256: secret.sha256().to_string(),
    };
    Ok((StatusCode::CREATED, Json(body)))
}
