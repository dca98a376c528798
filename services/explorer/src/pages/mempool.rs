//! `GET /mempool`.

pub(crate) mod projected;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::{TxStatus, TxView};
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::text;

use super::frame::failure::{PageQuery, PageResult, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{TxRow, legend, level};
use super::home::{ProjectedTile, size};
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::paths::ROWS;

/// Transactions listed.
const LATEST: usize = 16;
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
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show(&explorer, &visit, start.from).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Explorer, visit: &Visit, from: Option<usize>) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let snapshot = explorer.snapshot().await?;
    let pool = &snapshot.pool;
    let part = ListPart::of(pool, from);
    let projected = ProjectedTile::list(explorer, pool.projection(), t);
    let page = MempoolPage {
        page: Page::new(explorer, visit, t.mempool)
            .in_section("mempool")
            .api("/api/v1/fees/mempool-blocks".to_owned()),
        count: text::grouped(pool.len() as u64),
        size: size(pool),
        fees_sat: text::grouped(u64::try_from(pool.fees_sat()).unwrap_or(0)),
        next_fee: next_fee(explorer).await,
        legend: legend(projected.iter().map(|tile| tile.level), t),
        projected,
        histogram: histogram(pool, t),
        rows: TxRow::list(&part.views, explorer, t, |view| since(view, now, t)),
        range: part.range,
        earlier: part.earlier,
        later: part.later,
    };
    Ok(respond(StatusCode::OK, &page))
}

/// The fee rate for the next block; a dash while it is unknown.
pub(super) async fn next_fee(explorer: &Explorer) -> String {
    match explorer.fee_estimates().await {
        Ok(fees) => text::rate(crate::state::fees::rate_within(&fees, 1)),
        Err(_) => "–".to_owned(),
    }
}

/// How long ago a transaction was seen first.
pub(super) fn since(view: &TxView, now: i64, t: &Texts) -> Html {
    match view.status {
        TxStatus::Mempool { seen_at } => html::age(seen_at, now, t),
        _ => Html::default(),
    }
}

/// The transactions that a page lists: the newest, or some of all in the order in which miners take them.
struct ListPart {
    views: Vec<TxView>,
    range: Option<String>,
    earlier: Option<String>,
    later: Option<String>,
}

impl ListPart {
    fn of(pool: &PoolView, from: Option<usize>) -> Self {
        let Some(from) = from else {
            let newest = pool.recent().take(LATEST);
            return Self {
                views: newest.map(|it| Snapshot::pool_view(it)).collect(),
                range: None,
                earlier: None,
                later: None,
            };
        };
        let order = &pool.projection().order;
        let from = from.min(order.len().saturating_sub(1)) / ROWS * ROWS;
        let end = (from + ROWS).min(order.len());
        let views = order[from..end].iter().filter_map(|txid| pool.get(txid));
        let href = |from: usize| format!("/mempool?from={from}#latest");
        Self {
            views: views.map(|it| Snapshot::pool_view(it)).collect(),
            range: Some(format!("{}–{end} / {}", end.min(from + 1), order.len())),
            earlier: (from > 0).then(|| href(from - ROWS)),
            later: (end < order.len()).then(|| href(end)),
        }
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

fn histogram(pool: &PoolView, t: &Texts) -> Html {
    let mut sums = [0u64; STEPS.len()];
    for (rate, vsize) in pool.histogram().rates() {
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
