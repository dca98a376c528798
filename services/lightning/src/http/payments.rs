//! Payments.

pub(super) mod list;
pub(super) mod pay;
pub(super) mod show;

use ldk_node::payment::{PaymentDetails, PaymentDirection, PaymentKind, PaymentStatus};
use synod_api::HashHex;
use synod_api::lightning::{InvoiceState, LightningPayment, PaymentState};
use synod_service::ApiError;

use super::problems::InvoiceProblem;
use crate::invoices::Invoices;

/// 21 million coins.
const MAX_MSAT: u64 = 2_100_000_000_000_000_000;

/// Refuses amounts that no payment has.
pub(super) fn check_amount(msat: Option<u64>) -> Result<(), ApiError> {
    if msat.is_none_or(|it| (1..=MAX_MSAT).contains(&it)) {
        return Ok(());
    }
    let detail = "The amount must be between 1 millisatoshi and 21 million coins.";
    Err(InvoiceProblem::BadAmount.error(detail))
}

/// Returns the id by which the API knows a payment.
fn id(payment: &PaymentDetails) -> HashHex {
    match &payment.kind {
        PaymentKind::Onchain { txid, .. } => HashHex::from_internal(*txid.as_ref()),
        _ => HashHex::from_bytes(payment.id.0),
    }
}

/// Describes a payment.
fn body(invoices: &Invoices, payment: &PaymentDetails) -> LightningPayment {
    let is_outgoing = payment.direction == PaymentDirection::Outbound;
    let (is_onchain, preimage) = match &payment.kind {
        PaymentKind::Onchain { .. } => (true, None),
        PaymentKind::Bolt11 { preimage, .. }
        | PaymentKind::Bolt11Jit { preimage, .. }
        | PaymentKind::Bolt12Offer { preimage, .. }
        | PaymentKind::Bolt12Refund { preimage, .. }
        | PaymentKind::Spontaneous { preimage, .. } => (false, *preimage),
    };
    // Security: the secret of an incoming payment that is still in flight takes it from everybody on its way.
    let proof = preimage.filter(|_| is_outgoing);
    let invoice_state = invoices.state(payment);
    let reason = match invoice_state {
        Some(InvoiceState::Expired) => Some("the invoice expired"),
        Some(InvoiceState::Cancelled) => Some("the invoice was cancelled"),
        _ => None,
    };
    LightningPayment {
        id: id(payment),
        outgoing: is_outgoing,
        onchain: is_onchain,
        state: match payment.status {
            _ if reason.is_some() => PaymentState::Failed,
            PaymentStatus::Pending => PaymentState::Pending,
            PaymentStatus::Succeeded => PaymentState::Succeeded,
            PaymentStatus::Failed => PaymentState::Failed,
        },
        amount_msat: payment.amount_msat,
        fee_msat: payment.fee_paid_msat,
        preimage: proof.map(|it| HashHex::from_bytes(it.0)),
        reason: reason.map(str::to_owned),
        time: payment.latest_update_timestamp,
        invoice_state,
    }
}
