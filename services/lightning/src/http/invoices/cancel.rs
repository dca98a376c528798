//! `POST /v1/invoices/{payment_hash}/cancel`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::NodeError;
use ldk_node::lightning::types::payment::PaymentHash;
use synod_api::HashHex;
use synod_service::{ApiError, Path};

use crate::http::problems::{InvoiceProblem, unexpected};
use crate::state::State;

/// Cancel a hold invoice
///
/// The payer is refunded at once. The invoice can no longer be paid.
#[utoipa::path(
    post,
    path = "/v1/invoices/{payment_hash}/cancel",
    operation_id = "cancelInvoice",
    tag = "payments",
    security(("bearer" = [])),
    params(("payment_hash" = HashHex, Path, description = "The payment's hash")),
    responses(
        (status = 202, description = "The payment is being returned."),
        InvoiceProblem,
    ),
)]
pub(crate) async fn cancel(
    Extract(state): Extract<State>,
    Path(hash): Path<HashHex>,
) -> Result<StatusCode, ApiError> {
    let hash = PaymentHash(hash.to_bytes());
    let failed = state.ask(move |node| node.bolt11_payment().fail_for_hash(hash));
    failed.await?.map_err(|error| match error {
        NodeError::InvalidPaymentHash => {
            InvoiceProblem::NotFound.error("There is no invoice with this hash.")
        }
        other => unexpected(other),
    })?;
    Ok(StatusCode::ACCEPTED)
}
