//! `GET /block/{block}/{part}`: a transaction by its place, or all of them as a table; and `GET /blocks.csv`.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect, Response};
use synod_explorer_index::text;

use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{Columns, coins, download, name, optional, plain, stream};
use crate::pages::transaction::columns;
use crate::views::Views;
use crate::views::blocks::block::FoundBlock;
use crate::views::blocks::block_filter::BlockFilter;
use crate::views::blocks::list::{self, FiledBlock};

/// Leads to a transaction, or offers the table of all.
pub(crate) async fn part(
    State(explorer): State<Views>,
    visit: Visit,
    Path((block, part)): Path<(String, String)>,
) -> Response {
    let outcome = render(&explorer, &visit, &block, &part).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn render(explorer: &Views, visit: &Visit, block: &str, part: &str) -> PageResult {
    let t = visit.language.texts();
    let Ok(block) = FoundBlock::find(explorer, block).await? else {
        return Ok(not_found_page(explorer, visit, t.not_found, t.search_none));
    };
    if part == "transactions.csv" {
        let name = format!("block-{}", block.record.height);
        return Ok(download(
            &name,
            &block.all_transactions(explorer).await?,
            &columns::with_place("position"),
        ));
    }
    let found = match part.parse() {
        Ok(position) => block.txid_at(position).await?,
        Err(_) => None,
    };
    Ok(match found {
        Some(txid) => Redirect::to(&format!("/tx/{txid}")).into_response(),
        None => not_found_page(explorer, visit, t.not_found, t.not_found_text),
    })
}

const BLOCK_COLUMNS: Columns<'_, FiledBlock> = &[
    ("height", &|row| plain(row.record.height)),
    ("hash", &|row| plain(row.record.hash)),
    ("time", &|row| text::iso_time(row.record.header.time.into())),
    ("transactions", &|row| plain(row.record.tx_count)),
    ("size", &|row| plain(row.record.size)),
    ("weight", &|row| plain(row.record.weight)),
    ("fees_sat", &|row| plain(row.record.fees_sat)),
    ("outputs_btc", &|row| coins(row.record.output_sat)),
    ("median_rate_sat_vb", &|row| {
        let rates = row.record.rates.filter(|_| row.record.tx_count > 1);
        optional(rates.map(|it| format!("{:.3}", it.median())))
    }),
    ("difficulty", &|row| {
        plain(row.record.header.bits.difficulty())
    }),
    ("proposer", &|row| {
        optional(row.proposer.as_ref().map(|it| &it.id))
    }),
    ("proposer_name", &|row| {
        name(row.proposer.as_ref().and_then(|it| it.name.as_ref()))
    }),
    ("is_final", &|row| plain(row.is_final)),
];

/// `GET /blocks.csv`: the blocks of a period, from a height down.
pub(crate) async fn blocks(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(filter): PageQuery<BlockFilter>,
) -> Response {
    let outcome = list::all(&explorer, &filter)
        .await
        .map(|rows| stream("blocks", BLOCK_COLUMNS, rows));
    page_or_error(&explorer, &visit, outcome)
}
