//! `GET /mempool/block/{index}`: a projected block; and `GET /mempool.csv`.

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::text;

use super::{range, since};
use crate::pages::block::block_map::{self, MappedTransaction};
use crate::pages::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use crate::pages::frame::html::Html;
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::TxRow;
use crate::pages::frame::table::stream;
use crate::pages::home::ProjectedTile;
use crate::pages::transaction::columns;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::mempool::{self, ProjectedView};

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
    State(explorer): State<Views>,
    visit: Visit,
    Path(index): Path<String>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show(
        &explorer,
        &visit,
        index.parse().unwrap_or(usize::MAX),
        start.from,
    )
    .await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, index: usize, from: usize) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let found = match ProjectedView::load(explorer, index, from).await? {
        Ok(found) => found,
        Err(count) => {
            let reason = if count == 0 {
                t.mempool_empty
            } else {
                t.not_projected
            };
            return Ok(not_found_page(explorer, visit, t.projected_block, reason));
        }
    };
    let part = found.part;
    let href = |from: usize| format!("/mempool/block/{index}?from={from}#transactions");
    let title = format!("{} +{}", t.projected_block, index + 1);
    let page = ProjectedPage {
        page: Page::new(explorer, visit, title)
            .in_section("mempool")
            .api("/api/v1/fees/mempool-blocks".to_owned()),
        fees: text::grouped(u64::try_from(found.block.fees_sat).unwrap_or(0)),
        block: ProjectedTile::new(explorer, index, &found.block, t),
        map: map(&found, t),
        rows: TxRow::list(&found.transactions, explorer, t, |tx| since(tx, now, t)),
        range: range(part),
        earlier: part.earlier().map(href),
        later: part.later().map(href),
    };
    Ok(respond(StatusCode::OK, &page))
}

fn map(found: &ProjectedView, t: &Texts) -> Html {
    let places = found
        .members
        .iter()
        .map(|&(txid, vsize, rate)| MappedTransaction {
            vsize: vsize as f64,
            rate,
            href: format!("/search?q={}", &txid.to_string()[..DIGITS]),
        });
    block_map::draw(places.collect(), t)
}

/// Offers the mempool as a table, in the order in which miners take them.
pub(crate) async fn table(State(explorer): State<Views>, visit: Visit) -> Response {
    let rows = mempool::all(&explorer).await;
    page_or_error(
        &explorer,
        &visit,
        rows.map(|rows| stream("mempool", &columns::with_place("projected_block"), rows)),
    )
}
