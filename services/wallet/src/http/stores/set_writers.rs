//! `POST /v1/wallets/{name}/stores/{store}/writers`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::records::{RecordWrite, SetWriters};
use synod_records::Payload;
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::records::scripts;

use crate::{
    AppState,
    problems::{RecordProblem, WalletProblem},
    records::{refusal, submit},
};

/// Replace a store's writers
///
/// Only its owner can. What a removed writer has written stays.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stores/{store}/writers",
    operation_id = "setWriters",
    tag = "records",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("store" = String, Path, description = "The store's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = SetWriters,
    responses(
        (status = 201, description = "The write was applied, and has reached the requested state.", body = RecordWrite),
        WalletProblem,
        RecordProblem,
    ),
)]
pub(crate) async fn set_writers(
    State(state): State<AppState>,
    Path((name, store)): Path<(String, String)>,
    headers: HeaderMap,
    Json(body): Json<SetWriters>,
) -> Result<(StatusCode, Json<RecordWrite>), ApiError> {
    let options = (body.wait, body.fee_rate_sat_vb);
    let writers = scripts(&body.writers).map_err(refusal)?;
    let payload = Payload::SetWriters { store, writers };
    submit(&state, (&name, &headers), payload, options).await
}
