//! `GET /v1/payments`.

use std::cmp::Reverse;

use axum::extract::State as Extract;
use synod_api::lightning::LightningPayments;
use synod_service::page::{CursorGone, MAX_LIMIT, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};

use super::body;
use crate::state::State;

/// List payments
///
/// Paid and received, also on the chain; the most recently changed first, 1000 per page by default. Each invoice is
/// listed too: `invoice_state` says whether anything has arrived for it.
#[utoipa::path(
    get,
    path = "/v1/payments",
    operation_id = "listPayments",
    tag = "payments",
    security(("bearer" = [])),
    params(PageQuery),
    responses((status = 200, description = "The payments.", body = LightningPayments), CursorGone),
)]
pub(crate) async fn list(
    Extract(state): Extract<State>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<LightningPayments>>, ApiError> {
    let mut payments = state.ask(ldk_node::Node::list_payments).await?;
    payments.sort_by_key(|it| (Reverse(it.latest_update_timestamp), it.id.0));
    let page = query.select(payments, MAX_LIMIT, |it| {
        (it.latest_update_timestamp, it.id.0)
    })?;
    let described = state.ask_invoices(move |invoices| {
        page.into_body(|payments| LightningPayments {
            payments: payments.iter().map(|it| body(invoices, it)).collect(),
        })
    });
    described.await.map(Json)
}
