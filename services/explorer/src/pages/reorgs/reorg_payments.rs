//! `GET /reorg/{id}/payments.csv`: the current status of each transaction that a reorganization disconnected.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::explore::DroppedTxStatus;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use crate::pages::frame::failure::{PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{BATCH, Columns, last_of_full, optional, plain, stream};
use crate::state::Explorer;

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
    State(explorer): State<Explorer>,
    visit: Visit,
    Path(id): Path<String>,
) -> Response {
    let outcome = write_table(&explorer, &visit, id.parse().ok()).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn write_table(explorer: &Explorer, visit: &Visit, id: Option<i64>) -> PageResult {
    let mut snapshot = explorer.snapshot().await?;
    let before = id.and_then(|id| id.checked_add(1));
    let found = snapshot.reader.reorgs(before, 1).await?.pop();
    let Some(record) = found.filter(|record| Some(record.id) == id) else {
        let t = visit.language.texts();
        return Ok(not_found_page(explorer, visit, t.reorgs, t.not_found_text));
    };
    let id = record.id;
    let read = move |mut snapshot: Snapshot, from| async move {
        let mut rows = Vec::new();
        for dropped in snapshot.reader.dropped_by(id, from, BATCH).await? {
            let (fate, height, replaced_by) = match snapshot.dropped_tx_status(dropped).await? {
                DroppedTxStatus::Confirmed { height } => ("confirmed", Some(height), None),
                DroppedTxStatus::Mempool => ("mempool", None, None),
                DroppedTxStatus::Replaced { by } => ("replaced", None, Some(by)),
                DroppedTxStatus::Gone => ("gone", None, None),
            };
            rows.push(Row {
                txid: dropped.txid,
                fate,
                height,
                replaced_by,
            });
        }
        let next = last_of_full(&rows).map(|_| from + BATCH);
        Ok((rows, next))
    };
    stream(
        explorer,
        &format!("reorg-{id}"),
        COLUMNS,
        (snapshot, 0),
        read,
    )
    .await
}
