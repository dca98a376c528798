//! `POST /v1/wallets/{name}/payout-queue/flush`.

use axum::{Extension, extract::State};
use synod_api::wallet::PayoutBatch;
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::request::Caller;

use crate::{
    AppState,
    dry_run::SpendOptions,
    idempotency::Key,
    payouts::{Selection, pay_batch, preview_batch},
    problems::WalletProblem,
};

/// Pay one batch now
///
/// Takes the oldest payouts that the wallet can fund, also from a paused queue. A watch-only or multisig wallet returns a PSBT,
/// which reserves its coins for a day.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payout-queue/flush",
    operation_id = "flushPayouts",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
    ),
    request_body(content = SpendOptions, example = json!({"dry_run": false})),
    responses(
        (status = 200, description = "The batch; without payouts if the queue was empty.", body = PayoutBatch),
        WalletProblem,
    ),
)]
pub(crate) async fn flush(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    key: Key,
    Path(name): Path<String>,
    Json(options): Json<SpendOptions>,
) -> Result<Json<PayoutBatch>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    if options.dry_run {
        let explorer = state.wallets.explorer();
        let batch = wallet
            .hot()
            .payouts()
            .next_batch(Some(explorer), wallet.batch_options(true));
        return preview_batch(&state, &wallet, batch).await.map(Json);
    }
    let batch = pay_batch(&state, &wallet, Selection::Queued, &caller, key).await?;
    // The payouts that it has left out for a repeated address are due now.
    state.payouts.wake(wallet.hot().name().to_owned()).await;
    Ok(Json(batch))
}
