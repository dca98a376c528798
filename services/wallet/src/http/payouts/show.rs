//! `GET /v1/wallets/{name}/payouts/{payout}`.

use axum::extract::State;
use synod_api::wallet::Payout;
use synod_service::{ApiError, Json};

use super::path::PayoutPath;
use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Get a payout
///
/// Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/payouts/{payout}",
    operation_id = "getPayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payout" = i64, Path, description = "The payout's id."),
    ),
    responses(
        (status = 200, description = "The payout.", body = Payout),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    PayoutPath { name, id }: PayoutPath,
) -> Result<Json<Payout>, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    wallet
        .hot()
        .payouts()
        .find(id, Some(explorer))
        .await
        .map(Json)
        .map_err(of_hot)
}
