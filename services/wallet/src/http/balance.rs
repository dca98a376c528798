//! `GET /v1/wallets/{name}/balance`.

use axum::extract::State;
use synod_api::wallet::BalanceBody;
use synod_service::{ApiError, Json, Path};
use synod_wallet_hot::responses::{amount, balance_body};

use crate::{AppState, problems::WalletProblem};

/// Get a wallet's balance
///
/// Syncs with the explorer first. Stake and contracts are reported separately from the total.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/balance",
    operation_id = "getBalance",
    tag = "wallets",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 200, description = "The balance.", body = BalanceBody),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<BalanceBody>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let (balance, holdings) = state.wallets.balance(&wallet).await?;
    Ok(Json(BalanceBody {
        stake_sat: Some(amount(holdings.stake_sat.unwrap_or_default())?),
        contracts_sat: Some(amount(holdings.contracts_sat.unwrap_or_default())?),
        ..balance_body(&balance)?
    }))
}
