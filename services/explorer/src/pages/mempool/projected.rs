//! `GET /mempool/block/{index}`: a projected block; and `GET /mempool.csv`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::text;

use super::since;
use crate::pages::block::block_map::{self, MappedTransaction};
use crate::pages::block::block_parts::MEMPOOL_COLUMNS;
use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::html::Html;
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::TxRow;
use crate::pages::frame::table::{BATCH, stream};
use crate::pages::home::ProjectedTile;
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::paths::ROWS;

/// Digits of an id by which a field of the map leads to its transaction: enough to be unique.
const DIGITS: usize = 12;

/// Which part of the transactions is asked for.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    #[serde(default)]
    from: usize,
}

#[derive(Template)]
#[template(path = "projected.html")]
struct ProjectedPage {
    page: Page,
    block: ProjectedTile,
    fees: String,
    map: Html,
    rows: Vec<TxRow>,
    range: String,
    earlier: Option<String>,
    later: Option<String>,
}

/// Shows a projected block, the next one by 0.
pub(crate) async fn block(
    State(explorer): State<Explorer>,
    visit: Visit,
    Path(index): Path<String>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show(&explorer, &visit, index.parse().ok(), start.from).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Explorer, visit: &Visit, index: Option<usize>, from: usize) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let pool = snapshot.pool.clone();
    let projection = pool.projection();
    // The map goes through every transaction of the block.
    let mapped = index.and_then(|index| projection.blocks.get(index));
    let work = mapped.map_or(0, |block| block.tx_count);
    snapshot.reader.charge(work).await?;
    let tiles = ProjectedTile::list(explorer, projection, t);
    let tile = index.and_then(|index| tiles.into_iter().nth(index));
    let Some(tile) = tile else {
        let title = t.projected_block;
        let reason = match projection.blocks.is_empty() {
            true => t.mempool_empty,
            false => t.not_projected,
        };
        return Ok(not_found_page(explorer, visit, title, reason));
    };
    let index = tile.index;
    let count = projection.blocks[index].tx_count;
    let from = from.min(count.saturating_sub(1)) / ROWS * ROWS;
    let end = (from + ROWS).min(count);
    let members = projection.of_block(index).skip(from).take(ROWS);
    let views = members.filter_map(|(txid, _)| pool.get(txid));
    let views: Vec<_> = views.map(|it| Snapshot::pool_view(it)).collect();
    let href = |from: usize| format!("/mempool/block/{index}?from={from}#transactions");
    let title = format!("{} +{}", t.projected_block, index + 1);
    let page = ProjectedPage {
        page: Page::new(explorer, visit, title)
            .in_section("mempool")
            .api("/api/v1/fees/mempool-blocks".to_owned()),
        fees: text::grouped(u64::try_from(projection.blocks[index].fees_sat).unwrap_or(0)),
        block: tile,
        map: map(&pool, index, t),
        rows: TxRow::list(&views, explorer, t, |view| since(view, now, t)),
        range: format!("{}–{end} / {count}", from + 1),
        earlier: (from > 0).then(|| href(from - ROWS)),
        later: (end < count).then(|| href(end)),
    };
    Ok(respond(StatusCode::OK, &page))
}

fn map(pool: &PoolView, index: usize, t: &Texts) -> Html {
    let members = pool.projection().of_block(index);
    let places = members.filter_map(|(txid, rate)| {
        let digits = &txid.to_string()[..DIGITS];
        Some(MappedTransaction {
            vsize: pool.get(txid)?.vsize() as f64,
            rate,
            href: format!("/search?q={digits}"),
        })
    });
    block_map::draw(places.collect(), t)
}

/// Offers the mempool as a table, in the order in which miners take them.
pub(crate) async fn table(State(explorer): State<Explorer>, visit: Visit) -> Response {
    page_or_error(&explorer, &visit, write_table(&explorer).await)
}

async fn write_table(explorer: &Explorer) -> PageResult {
    let snapshot = explorer.snapshot().await?;
    let pool = snapshot.pool.clone();
    let read = move |_, from: usize| {
        let (projection, end) = (pool.projection(), from + BATCH as usize);
        let rows = projection
            .order
            .iter()
            .take(end)
            .skip(from)
            .filter_map(|txid| {
                let block = projection.block_of(txid).map_or(0, |index| index + 1);
                Some((block, Snapshot::pool_view(pool.get(txid)?)))
            });
        std::future::ready(Ok((
            rows.collect(),
            (end < projection.order.len()).then_some(end),
        )))
    };
    stream(explorer, "mempool", MEMPOOL_COLUMNS, (snapshot, 0), read).await
}
