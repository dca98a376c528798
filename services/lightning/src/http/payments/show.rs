//! `GET /v1/payments/{id}`.

use axum::extract::State as Extract;
use synod_api::HashHex;
use synod_api::lightning::LightningPayment;
use synod_service::{ApiError, Json, Path};

use super::body;
use crate::http::problems::InvoiceProblem;
use crate::state::State;

/// Get a payment
///
/// By its hash, or by its transaction's id where it is on the chain.
#[utoipa::path(
    get,
    path = "/v1/payments/{id}",
    operation_id = "getPayment",
    tag = "payments",
    security(("bearer" = [])),
    params(("id" = HashHex, Path, description = "The payment")),
    responses(
        (status = 200, description = "The payment.", body = LightningPayment),
        InvoiceProblem,
    ),
)]
pub(crate) async fn show(
    Extract(state): Extract<State>,
    Path(id): Path<HashHex>,
) -> Result<Json<LightningPayment>, ApiError> {
    let payments = state.ask(ldk_node::Node::list_payments).await?;
    let found = payments.into_iter().find(|it| super::id(it) == id);
    let missing = || InvoiceProblem::NotFound.error("There is no payment with this id.");
    let found = found.ok_or_else(missing)?;
    let described = state.ask_invoices(move |it| body(it, &found));
    described.await.map(Json)
}
