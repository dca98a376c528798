//! `GET /api/v1/outspends`.

use axum::extract::State;

use super::txids::{TxIdsQuery, Txids};
use crate::esplora::reply::HandlerResult;
use crate::esplora::txs_outspends;
use crate::state::Explorer;
use crate::views::bodies::OutspendBody;

/// List the output spends of several transactions
///
/// One list for each of up to 50 transactions, in request order; empty for an unknown transaction.
#[utoipa::path(
    get,
    path = "/outspends",
    operation_id = "listOutspends",
    tag = "mempool-v1",
    params(TxIdsQuery),
    responses((status = 200, description = "The spending transactions.", body = Vec<Vec<OutspendBody>>)),
)]
pub(crate) async fn outspends(
    State(explorer): State<Explorer>,
    Txids(txids): Txids,
) -> HandlerResult {
    txs_outspends::outspends(&explorer, &txids).await
}
