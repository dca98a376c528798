//! `GET /v1/transactions` and `GET /v1/blocks/{block}/transactions`.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::explore::TxStatus;
use synod_service::page::{PageQuery, Paged};
use synod_service::{ApiError, Json, Path, Query};
use utoipa::ToSchema;

use super::blocks::{BlockProblem, find_block, row_limit};
use crate::state::Explorer;
use crate::state::refusal::read_error;
use crate::views::filter::{Dates, UncheckedDates};
use crate::views::paths::ROWS;
use crate::views::transactions::TransactionSummary;
use crate::views::transactions::filters::Filters;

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
    State(explorer): State<Explorer>,
    Query(filters): Query<Filters>,
    Query(dates): Query<UncheckedDates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<TransactionPage>>, ApiError> {
    let cursor = query.parse_cursor()?;
    let mut snapshot = explorer.snapshot().await.map_err(read_error)?;
    let filter = filters.resolve(&dates.allow_reversed(), &explorer);
    let found = snapshot
        .list_txs(&filter, cursor, query.limit.unwrap_or(ROWS))
        .await
        .map_err(read_error)?;
    let items = TransactionSummary::list(&explorer, &mut snapshot, &found.views).await?;
    Ok(Json(Paged {
        body: TransactionPage { items },
        next_cursor: found.next_cursor.map(|cursor| cursor.to_string()),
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
    State(explorer): State<Explorer>,
    Path(name): Path<String>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<TransactionPage>>, ApiError> {
    let (from, limit) = (query.parse_cursor::<u32>()?.unwrap_or(0), row_limit(&query));
    let mut snapshot = explorer.snapshot().await.map_err(read_error)?;
    let record = find_block(&mut snapshot, &name).await?;
    let mut views = snapshot
        .block_txs(&record, from, limit)
        .await
        .map_err(read_error)?;
    if record.stale.is_some() {
        // Its transactions may be in another block or in the mempool by now.
        for view in &mut views {
            let current = snapshot
                .tx_status(view.transaction.txid())
                .await
                .map_err(read_error)?;
            view.status = current.unwrap_or(TxStatus::Stale);
        }
    }
    let items = TransactionSummary::list(&explorer, &mut snapshot, &views).await?;
    let next = from.saturating_add(limit);
    Ok(Json(Paged {
        body: TransactionPage { items },
        next_cursor: (next < record.tx_count).then(|| next.to_string()),
    }))
}
