//! `GET /v1/payments`.

use axum::extract::State;
use serde::Serialize;
use synod_service::page::{self, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::ToSchema;

use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::filter::{Dates, Renamed};
use crate::views::paths::ROWS;
use crate::views::transactions::filters::{Filters, ReferenceFilter};
use crate::views::transactions::payments::{self, OutputPayment, Position};

/// A page of payments.
#[derive(Serialize, ToSchema)]
pub(crate) struct OutputPaymentPage {
    /// The payments.
    items: Vec<OutputPayment>,
}

/// List payments
///
/// One item for each spendable output, the newest transaction first; 50 by default. Repeat the filters with each cursor.
#[utoipa::path(
    get, path = "/v1/payments", operation_id = "listOutputPayments", tag = "synod",
    params(Renamed<Filters>, ReferenceFilter, Renamed<Dates>, page::PageQuery),
    responses((status = 200, description = "A page of payments.", body = OutputPaymentPage)),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(filters): Query<Filters>,
    Query(reference): Query<ReferenceFilter>,
    Query(dates): Query<Dates>,
    Query(query): Query<page::PageQuery>,
) -> Result<Json<Paged<OutputPaymentPage>>, ApiError> {
    let start = query.parse_cursor()?.unwrap_or(Position::NEWEST);

    let (filter, limit) = (
        reference.restrict(filters.resolve(&dates, &explorer)),
        query.limit.unwrap_or(ROWS),
    );
    let (items, next) = payments::page(&explorer, &filter, start, limit)
        .await
        .map_err(read_error)?;
    Ok(Json(Paged {
        body: OutputPaymentPage { items },
        next_cursor: next.map(|next| next.to_string()),
    }))
}
