//! `GET /v1/wallets/{name}/withdrawals`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::wallet::{WithdrawalPage, WithdrawalState};
use synod_service::{ApiError, Json, Path, Query, page::PageQuery};
use synod_wallet_hot::store::AccountFilter;
use utoipa::IntoParams;

use crate::{AppState, bodies::PAGE, error::of_hot, problems::WalletProblem};

/// Which withdrawals are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WithdrawalQuery {
    /// Only withdrawals in this state.
    #[param(inline)]
    state: Option<WithdrawalState>,
    /// Only the withdrawal with this idempotency key.
    request_id: Option<String>,
}

/// List a wallet's withdrawals
///
/// Its payments and PSBTs, each with its retries and fee bumps. Payouts have their own list.
/// Newest first, by default 100 per page. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/withdrawals",
    operation_id = "listWithdrawals",
    tag = "accounts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        WithdrawalQuery,
        PageQuery,
    ),
    responses(
        (status = 200, description = "A page of withdrawals.", body = WithdrawalPage),
        WalletProblem,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<WithdrawalQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<WithdrawalPage>, ApiError> {
    let filter = AccountFilter {
        state: query.state,
        reference: query.request_id,
        from: page.parse_cursor()?,
        limit: page.limit.unwrap_or(PAGE),
    };
    let wallet = state.wallets.find(&name).await?;
    let accounts = wallet.accounts(state.wallets.explorer()).await?;
    accounts
        .withdrawals(&filter)
        .await
        .map(Json)
        .map_err(of_hot)
}
