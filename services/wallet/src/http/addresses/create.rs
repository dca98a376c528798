//! `POST /v1/wallets/{name}/addresses`.

use axum::{extract::State, http::StatusCode};
use synod_api::wallet::{AddressBody, NewAddress};
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::{recovery::gap_warning, responses::address_body};

use crate::{
    AppState,
    bodies::label,
    error::of_hot,
    problems::{LabelProblem, WalletProblem},
};

/// Generate a new receiving address
///
/// The address is stored before the response is sent, so it is never returned twice.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/addresses",
    operation_id = "createAddress",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = NewAddress,
    responses(
        (status = 201, description = "The address.", body = AddressBody),
        WalletProblem,
        LabelProblem,
    ),
)]
pub(crate) async fn create(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(body): Json<NewAddress>,
) -> Result<(StatusCode, Json<AddressBody>), ApiError> {
    let label = label(body.label)?;
    let wallet = state.wallets.find(&name).await?;
    wallet.join_feed(state.wallets.explorer()).await;
    let given = wallet.hot().new_address().await.map_err(of_hot)?;
    let address = given.address.to_string();
    if let Some(label) = label {
        wallet
            .hot()
            .set_label(&address, &label)
            .await
            .map_err(of_hot)?;
    }
    // One that another program had given out may have come with an import.
    let label = wallet.hot().label(&address).await.map_err(of_hot)?;
    let warning = wallet
        .hot()
        .read_recent(gap_warning)
        .await
        .map_err(of_hot)?;
    let body = AddressBody {
        warning,
        ..address_body(&given, label.as_deref())
    };
    Ok((StatusCode::CREATED, Json(body)))
}
