//! `POST /v1/invoices/{payment_hash}/cancel`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::lightning::types::payment::PaymentHash;
use synod_api::HashHex;
use synod_service::{ApiError, Path};

use crate::http::problems::InvoiceProblem;
use crate::state::State;

/// Cancel a hold invoice
///
/// A payment that is held goes back to the payer as soon as the channel's peer is connected, and so does any later one.
/// Refused for an invoice that is paid, and for one without `payment_hash`, whose payment the node accepts by itself.
#[utoipa::path(
    post,
    path = "/v1/invoices/{payment_hash}/cancel",
    operation_id = "cancelInvoice",
    tag = "payments",
    security(("bearer" = [])),
    params(("payment_hash" = HashHex, Path, description = "The payment's hash")),
    responses(
        (status = 202, description = "The invoice is cancelled."),
        InvoiceProblem,
    ),
)]
pub(crate) async fn cancel(
    Extract(state): Extract<State>,
    Path(hash): Path<HashHex>,
) -> Result<StatusCode, ApiError> {
    let hash = PaymentHash(hash.to_bytes());
    // A block may have closed the channel of a held payment.
    state.chain.catch_up_with_blocks().await;
    state.ask_invoices(move |it| it.cancel(hash)).await??;
    Ok(StatusCode::ACCEPTED)
}
