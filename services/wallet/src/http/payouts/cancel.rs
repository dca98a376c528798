//! `DELETE /v1/wallets/{name}/payouts/{payout}`.

use axum::{Extension, extract::State};
use synod_api::wallet::Payout;
use synod_service::{ApiError, Json};
use synod_wallet_hot::request::Caller;
use tokio::time::timeout_at;

use super::path::PayoutPath;
use crate::{AppState, bodies::broadcast_deadline, error::of_hot, problems::WalletProblem};

/// Cancel a payout
///
/// The payout joins no further batch. The status is 409 until it is safe to refund: `payout-batched` while its batch can confirm,
/// and `payment-restored` while an unexplained spend may have paid it. It then becomes `cancelled` without another request.
#[utoipa::path(
    delete,
    path = "/v1/wallets/{name}/payouts/{payout}",
    operation_id = "cancelPayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payout" = i64, Path, description = "The payout's id."),
    ),
    responses(
        (status = 200, description = "The cancelled payout.", body = Payout),
        WalletProblem,
    ),
)]
pub(crate) async fn cancel(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    PayoutPath { name, id }: PayoutPath,
) -> Result<Json<Payout>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let explorer = state.wallets.explorer();
    if wallet
        .hot()
        .payouts()
        .may_be_paid(id)
        .await
        .map_err(of_hot)?
    {
        wallet.refresh(explorer).await?;
    } else {
        // A restored copy finds its lost batch only by a sync, but a queued payout can be cancelled while the explorer is down.
        let _ = timeout_at(
            broadcast_deadline(&state).deadline(),
            wallet.refresh(explorer),
        )
        .await;
    }
    wallet
        .hot()
        .payouts()
        .cancel(id, &caller, Some(explorer))
        .await
        .map(Json)
        .map_err(of_hot)
}
