//! `POST /v1/invoices/{payment_hash}/settle`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::lightning::ln::channelmanager::PaymentId;
use ldk_node::lightning::types::payment::{PaymentHash, PaymentPreimage};
use ldk_node::payment::PaymentStatus;
use ldk_node::{Node, NodeError};
use synod_api::HashHex;
use synod_api::lightning::SettleInvoice;
use synod_service::{ApiError, Json, Path};

use crate::http::problems::{InvoiceProblem, unexpected};
use crate::state::State;

/// Settle a hold invoice
///
/// Revealing the secret settles the payment along its whole route.
#[utoipa::path(
    post,
    path = "/v1/invoices/{payment_hash}/settle",
    operation_id = "settleInvoice",
    tag = "payments",
    security(("bearer" = [])),
    params(("payment_hash" = HashHex, Path, description = "The payment's hash")),
    request_body = SettleInvoice,
    responses(
        (status = 202, description = "The payment is being settled."),
        InvoiceProblem,
    ),
)]
pub(crate) async fn settle(
    Extract(state): Extract<State>,
    Path(hash): Path<HashHex>,
    Json(secret): Json<SettleInvoice>,
) -> Result<StatusCode, ApiError> {
    let hash = PaymentHash(hash.to_bytes());
    let preimage = PaymentPreimage(secret.preimage.to_bytes());
    let claimed = state.ask(move |node| claim(node, hash, preimage)).await?;
    claimed.map_err(|error| match error {
        NodeError::InvalidPaymentPreimage => {
            InvoiceProblem::NotHeld.error("The secret's SHA-256 does not match the payment hash.")
        }
        NodeError::InvalidPaymentHash | NodeError::InvalidAmount => {
            InvoiceProblem::NotHeld.error("No payment with this hash is pending.")
        }
        other => unexpected(other),
    })?;
    Ok(StatusCode::ACCEPTED)
}

/// Takes the whole payment; the library checks that it is not less than the invoice's amount.
fn claim(node: &Node, hash: PaymentHash, preimage: PaymentPreimage) -> Result<(), NodeError> {
    let known = node.payment(&PaymentId(hash.0));
    let held = known.filter(|it| it.status == PaymentStatus::Pending);
    let held = held.ok_or(NodeError::InvalidPaymentHash)?;
    let amount = held.amount_msat.unwrap_or(0);
    node.bolt11_payment().claim_for_hash(hash, amount, preimage)
}
