//! `GET /v1/wallets/{name}/labels/export`.

use axum::{extract::State, response::Response};
use synod_service::{ApiError, Path};

use crate::{AppState, download::download, error::of_hot, problems::WalletProblem};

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
    let labels = wallet.hot().export_label_file().await.map_err(of_hot)?;
    Ok(download(labels, "application/jsonl"))
}
