//! `GET /v1/wallets/{name}/deposits`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::wallet::{DepositPage, DepositState};
use synod_service::{ApiError, Json, Path, Query, page::PageQuery};
use synod_wallet_hot::store::AccountFilter;
use synod_wallet_offline::commands::address::parse_address;
use utoipa::IntoParams;

use crate::{
    AppState,
    bodies::PAGE,
    error::{of_failure, of_hot},
    problems::WalletProblem,
};

/// Which deposits are listed.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct DepositQuery {
    /// Only deposits in this state.
    #[param(inline)]
    state: Option<DepositState>,
    /// Only deposits to this address.
    address: Option<String>,
}

/// List a wallet's deposits
///
/// The outputs to its receiving addresses, also those that the wallet pays itself.
/// Newest first, by default 100 per page. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/deposits",
    operation_id = "listDeposits",
    tag = "accounts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        DepositQuery,
        PageQuery,
    ),
    responses(
        (status = 200, description = "A page of deposits.", body = DepositPage),
        WalletProblem,
    ),
)]
pub(crate) async fn list(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<DepositQuery>,
    Query(page): Query<PageQuery>,
) -> Result<Json<DepositPage>, ApiError> {
    let address = query.address.as_deref().map(parse_address).transpose();
    let address = address.map_err(|error| of_failure(&error).with("field", "address"))?;
    let filter = AccountFilter {
        state: query.state,
        reference: address.map(|it| it.to_string()),
        from: page.parse_cursor()?,
        limit: page.limit.unwrap_or(PAGE),
    };
    let wallet = state.wallets.find(&name).await?;
    let accounts = wallet.accounts(state.wallets.explorer()).await?;
    accounts.deposits(&filter).await.map(Json).map_err(of_hot)
}
