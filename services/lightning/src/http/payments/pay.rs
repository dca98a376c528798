//! `POST /v1/payments`.

use std::time::Duration;

use axum::extract::State as Extract;
use ldk_node::bitcoin::Network;
use ldk_node::lightning::ln::channelmanager::PaymentId;
use ldk_node::lightning_invoice::Bolt11Invoice;
use ldk_node::payment::{PaymentDirection, PaymentStatus};
use ldk_node::{Node, NodeError};
use synod_api::HashHex;
use synod_api::lightning::{
    LightningEventKind, LightningPayment, MAX_PAYMENT_WAIT_S, PayInvoice, PaymentState,
};
use synod_service::{ApiError, Json};
use tokio::sync::broadcast;
use tokio::time::timeout;

use super::{body, check_amount};
use crate::balance::Lines;
use crate::http::problems::{InvoiceProblem, unexpected};
use crate::poll::within;
use crate::state::State;

/// Seconds to wait for the end of a payment where nothing else is said.
const WAIT_S: u16 = 60;
/// How long the first peer may take to commit to a payment.
const COMMIT_LIMIT: Duration = Duration::from_secs(2);

/// Pay an invoice
///
/// Responds when the payment has ended, or after `wait_s` seconds with the state `pending`: then it goes on, and
/// `GET /v1/payments/{id}` tells how it ends. A payment that failed has come back whole; its invoice can be paid again.
#[utoipa::path(
    post,
    path = "/v1/payments",
    operation_id = "payInvoice",
    tag = "payments",
    security(("bearer" = [])),
    request_body = PayInvoice,
    responses(
        (status = 200, description = "The payment; its state says how it ended.", body = LightningPayment),
        InvoiceProblem,
    ),
)]
pub(crate) async fn pay(
    Extract(state): Extract<State>,
    Json(wanted): Json<PayInvoice>,
) -> Result<Json<LightningPayment>, ApiError> {
    check_amount(wanted.amount_msat)?;
    let invoice = parse(&wanted.invoice)?;
    let hash = HashHex::from_bytes(*invoice.payment_hash().as_ref());
    let wait = wanted.wait_s.unwrap_or(WAIT_S).min(MAX_PAYMENT_WAIT_S);
    // The library would replace the invoice's record with that of the payment.
    let known = state.node.payment(&PaymentId(hash.to_bytes()));
    if known.is_some_and(|it| it.direction == PaymentDirection::Inbound) {
        let detail = "This node has an invoice with the same hash, and cannot pay itself.";
        return Err(InvoiceProblem::OwnInvoice.error(detail));
    }
    state.chain.catch_up_with_blocks().await;
    // Before the payment begins, so that its end is not missed.
    let happened = state.happened.subscribe();
    let amount = wanted.amount_msat;
    let sent = state.ask(move |node| send(node, &invoice, amount)).await?;
    let id = sent.map_err(|error| refusal(&state.node, error))?;
    let ended = timeout(Duration::from_secs(wait.into()), end(happened, hash)).await;
    if ended.is_ok() {
        state.saved.wait_for_last_states().await;
    } else {
        within(COMMIT_LIMIT, || is_committed(&state, id)).await;
    }
    let missing = || ApiError::internal("a payment that was sent is not known");
    let payment = state.node.payment(&id).ok_or_else(missing)?;
    let mut payment = body(&state.invoices, &payment);
    if let Ok(Some(reason)) = ended {
        payment.state = PaymentState::Failed;
        payment.reason = Some(reason);
    }
    Ok(Json(payment))
}

/// Returns whether a payment has ended, or the balance shows it in flight.
async fn is_committed(state: &State, id: PaymentId) -> bool {
    let asked = state.ask(move |node| {
        let is_pending = node.payment(&id).map(|it| it.status) == Some(PaymentStatus::Pending);
        let mut lines = Lines::of(&node.list_balances()).0.into_iter();
        !is_pending || lines.any(|it| it.hash.is_some_and(|hash| hash.0 == id.0))
    });
    asked.await.unwrap_or(true)
}

/// Reads an invoice, with or without the scheme of links.
fn parse(text: &str) -> Result<Bolt11Invoice, ApiError> {
    let text = text.trim().to_ascii_lowercase();
    let bare = text.strip_prefix("lightning:").unwrap_or(&text);
    let invoice: Result<Bolt11Invoice, _> = bare.parse();
    let detail = "The text is not an invoice (BOLT 11).";
    let invoice = invoice.map_err(|_| InvoiceProblem::Malformed.error(detail))?;
    if invoice.network() != Network::Regtest {
        let detail = "The invoice is for another network.";
        return Err(InvoiceProblem::Malformed.error(detail));
    }
    if invoice.is_expired() {
        return Err(InvoiceProblem::Malformed.error("The invoice has expired."));
    }
    Ok(invoice)
}

fn send(
    node: &Node,
    invoice: &Bolt11Invoice,
    amount_msat: Option<u64>,
) -> Result<PaymentId, NodeError> {
    let payments = node.bolt11_payment();
    match (amount_msat, invoice.amount_milli_satoshis()) {
        (None, Some(_)) => payments.send(invoice, None),
        (Some(msat), None) => payments.send_using_amount(invoice, msat, None),
        (None, None) | (Some(_), Some(_)) => Err(NodeError::InvalidAmount),
    }
}

fn refusal(node: &Node, error: NodeError) -> ApiError {
    match error {
        NodeError::DuplicatePayment => InvoiceProblem::Paid
            .error("The invoice is already paid, or its payment is in flight."),
        NodeError::InvalidAmount => InvoiceProblem::BadAmount
            .error("Give an amount if and only if the invoice has none."),
        NodeError::PaymentSendingFailed if !node.list_channels().iter().any(|it| it.is_usable) => {
            InvoiceProblem::NoRoute.error(
                "The node has no channel that is ready: confirmed, with its peer connected, and not closing.",
            )
        }
        NodeError::PaymentSendingFailed => InvoiceProblem::NoRoute
            .error("There is no route to the recipient with enough liquidity.")
            .with_hint(
                "Only part of a channel can be in flight, see `largest_payment_msat` in GET /v1/channels; \
                 pay more in several invoices.",
            ),
        other => unexpected(other),
    }
}

/// Waits for the end of a payment; returns why it failed.
async fn end(
    mut happened: broadcast::Receiver<LightningEventKind>,
    hash: HashHex,
) -> Option<String> {
    loop {
        match happened.recv().await {
            Ok(LightningEventKind::PaymentSucceeded { payment_hash, .. })
                if payment_hash == hash =>
            {
                return None;
            }
            Ok(LightningEventKind::PaymentFailed {
                payment_hash,
                reason,
            }) if payment_hash == Some(hash) => {
                return Some(reason.unwrap_or_else(|| "the node abandoned it".to_owned()));
            }
            Ok(_) => {}
            // The payment's own state tells then.
            Err(_) => return None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_invoices_of_this_network_are_read() {
        // BOLT 11's own example of an invoice on Bitcoin's public network.
        let public = "lnbc1pvjluezsp5zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zygspp5qqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqypqdpl2pkx2ctnv5sxxmmwwd5kgetjypeh2ursdae8g6twvus8g6rfwvs8qun0dfjkxaq9qrsgq357wnc5r2ueh7ck6q93dj32dlqnls087fxdwk8qakdyafkq3yap9us6v52vjjsrvywa6rt52cm9r9zqt8r2t7mlcwspyetp5h2tztugp9lfyql";
        let refused = parse(public).expect_err("another network");
        assert!(refused.to_string().contains("another network"), "{refused}");
        assert!(parse("lnbcrt1").is_err());
        assert!(parse("bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk").is_err());
    }
}
