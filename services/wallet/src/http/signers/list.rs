//! `GET /v1/signers`.

use axum::extract::State;
use synod_api::wallet::{SignerBody, SignerList};
use synod_service::{
    ApiError, Json, Query,
    page::{ALL, CursorGone, PageQuery, Paged},
};
use synod_wallet_offline::signer::{self, Device};

use crate::{AppState, problems::SignerProblem, signers::call_device};

/// List the connected hardware signers
///
/// Requires Bitcoin Core's HWI on the service's machine.
#[utoipa::path(
    get,
    path = "/v1/signers",
    operation_id = "listSigners",
    tag = "signers",
    security(("bearer" = [])),
    params(PageQuery),
    responses(
        (status = 200, description = "The signers, including locked ones.", body = SignerList),
        SignerProblem,
        CursorGone,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<SignerList>>, ApiError> {
    let devices = call_device(&state, signer::devices).await?;
    // A locked device has no fingerprint, so its position identifies it.
    let page = query.select(devices.into_iter().enumerate(), ALL, |(at, _)| *at)?;
    Ok(Json(page.into_body(|devices| SignerList {
        signers: devices.into_iter().map(|(_, it)| body(it)).collect(),
    })))
}

fn body(device: Device) -> SignerBody {
    SignerBody {
        fingerprint: device.fingerprint,
        kind: device.kind,
        model: device.model,
        label: device.label,
        needs_pin: device.needs_pin_sent,
        error: device.error,
    }
}
