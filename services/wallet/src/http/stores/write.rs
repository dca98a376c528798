//! `POST /v1/wallets/{name}/stores/{store}/records`.

use axum::{
    extract::State,
    http::{HeaderMap, StatusCode},
};
use synod_api::records::{RecordWrite, WriteRecords};
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::records::batch;

use crate::{
    AppState,
    problems::{RecordProblem, WalletProblem},
    records::submit,
};

/// Put and delete keys
///
/// All changes are applied if all conditions hold, and otherwise none.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stores/{store}/records",
    operation_id = "writeRecords",
    tag = "records",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("store" = String, Path, description = "The store's name."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = WriteRecords,
    responses(
        (status = 201, description = "The write was applied, and has reached the requested state.", body = RecordWrite),
        WalletProblem,
        RecordProblem,
    ),
)]
pub(crate) async fn write(
    State(state): State<AppState>,
    Path((name, store)): Path<(String, String)>,
    headers: HeaderMap,
    Json(body): Json<WriteRecords>,
) -> Result<(StatusCode, Json<RecordWrite>), ApiError> {
    let options = (body.wait, body.fee_rate_sat_vb);
    let payload = batch(store, body);
    submit(&state, (&name, &headers), payload, options).await
}
