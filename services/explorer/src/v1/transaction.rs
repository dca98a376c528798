//! `GET /v1/transactions/{txid}`.

use axum::extract::State;
use synod_primitives::Txid;
use synod_service::{ApiError, Json, Path};

use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::Views;
use crate::views::transactions::details::TransactionDetails;

synod_service::problems! {
    /// Why a transaction cannot be shown.
    TransactionProblem {
        /// The explorer has no transaction with this id
        NotFound = 404 => "transaction-not-found",
    }
}

/// Get a transaction
///
/// With its finality, the proposer of its block, and the spender of each output. Unlike `/api/tx/{txid}`, it also
/// finds replaced and disconnected transactions, so check each output's `settlement`.
#[utoipa::path(
    get,
    path = "/v1/transactions/{txid}",
    operation_id = "getTransaction",
    tag = "synod",
    params(("txid" = String, Path, description = "The transaction id.", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "The transaction.", body = TransactionDetails), TransactionProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(txid): Path<String>,
) -> Result<Json<TransactionDetails>, ApiError> {
    let txid: Txid = txid.parse().map_err(|_| {
        ApiError::bad_request("`txid` must be 64 hexadecimal digits.").with("field", "txid")
    })?;
    let found = TransactionDetails::load(&explorer, txid)
        .await
        .map_err(read_error)?;
    found.map(Json).ok_or_else(|| {
        TransactionProblem::NotFound
            .error(format!(
                "Transaction {txid} is neither in the chain nor in the mempool."
            ))
            .with_hint(ENGLISH.lists.retention)
    })
}
