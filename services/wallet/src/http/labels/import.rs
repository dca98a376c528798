//! `POST /v1/wallets/{name}/labels`.

use axum::extract::{Request, State};
use synod_api::wallet::ImportedLabels;
use synod_service::{ApiError, Json, Path, extract::read_body};
use synod_wallet_core::{labels::LabelFile, text};

use crate::{
    AppState,
    error::of_hot,
    problems::{LabelProblem, WalletProblem},
};

/// Import labels
///
/// A BIP329 file, one JSON object per line. Entries that this wallet does not know are skipped and counted; `spendable`
/// freezes and unfreezes coins. Syncs with the explorer first. Replaced entries are saved in the wallet directory as
/// `NAME.replaced-N.jsonl`.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/labels",
    operation_id = "importLabels",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body(content = String, description = "The file, up to 32 MiB.", content_type = "application/jsonl"),
    responses(
        (status = 200, description = "The result of the import.", body = ImportedLabels),
        WalletProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn import(
    State(state): State<AppState>,
    Path(name): Path<String>,
    request: Request,
) -> Result<Json<ImportedLabels>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let body = read_body(request).await?;
    let text = text::decode(&body)
        .map_err(|error| LabelProblem::NotText.error(format!("Invalid file: {error}.")))?;
    let file = LabelFile::read(&text).map_err(|error| {
        let problem = ApiError::unprocessable(error.code(), format!("{error}."));
        match error.code() {
            "labels-unreadable" => problem.with_hint(
                "Send one JSON object per line. `curl -d @FILE` removes the line breaks; `--data-binary @FILE` keeps them.",
            ),
            _ => problem,
        }
    })?;
    wallet.refresh(state.wallets.explorer()).await?;
    let done = wallet.hot().import_labels(&file).await.map_err(of_hot)?;
    Ok(Json(done))
}
