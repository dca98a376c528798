//! `/v1/wallets/{name}/reconciliation`.

use axum::extract::State;
use synod_api::wallet::{Reconcile, Reconciliation};
use synod_service::{ApiError, Json, Path};

use crate::{
    AppState,
    problems::{DismissalProblem, RestoreProblem, WalletProblem},
    reconciliation::Restoring,
};

/// List the open steps of a restore
///
/// Syncs the wallet, and lists in order what keeps its restore from ending, each with the requests that settle it. The list is
/// empty unless a restore is open, or a token or the highest address waits for a confirmation.
#[utoipa::path(
    get,
    path = "/v1/wallets/{name}/reconciliation",
    operation_id = "getReconciliation",
    tag = "payouts",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    responses(
        (status = 200, description = "The open steps.", body = Reconciliation),
        WalletProblem,
    ),
)]
pub(crate) async fn show(
    State(state): State<AppState>,
    Path(name): Path<String>,
) -> Result<Json<Reconciliation>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let restoring = Box::pin(Restoring::load(&state, &wallet)).await?;
    restoring.list().await.map(Json)
}

/// Settle steps of a restore
///
/// Records the operator's answers in the order of their fields, and stops at the first that is refused. Each can be repeated.
#[utoipa::path(
    put,
    path = "/v1/wallets/{name}/reconciliation",
    operation_id = "reconcileWallet",
    tag = "payouts",
    security(("bearer" = [])),
    params(("name" = String, Path, description = "The wallet's name.")),
    request_body = Reconcile,
    responses(
        (status = 200, description = "The steps that remain.", body = Reconciliation),
        WalletProblem,
        DismissalProblem,
        RestoreProblem,
    ),
)]
pub(crate) async fn answer(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Json(answers): Json<Reconcile>,
) -> Result<Json<Reconciliation>, ApiError> {
    let wallet = state.wallets.find(&name).await?;
    let restoring = Box::pin(Restoring::load(&state, &wallet)).await?;
    restoring.answer(&answers).await?;
    let remaining = restoring.list().await?;
    state.payouts.wake(name).await;
    Ok(Json(remaining))
}
