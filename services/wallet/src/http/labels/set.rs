//! `PUT /v1/wallets/{name}/labels`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::SetLabel;
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::labels::clean;

use crate::{
    AppState,
    error::of_hot,
    problems::{LabelProblem, WalletProblem},
};

/// Label an address, transaction or coin
///
/// An empty text removes the label.
#[utoipa::path(
    put,
    path = "/v1/wallets/{name}/labels",
    operation_id = "setLabel",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = SetLabel,
    responses(
        (status = 204, description = "The label was stored."),
        WalletProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn set(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<SetLabel>,
) -> Result<StatusCode, ApiError> {
    let (reference, is_long) = clean(&body.reference);
    let (label, is_cut) = clean(&body.label);
    if reference.is_empty() || is_long || is_cut {
        let detail = "A label has at most 255 characters, and its reference 1 to 255.";
        return Err(LabelProblem::TooLong.error(detail));
    }
    let wallet = state.wallets.find(&name).await?;
    let set = wallet.hot().set_label(&reference, &label).await;
    set.map_err(of_hot)?;
    Ok(StatusCode::NO_CONTENT)
}
