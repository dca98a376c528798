//! `POST /control/v1/faucet`.

use axum::Extension;
use axum::extract::State;
use synod_api::control::{FaucetPaid, FaucetPayment};
use synod_service::{ApiError, IdempotencyKey, Json};
use synod_wallet_core::bitcoin::hashes::{Hash as _, sha256};

use super::problems::ControlProblem;
use super::state::ControlState;
use crate::control::faucet;

/// Pays an address.
#[utoipa::path(
    post, path = "/control/v1/faucet", tag = "network", operation_id = "payFromFaucet",
    summary = "Pay from the faucet",
    description = "Pays up to ten coins at once to an address. The transaction waits for the next block.",
    security(("bearer" = [])),
    request_body = FaucetPayment,
    responses((status = 200, description = "The payment", body = FaucetPaid), ControlProblem)
)]
pub(super) async fn pay(
    State(state): State<ControlState>,
    key: Option<Extension<IdempotencyKey>>,
    Json(request): Json<FaucetPayment>,
) -> Result<Json<FaucetPaid>, ApiError> {
    let has_faulty_links = state.nodes().is_ok_and(|control| {
        control
            .list()
            .nodes
            .iter()
            .any(|node| node.delay_ms + node.drop_percent > 0)
    });
    // The explorer pays, and the keys of its own visitors are a separate scope.
    let key = key.map(|Extension(IdempotencyKey(key))| {
        format!("control-{}", sha256::Hash::hash(key.as_bytes()))
    });
    Ok(Json(
        faucet::execute(
            &state.network(),
            state.explorer(),
            request,
            key.as_deref(),
            has_faulty_links,
        )
        .await?,
    ))
}
