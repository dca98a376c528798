//! `DELETE /dev/v1/mempool/{txid}`.

use axum::extract::State;
use synod_api::HashHex;
use synod_api::control::DroppedTransactions;
use synod_primitives::Txid;
use synod_service::{ApiError, Json, Path};

use crate::http::error;
use crate::state::AppState;

/// Drops a transaction from the mempool.
#[utoipa::path(
    delete, path = "/dev/v1/mempool/{txid}", tag = "dev", operation_id = "dropTransaction",
    summary = "Drop a transaction",
    description = "Evicts a transaction and its descendants from the mempool, and rejects them as `txn-dropped` until \
                   the next block. The transaction need not have arrived yet.",
    security(("bearer" = [])),
    params(("txid" = HashHex, Path, description = "The transaction's id", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "What left the mempool", body = DroppedTransactions))
)]
pub(crate) async fn drop_transaction(
    State(state): State<AppState>,
    Path(txid): Path<HashHex>,
) -> Result<Json<DroppedTransactions>, ApiError> {
    let txid = Txid::from_bytes(txid.to_internal());
    let dropping = state
        .chain
        .run(move |node, _| Ok(node.drop_transaction(txid)));
    let dropped = dropping.await.map_err(error::unavailable)?.into_iter();
    let dropped = dropped.map(|it| HashHex::from_internal(it.to_bytes()));
    Ok(Json(DroppedTransactions {
        dropped: dropped.collect(),
    }))
}
