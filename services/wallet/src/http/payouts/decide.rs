//! `POST /v1/wallets/{name}/payouts/{payout}/approve` and `.../reject`.

use axum::{Extension, extract::State};
use synod_api::wallet::Payout;
use synod_service::{ApiError, Json};
use synod_wallet_hot::request::Caller;

use super::path::PayoutPath;
use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Approve a payout
///
/// Exempts a payout from the limits or the revocation of its token. A held one joins the next batch; for one in a batch, fees can be
/// raised further. A repetition has no effect.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payouts/{payout}/approve",
    operation_id = "approvePayout",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ("payout" = i64, Path, description = "The payout's id."),
    ),
    responses(
        (status = 200, description = "The approved payout.", body = Payout),
        WalletProblem,
    ),
)]
pub(crate) async fn approve(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    path: PayoutPath,
) -> Result<Json<Payout>, ApiError> {
    decide(&state, &caller, path, true).await
}

/// Reject a held payout
///
/// The payout becomes `cancelled`. A repetition has no effect.
#[utoipa::path(
    post,
    path = "/v1/wallets/{name}/payouts/{payout}/reject",
    operation_id = "rejectPayout",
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
pub(crate) async fn reject(
    State(state): State<AppState>,
    Extension(caller): Extension<Caller>,
    path: PayoutPath,
) -> Result<Json<Payout>, ApiError> {
    decide(&state, &caller, path, false).await
}

async fn decide(
    state: &AppState,
    caller: &Caller,
    PayoutPath { name, id }: PayoutPath,
    approved: bool,
) -> Result<Json<Payout>, ApiError> {
    let (wallet, explorer) = (state.wallets.find(&name).await?, state.wallets.explorer());
    wallet.refresh(explorer).await?;
    let payout = Box::pin(
        wallet
            .hot()
            .payouts()
            .decide(id, approved, caller, explorer),
    )
    .await
    .map_err(of_hot)?;
    state.payouts.wake(name).await;
    Ok(Json(payout))
}
