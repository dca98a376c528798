//! `POST /v1/invoices`.

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::Node;
use ldk_node::lightning::types::payment::PaymentHash;
use ldk_node::lightning_invoice::{Bolt11Invoice, Bolt11InvoiceDescription, Description};
use synod_api::HashHex;
use synod_api::lightning::{CreateInvoice, LightningInvoice};
use synod_service::{ApiError, Json};

use crate::http::payments::check_amount;
use crate::http::problems::InvoiceProblem;
use crate::state::State;

/// Seconds for which an invoice can be paid where nothing else is said.
const EXPIRY_S: u32 = 3600;
/// The longest time for which an invoice can be paid, in seconds: a year.
const MAX_EXPIRY_S: u32 = 31_536_000;

/// Create an invoice
///
/// Returns the text that the payer needs. With `payment_hash` a payment stays pending until its secret is known;
/// a hash can be used again only while its invoice is unpaid and not cancelled.
#[utoipa::path(
    post,
    path = "/v1/invoices",
    operation_id = "createInvoice",
    tag = "payments",
    security(("bearer" = [])),
    request_body = CreateInvoice,
    responses(
        (status = 201, description = "The invoice.", body = LightningInvoice),
        InvoiceProblem,
    ),
)]
pub(crate) async fn create(
    Extract(state): Extract<State>,
    Json(wanted): Json<CreateInvoice>,
) -> Result<(StatusCode, Json<LightningInvoice>), ApiError> {
    check_amount(wanted.amount_msat)?;
    let expiry_s = wanted.expiry_s.unwrap_or(EXPIRY_S);
    if expiry_s == 0 || expiry_s > MAX_EXPIRY_S {
        let detail = "The expiry must be between 1 second and a year.";
        return Err(InvoiceProblem::Malformed.error(detail));
    }
    let description = Description::new(wanted.description).map_err(|_| {
        InvoiceProblem::Malformed.error("The description of an invoice has at most 639 bytes.")
    })?;
    let description = Bolt11InvoiceDescription::Direct(description);
    let amount = wanted.amount_msat;
    let hash = wanted.payment_hash.map(|it| PaymentHash(it.to_bytes()));
    // The library counts the expiry from the last block that it has seen.
    state.chain.catch_up_with_blocks().await;
    let make = move |node: &Node| make(node, amount, hash, (&description, expiry_s));
    let invoice = state
        .ask_invoices(move |it| it.create(hash, make))
        .await??;
    let expires = invoice.duration_since_epoch() + invoice.expiry_time();
    let body = LightningInvoice {
        payment_hash: HashHex::from_bytes(*invoice.payment_hash().as_ref()),
        invoice: invoice.to_string(),
        expires: expires.as_secs(),
    };
    Ok((StatusCode::CREATED, Json(body)))
}

fn make(
    node: &Node,
    amount_msat: Option<u64>,
    hash: Option<PaymentHash>,
    (description, expiry_s): (&Bolt11InvoiceDescription, u32),
) -> Result<Bolt11Invoice, ldk_node::NodeError> {
    let payments = node.bolt11_payment();
    match (amount_msat, hash) {
        (Some(msat), None) => payments.receive(msat, description, expiry_s),
        (None, None) => payments.receive_variable_amount(description, expiry_s),
        (Some(msat), Some(hash)) => payments.receive_for_hash(msat, description, expiry_s, hash),
        (None, Some(hash)) => {
            payments.receive_variable_amount_for_hash(description, expiry_s, hash)
        }
    }
}
