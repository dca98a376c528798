//! `GET /mempool`.

pub(crate) mod projected;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::TxStatus;
use synod_explorer_index::text;

use super::frame::failure::{PageQuery, PageResult, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{TxRow, legend, level};
use super::home::{ProjectedTile, size};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::mempool::{MempoolSummary, MempoolView};
use crate::views::paging::Part;
use crate::views::transactions::ListedTx;

/// Fee rates in sat/vB at which the histogram's bars begin.
const STEPS: [f64; 12] = [
    0.0, 1.0, 2.0, 3.0, 5.0, 8.0, 12.0, 20.0, 30.0, 50.0, 80.0, 150.0,
];

/// Which part of all transactions is asked for.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    /// The first row, in the order in which miners take them; without it the newest are shown.
    from: Option<usize>,
}

/// The mempool.
#[derive(Template)]
#[template(path = "mempool.html")]
struct MempoolPage {
    page: Page,
    count: String,
    size: String,
    fees_sat: String,
    next_fee: String,
    projected: Vec<ProjectedTile>,
    legend: Html,
    histogram: Html,
    rows: Vec<TxRow>,
    /// Which of all transactions these are; `None` for the newest.
    range: Option<String>,
    earlier: Option<String>,
    later: Option<String>,
}

/// Shows the mempool.
pub(crate) async fn mempool(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show(&explorer, &visit, start.from).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, from: Option<usize>) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let found = MempoolView::load(explorer, from).await?;
    let (pool, href) = (&found.summary, |from| {
        format!("/mempool?from={from}#latest")
    });
    let projected = ProjectedTile::list(explorer, pool, t);
    let page = MempoolPage {
        page: Page::new(explorer, visit, t.mempool)
            .in_section("mempool")
            .api("/api/v1/fees/mempool-blocks".to_owned()),
        count: text::grouped(pool.tx_count as u64),
        size: size(pool),
        fees_sat: text::grouped(u64::try_from(pool.fees_sat).unwrap_or(0)),
        next_fee: next_fee(pool),
        legend: legend(projected.iter().map(|tile| tile.level), t),
        projected,
        histogram: histogram(&found.histogram, t),
        rows: TxRow::list(&found.transactions, explorer, t, |tx| since(tx, now, t)),
        range: found.part.map(range),
        earlier: found.part.and_then(Part::earlier).map(href),
        later: found.part.and_then(Part::later).map(href),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// The fee rate for the next block; a dash while it is unknown.
pub(super) fn next_fee(pool: &MempoolSummary) -> String {
    pool.next_rate.map_or_else(|| "–".to_owned(), text::rate)
}

fn range(part: Part) -> String {
    format!(
        "{}–{} / {}",
        part.end.min(part.first + 1),
        part.end,
        part.count
    )
}

/// How long ago a transaction was seen first.
pub(super) fn since(tx: &ListedTx, now: i64, t: &Texts) -> Html {
    match tx.view.status {
        TxStatus::Mempool { seen_at } => html::age(seen_at, now, t),
        _ => Html::default(),
    }
}

/// A step of the histogram.
struct Step {
    least: f64,
    level: &'static str,
    width: u64,
    size: String,
}

/// The virtual bytes that wait at each step of the fee rate, as rows with their numbers.
#[derive(Template)]
#[template(path = "_histogram.html")]
struct Histogram {
    caption: &'static str,
    steps: Vec<Step>,
}

fn histogram(rates: &[(f64, u64)], t: &Texts) -> Html {
    let mut sums = [0u64; STEPS.len()];
    for &(rate, vsize) in rates {
        let step = STEPS.iter().rposition(|least| rate >= *least).unwrap_or(0);
        sums[step] += vsize;
    }
    let most = sums.iter().copied().max().unwrap_or(0);
    if most == 0 {
        return Html::default();
    }
    let steps = STEPS.iter().zip(sums).rev().filter(|(_, sum)| *sum > 0);
    let steps = steps.map(|(least, sum)| Step {
        least: *least,
        level: level(*least),
        width: (sum * 200 / most).max(2),
        size: text::bytes(sum).replace('B', "vB"),
    });
    Html::of(&Histogram {
        caption: t.histogram_text,
        steps: steps.collect(),
    })
}
