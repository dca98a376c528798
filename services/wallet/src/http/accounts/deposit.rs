//! `GET /v1/wallets/{name}/deposits/{deposit}`.

use axum::extract::State;
use synod_api::wallet::Deposit;
use synod_service::{ApiError, Json, Path};
use synod_wallet_core::bitcoin::OutPoint;
use synod_wallet_hot::hot::HotError;

use crate::{AppState, error::of_hot, problems::WalletProblem};

/// Get a deposit
///
/// Credit it only while it is `settled`. Syncs with the explorer first.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/deposits/{deposit}",
    operation_id = "getDeposit",
    tag = "accounts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        (
            "deposit" = String, Path, description = "Its `id`, which is `TXID:VOUT`.",
            example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b:0"
        ),
    ),
    responses(
        (status = 200, description = "The deposit.", body = Deposit),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path((name, id)): Path<(String, String)>,
) -> Result<Json<Deposit>, ApiError> {
    let id: OutPoint = id.parse().map_err(|_| {
        ApiError::bad_request("The id of a deposit is TXID:VOUT.").with("field", "deposit")
    })?;
    let wallet = state.wallets.find(&name).await?;
    let accounts = wallet.accounts(state.wallets.explorer()).await?;
    let found = accounts.deposit(id).await.map_err(of_hot)?.map(Json);
    found.ok_or_else(|| {
        of_hot(HotError::NotFound(format!("deposit {id}")))
            .with_hint("GET /v1/wallets/{name}/deposits lists the wallet's deposits.")
    })
}
