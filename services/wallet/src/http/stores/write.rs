//! `POST /v1/wallets/{name}/stores/{store}/records`.

use axum::{extract::State, http::HeaderMap};
use synod_api::records::{MergeQuery, RecordWrite, WriteRecords};
use synod_service::{Path, Query};
use synod_wallet_hot::records::batch;

use crate::{
    AppState,
    dry_run::SpendBody,
    problems::{RecordProblem, WalletProblem},
    records::{Written, submit, submit_merged, write_request},
};

/// Put and delete keys
///
/// All changes are applied if all conditions hold, and otherwise none. If another wallet has a pending write to one of the
/// keys, this one waits for its block first.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/stores/{store}/records",
    operation_id = "writeRecords",
    tag = "records",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("store" = String, Path, description = "The store's name."),
        MergeQuery,
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, up to 128 printable characters."),
    ),
    request_body = WriteRecords,
    responses(
        (status = 201, description = "The write has reached the requested state. While that is `pending`, its outcome is provisional.", body = RecordWrite),
        WalletProblem,
        RecordProblem,
    ),
)]
pub(crate) async fn write(
    State(state): State<AppState>,
    Path((name, store)): Path<(String, String)>,
    Query(query): Query<MergeQuery>,
    headers: HeaderMap,
    SpendBody(body, is_dry_run): SpendBody<WriteRecords>,
) -> Written {
    let options = (body.wait, body.fee_rate_sat_vb);
    let request = write_request(&headers, batch(store, body), options)?;
    if query.merge == Some(true) && !is_dry_run {
        submit_merged(&state, &name, request).await
    } else {
        submit(&state, &name, request, is_dry_run).await
    }
}
