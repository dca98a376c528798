//! `GET /block/{block}/{part}`: a transaction by its place, or all of them as a table; and `GET /blocks.csv`.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect, Response};
use synod_explorer_index::explore::TxView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;

use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{BATCH, Columns, coins, download, optional, plain, stream};
use crate::state::Explorer;
use crate::views::blocks::block_filter::{BlockFilter, read_blocks};
use crate::views::blocks::find;

/// Leads to a transaction, or offers the table of all.
pub(crate) async fn part(
    State(explorer): State<Explorer>,
    visit: Visit,
    Path((block, part)): Path<(String, String)>,
) -> Response {
    let outcome = render(&explorer, &visit, &block, &part).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn render(explorer: &Explorer, visit: &Visit, block: &str, part: &str) -> PageResult {
    let t = visit.language.texts();
    let mut snapshot = explorer.snapshot().await?;
    let Some(record) = find(&mut snapshot, block).await? else {
        return Ok(not_found_page(explorer, visit, t.not_found, t.search_none));
    };
    if part == "transactions.csv" {
        return transactions(&mut snapshot, &record).await;
    }
    let found = match part.parse() {
        Ok(position) => snapshot.block_txs(&record, position, 1).await?,
        Err(_) => Vec::new(),
    };
    Ok(match found.first() {
        Some(view) => {
            let path = format!("/tx/{}", view.transaction.txid());
            Redirect::to(&path).into_response()
        }
        None => not_found_page(explorer, visit, t.not_found, t.not_found_text),
    })
}

/// The columns of transactions that are numbered by `$first`.
macro_rules! transaction_columns {
    ($first:literal) => {
        &[
            ($first, &|(number, _)| plain(number)),
            ("txid", &|(_, view)| plain(view.transaction.txid())),
            ("inputs", &|(_, view)| {
                plain(view.transaction.inputs().len())
            }),
            ("outputs", &|(_, view)| {
                plain(view.transaction.outputs().len())
            }),
            ("outputs_btc", &|(_, view)| coins(view.output_sat())),
            ("fee_sat", &|(_, view)| {
                optional(view.has_known_fee().then_some(view.fee_sat))
            }),
            ("vsize", &|(_, view)| {
                plain(view.transaction.weight().vsize())
            }),
            ("rate_sat_vb", &|(_, view)| {
                let rate = view.has_known_fee().then(|| view.fee_rate());
                optional(rate.map(|rate| format!("{rate:.3}")))
            }),
        ]
    };
}

const TRANSACTION_COLUMNS: Columns<'_, (usize, TxView)> = transaction_columns!("position");
pub(crate) const MEMPOOL_COLUMNS: Columns<'_, (usize, TxView)> =
    transaction_columns!("projected_block");

const BLOCK_COLUMNS: Columns<'_, BlockRecord> = &[
    ("height", &|row| plain(row.height)),
    ("hash", &|row| plain(row.hash)),
    ("time", &|row| text::iso_time(row.header.time.into())),
    ("transactions", &|row| plain(row.tx_count)),
    ("size", &|row| plain(row.size)),
    ("weight", &|row| plain(row.weight)),
    ("fees_sat", &|row| plain(row.fees_sat)),
    ("outputs_btc", &|row| coins(row.output_sat)),
    ("median_rate_sat_vb", &|row| {
        format!("{:.3}", row.rates.unwrap_or_default().median())
    }),
    ("difficulty", &|row| plain(row.header.bits.difficulty())),
];

async fn transactions(snapshot: &mut Snapshot, record: &BlockRecord) -> PageResult {
    let views = snapshot.block_txs(record, 0, u32::MAX).await?;
    let rows: Vec<_> = views.into_iter().enumerate().collect();
    Ok(download(
        &format!("block-{}", record.height),
        &rows,
        TRANSACTION_COLUMNS,
    ))
}

/// `GET /blocks.csv`: the blocks of a period, from a height down.
pub(crate) async fn blocks(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(filter): PageQuery<BlockFilter>,
) -> Response {
    let outcome = list(&explorer, &filter).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn list(explorer: &Explorer, filter: &BlockFilter) -> PageResult {
    let read = |mut snapshot: Snapshot, heights| async move {
        read_blocks(&mut snapshot, heights, BATCH).await
    };
    let mut snapshot = explorer.snapshot().await?;
    let heights = filter.heights(&mut snapshot).await?;
    stream(explorer, "blocks", BLOCK_COLUMNS, (snapshot, heights), read).await
}
