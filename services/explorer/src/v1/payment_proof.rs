//! `GET /v1/transactions/{txid}/proof`.

use axum::extract::State;
use synod_api::proof::PaymentProof;
use synod_primitives::Txid;
use synod_service::{ApiError, Json, Path};

use crate::views::Views;
use crate::views::transactions::proof::{self, PaymentProofProblem};

/// Get the proof of a payment
///
/// A file that `synod-node check-payment` verifies. It discloses all outputs of the transaction, including the change, and
/// contains no other transaction.
#[utoipa::path(
    get,
    path = "/v1/transactions/{txid}/proof",
    operation_id = "getPaymentProof",
    tag = "synod",
    params(("txid" = String, Path, description = "The id of a confirmed transaction.", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "The proof.", body = PaymentProof), PaymentProofProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Views>,
    Path(txid): Path<String>,
) -> Result<Json<PaymentProof>, ApiError> {
    let txid: Txid = txid.parse().map_err(|_| {
        ApiError::bad_request("`txid` must be 64 hexadecimal digits.").with("field", "txid")
    })?;
    proof::of_payment(&explorer, txid).await.map(Json)
}
