//! `POST /v1/wallets/{name}/payouts/{payout}/retry`.

use axum::{Extension, extract::State};
use synod_api::wallet::PayoutBatch;
use synod_service::{ApiError, Json};
use synod_wallet_hot::request::Caller;

use super::path::PayoutPath;
use crate::{
    AppState,
    dry_run::SpendOptions,
    idempotency::Key,
    payouts::{Selection, pay_batch, preview_batch},
    problems::WalletProblem,
};

/// Retry the batch of a failed payout
///
/// Pays all payouts of that batch with a transaction that excludes its earlier attempts. The status is 503 `payment-undecided` while an earlier
/// attempt can still confirm and none of its coins is available, and 409 `payout-not-failed` in any state but `failed`.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payouts/{payout}/retry",
    operation_id = "retryPayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payout" = i64, Path, description = "The payout's id."),
    ),
    request_body(content = SpendOptions, example = json!({"dry_run": false})),
    responses(
        (status = 200, description = "The new attempt.", body = PayoutBatch),
        WalletProblem,
    ),
)]
pub(crate) async fn retry(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    key: Key,
    PayoutPath { name, id }: PayoutPath,
    Json(options): Json<SpendOptions>,
) -> Result<Json<PayoutBatch>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    if options.dry_run {
        let explorer = state.wallets.explorer();
        let batch =
            wallet
                .hot()
                .payouts()
                .retry_batch(id, Some(explorer), wallet.batch_options(true));
        return preview_batch(&state, &wallet, Box::pin(async { batch.await.map(Some) }))
            .await
            .map(Json);
    }
    pay_batch(&state, &wallet, Selection::Retry(id), &caller, key)
        .await
        .map(Json)
}
