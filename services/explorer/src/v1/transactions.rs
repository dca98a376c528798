//! `GET /v1/transactions` and `GET /v1/blocks/{block}/transactions`.

use axum::extract::State;
use serde::Serialize;
use synod_service::page::{PageQuery, Paged};
use synod_service::{ApiError, Json, Path, Query};
use utoipa::ToSchema;

use super::blocks::{BlockProblem, find_block, row_limit};
use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::filter::{Dates, UncheckedDates};
use crate::views::paths::ROWS;
use crate::views::transactions::TransactionSummary;
use crate::views::transactions::filters::Filters;
use crate::views::transactions::lists;

/// A page of transactions.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionPage {
    /// The transactions.
    items: Vec<TransactionSummary>,
}

/// List transactions
///
/// The newest first, with counterparties and finality; 50 by default. Repeat the filters with each cursor.
#[utoipa::path(
    get,
    path = "/v1/transactions",
    operation_id = "listTransactions",
    tag = "synod",
    params(Filters, Dates, PageQuery),
    responses((status = 200, description = "A page of transactions.", body = TransactionPage)),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(filters): Query<Filters>,
    Query(dates): Query<UncheckedDates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<TransactionPage>>, ApiError> {
    let cursor = query.parse_cursor()?;
    let filter = filters.resolve(&dates.allow_reversed(), &explorer);
    let (items, next) = lists::summaries(&explorer, &filter, cursor, query.limit.unwrap_or(ROWS))
        .await
        .map_err(read_error)?;
    Ok(Json(Paged {
        body: TransactionPage { items },
        next_cursor: next.map(|cursor| cursor.to_string()),
    }))
}

/// List the transactions of a block
///
/// In the block's order, beginning with the coinbase; 50 by default.
#[utoipa::path(
    get,
    path = "/v1/blocks/{block}/transactions",
    operation_id = "listChainBlockTransactions",
    tag = "synod",
    params(("block" = String, Path, description = "A height or a block hash.", example = "0"), PageQuery),
    responses((status = 200, description = "A page of transactions.", body = TransactionPage), BlockProblem),
)]
pub(crate) async fn list_of_block(
    State(explorer): State<Views>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<TransactionPage>>, ApiError> {
    let (from, limit) = (query.parse_cursor::<u32>()?.unwrap_or(0), row_limit(&query));
    let block = find_block(&explorer, &name).await?;
    let tx_count = block.record.tx_count;
    let items = block
        .summaries(&explorer, from, limit)
        .await
        .map_err(read_error)?;
    let next = from.saturating_add(limit);
    Ok(Json(Paged {
        body: TransactionPage { items },
        next_cursor: (next < tx_count).then(|| next.to_string()),
    }))
}
