//! `GET /reorg/{id}/payments.csv`: the current status of each transaction that a reorganization disconnected.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::explore::DroppedTxStatus;
use synod_primitives::Txid;

use crate::pages::frame::failure::{PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{Columns, optional, plain, stream};
use crate::views::Views;
use crate::views::reorgs::{DroppedTx, all_dropped};

struct Row {
    txid: Txid,
    fate: &'static str,
    height: Option<u32>,
    replaced_by: Option<Txid>,
}

const COLUMNS: Columns<'_, Row> = &[
    ("txid", &|row| plain(row.txid)),
    ("fate", &|row| plain(row.fate)),
    ("height", &|row| optional(row.height)),
    ("replaced_by", &|row| optional(row.replaced_by)),
];

/// Offers them as a table.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    Path(id): Path<String>,
) -> Response {
    let outcome = write_table(&explorer, &visit, id.parse().unwrap_or(-1)).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn write_table(explorer: &Views, visit: &Visit, id: i64) -> PageResult {
    let t = visit.language.texts();
    Ok(match all_dropped(explorer, id).await? {
        Some(rows) => stream(&format!("reorg-{id}"), COLUMNS, rows.map(Row::of)),
        None => not_found_page(explorer, visit, t.reorgs, t.not_found_text),
    })
}

impl Row {
    fn of((dropped, status): DroppedTx) -> Self {
        let (fate, height, replaced_by) = match status {
            DroppedTxStatus::Confirmed { height } => ("confirmed", Some(height), None),
            DroppedTxStatus::Mempool => ("mempool", None, None),
            DroppedTxStatus::Replaced { by } => ("replaced", None, Some(by)),
            DroppedTxStatus::Gone => ("gone", None, None),
        };
        Self {
            txid: dropped.txid,
            fate,
            height,
            replaced_by,
        }
    }
}
