//! `DELETE /v1/wallets/{name}/payouts/{payout}`.

use axum::extract::State;
use synod_api::wallet::Payout;
use synod_service::{ApiError, Json};

use super::path::PayoutPath;
use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Cancel a payout
///
/// One that is in a signed transaction or a PSBT is refused (409 `payout-batched`) until that batch can no longer confirm.
/// So is one of a restored queue that was paid after the backup.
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
    }
    wallet
        .hot()
        .payouts()
        .cancel(id, Some(explorer))
        .await
        .map(Json)
        .map_err(of_hot)
}
