//! `GET /v1/wallets/{name}/labels/export`.

use axum::{
    extract::State,
    http::header::CONTENT_TYPE,
    response::{IntoResponse, Response},
};
use synod_service::{ApiError, Path};
use synod_wallet_core::labels::write;

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Export labels
///
/// A BIP329 file, one JSON object per line.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/labels/export",
    operation_id = "exportLabels",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 200, description = "The file.", body = String, content_type = "application/jsonl"),
        WalletProblem,
    ),
)]
pub(crate) async fn export(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let labels = wallet.hot().export_with_payees().await.map_err(of_hot)?;
    Ok(([(CONTENT_TYPE, "application/jsonl")], write(&labels)).into_response())
}
