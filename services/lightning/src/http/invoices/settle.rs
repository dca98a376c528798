//! `POST /v1/invoices/{payment_hash}/settle`.

use std::time::Duration;

use axum::extract::State as Extract;
use axum::http::StatusCode;
use ldk_node::lightning::types::payment::{PaymentHash, PaymentPreimage};
use synod_api::HashHex;
use synod_api::lightning::{InvoiceState, SettleInvoice};
use synod_service::{ApiError, Json, Path};

use crate::http::problems::InvoiceProblem;
use crate::poll::within;
use crate::state::State;

/// How long a payment that was just sent may take to arrive.
const ARRIVAL_LIMIT: Duration = Duration::from_secs(3);
/// How long the library may take to record a claim.
const CLAIM_LIMIT: Duration = Duration::from_secs(10);

/// Settle a hold invoice
///
/// Revealing the secret settles the payment along its whole route. Refused if no payment is held or arrives within three
/// seconds.
#[utoipa::path(
    post,
    path = "/v1/invoices/{payment_hash}/settle",
    operation_id = "settleInvoice",
    tag = "payments",
    security(("bearer" = [])),
    params(("payment_hash" = HashHex, Path, description = "The payment's hash")),
    request_body = SettleInvoice,
    responses(
        (status = 202, description = "The payment is claimed; the payer learns that once the peer is connected."),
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
    if PaymentHash::from(preimage) != hash {
        let detail = "The secret's SHA-256 does not match the payment hash.";
        return Err(InvoiceProblem::NotHeld.error(detail));
    }
    // The library returns a held payment by itself at a certain height.
    state.chain.catch_up_with_blocks().await;
    let found = || async { state.ask_invoices(move |it| it.find(hash)).await.ok()? };
    let has_arrived = || async { found().await != Some((InvoiceState::Unpaid, true)) };
    within(ARRIVAL_LIMIT, has_arrived).await;
    state.ask_invoices(move |it| it.settle(preimage)).await??;
    let has_ended = || async { !matches!(found().await, Some((InvoiceState::Held, _))) };
    within(CLAIM_LIMIT, has_ended).await;
    match found().await {
        Some((InvoiceState::Paid, _)) => Ok(StatusCode::ACCEPTED),
        Some((InvoiceState::Held, _)) => Err(ApiError::unavailable(
            "The node has not recorded the claim yet; see GET /v1/payments/{id}.",
        )),
        _ => Err(InvoiceProblem::NotHeld.error("The payment has just gone back to the payer.")),
    }
}
