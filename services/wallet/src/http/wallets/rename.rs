//! `POST /v1/wallets/{name}/rename`.

use axum::extract::State;
use synod_api::wallet::{RenameWallet, WalletBody};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    bodies::wallet_body,
    problems::{NameProblem, WalletProblem},
};

/// Rename a wallet
///
/// Renames all its files; an unlocked wallet stays unlocked. Its event streams end.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/rename",
    operation_id = "renameWallet",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = RenameWallet,
    responses(
        (status = 200, description = "The wallet under its new name.", body = WalletBody),
        WalletProblem,
        NameProblem,
    ),
)]
pub(crate) async fn rename(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<RenameWallet>,
) -> Result<Json<WalletBody>, ApiError> {
    let wallet = state.wallets.rename(&name, &body.name).await?;
    Ok(Json(wallet_body(&wallet).await?))
}
