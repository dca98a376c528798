//! `POST /v1/wallets/{name}/addresses`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{AddressBody, AddressRequest};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    bodies::label,
    error::of_hot,
    idempotency::Key,
    problems::{AddressProblem, LabelProblem, WalletProblem},
};

/// Generate a new receiving address
///
/// The address is stored before the response is sent, so it is never returned twice. During a restore the wallet may lack that
/// record, and issues none until you send one more than the highest `index` that you hold as `min_index`.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/addresses",
    operation_id = "createAddress",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = AddressRequest,
    responses(
        (status = 201, description = "The address.", body = AddressBody),
        WalletProblem,
        LabelProblem,
        AddressProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    key: Key,
    Path(name): Path<String>,
    Json(body): Json<AddressRequest>,
) -> Result<(StatusCode, Json<AddressBody>), ApiError> {
    let label = label(body.label)?;
    let wallet = state.wallets.find(&name).await?;
    let restore = wallet.hot().restore().await.map_err(of_hot)?;
    if restore.is_unsynced() && body.min_index.is_none() {
        wallet.refresh(state.wallets.explorer()).await?;
    }
    wallet.join_feed(state.wallets.explorer(), restore).await;
    if let Some(index) = body.min_index {
        wallet.hot().resume_addresses(index).await.map_err(of_hot)?;
    }
    // Bitcoin Core's `getnewaddress` begins at index 0, and no name stands for a wallet that JSON-RPC has created.
    let may_be_first = label.is_none() && state.wallets.has_test_file(&name);
    let body = wallet
        .hot()
        .issue_address(label.as_deref(), key.as_deref(), may_be_first)
        .await
        .map_err(of_hot)?;
    Ok((StatusCode::CREATED, Json(body)))
}
