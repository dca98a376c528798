//! `PUT /v1/wallets/{name}/payout-queue`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::{
    HashHex,
    wallet::{ConfigurePayouts, PayoutQueue},
};
use synod_service::{ApiError, Json, Path, Query};
use synod_wallet_core::bitcoin::{Txid, hashes::Hash as _};
use utoipa::IntoParams;

use crate::{
    AppState,
    error::of_hot,
    payouts::describe_queue,
    problems::{DismissalProblem, RestoreProblem, WalletProblem},
    reconciliation::Restoring,
};

/// Options of a new configuration.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ConfigureQuery {
    /// Declares that the wallet is a copy, and begins a restore. Only a copy that the wallet cannot notice needs this.
    restored: Option<bool>,
    /// Ends the restore, unless `GET /v1/wallets/{name}/reconciliation` lists another step. The queue then pays what is unpaid.
    reconciled: Option<bool>,
    /// Declares that this one of the `unexplained_spends` has paid no request, which releases those that it blocks.
    dismiss: Option<HashHex>,
}

/// Configure the payout queue
///
/// Changes the given settings and keeps the others. They are stored with the wallet.
#[utoipa::path(
    put,
    path = "/v1/wallets/{name}/payout-queue",
    operation_id = "configurePayouts",
    tag = "payouts",
    security(("bearer" = [])),
    params(
        ("name" = String, Path, description = "The wallet's name."),
        ConfigureQuery,
    ),
    request_body = ConfigurePayouts,
    responses(
        (status = 200, description = "The queue.", body = PayoutQueue),
        WalletProblem,
        DismissalProblem,
        RestoreProblem,
    ),
)]
pub(crate) async fn configure(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(query): Query<ConfigureQuery>,
    Json(settings): Json<ConfigurePayouts>,
) -> Result<Json<PayoutQueue>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let hot = wallet.hot();
    hot.payouts().configure(settings).await.map_err(of_hot)?;
    if let Some(txid) = query.dismiss {
        let txid = Txid::from_byte_array(txid.to_internal());
        hot.dismiss_spend(txid).await.map_err(of_hot)?;
    }
    if query.restored == Some(true) {
        hot.payouts().declare_restored().await.map_err(of_hot)?;
        wallet.refresh(state.wallets.explorer()).await?;
        hot.review_stake(state.wallets.explorer()).await;
    }
    if query.reconciled == Some(true) && hot.restore().await.map_err(of_hot)?.lacks_requests() {
        let restoring = Box::pin(Restoring::load(&state, &wallet)).await?;
        restoring.end().await?;
    }
    let queue = describe_queue(&state, &wallet).await?;
    state.payouts.wake(name).await;
    Ok(Json(queue))
}
