//! `/control/v1/transactions/{txid}`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::control::{DoubleSpend, DoubleSpendReport, DroppedTransactions};
use synod_service::{ApiError, Json, Path};

use super::problems::{ControlProblem, TransactionProblem};
use super::state::ControlState;
use crate::control::tx;

/// Double-spends a payment.
#[utoipa::path(
    post, path = "/control/v1/transactions/{txid}/double-spend", tag = "network", operation_id = "doubleSpend",
    summary = "Double-spend a payment",
    description = "Spends the coins of a payment again, with the keys of the faucet or of an unlocked wallet of the wallet \
                   service. An unconfirmed payment is replaced in all mempools. A confirmed one is replaced by a \
                   reorganization, unless its block is final. `dropped` lists the descendants that are lost with it.",
    security(("bearer" = [])),
    params(("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    request_body = DoubleSpend,
    responses((status = 200, description = "The conflicting transaction", body = DoubleSpendReport), TransactionProblem, ControlProblem)
)]
pub(super) async fn double_spend(
    State(state): State<ControlState>,
    Path(txid): Path<HashHex>,
    Json(request): Json<DoubleSpend>,
) -> Result<Json<DoubleSpendReport>, ApiError> {
    let (network, wallets) = (state.network(), state.wallets()?);
    let spent = tx::double_spend::run(&network, &wallets, txid, request.to.as_deref());
    Ok(Json(spent.await?))
}

/// Drops a transaction from all mempools.
#[utoipa::path(
    delete, path = "/control/v1/transactions/{txid}", tag = "network", operation_id = "dropNetworkTransaction",
    summary = "Drop a transaction from all mempools",
    description = "Evicts a transaction and its descendants on all running nodes, which reject them as `txn-dropped` \
                   until the next block. After it the sender may broadcast them again.",
    security(("bearer" = [])),
    params(("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "What was dropped", body = DroppedTransactions), TransactionProblem, ControlProblem)
)]
pub(super) async fn remove(
    State(state): State<ControlState>,
    Path(txid): Path<HashHex>,
) -> Result<Json<DroppedTransactions>, ApiError> {
    let dropped = tx::drop_everywhere(&state.network(), txid).await?;
    state.explorer().note_eviction();
    Ok(Json(dropped))
}
