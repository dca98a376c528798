//! `GET /charts`: blocks and the mempool over time.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_explorer_index::explore::BlockRange;
use synod_explorer_index::store::MempoolPoint;
use synod_explorer_index::text::{self, whole};

use super::chart;
use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::duration;
use crate::pages::frame::period;
use crate::pages::frame::table::{download, optional, plain};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::blocks::series::{median_rate, ranges_with_rewards, read_series};
use crate::views::period::{Period, Span};

/// A row of the table.
struct Row {
    first: Html,
    /// `None` for a range of one block.
    last: Option<Html>,
    payments: String,
    when: Html,
    interval: String,
    tx_count: String,
    size: String,
    fees: String,
    rate: String,
}

#[derive(Template)]
#[template(path = "charts.html")]
struct ChartsPage {
    page: Page,
    periods: Html,
    span: &'static str,
    charts: Vec<Html>,
    mempool: Vec<Html>,
    rows: Vec<Row>,
}

/// Shows blocks and the mempool over time.
pub(crate) async fn charts(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(span): PageQuery<Span>,
) -> Response {
    let outcome = show(&explorer, &visit, span.period_or_all()).await;
    page_or_error(&explorer, &visit, outcome)
}

/// `GET /charts.csv`.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(span): PageQuery<Span>,
) -> Response {
    let outcome = write_table(&explorer, span.period_or_all()).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, period: Period) -> PageResult {
    let (t, now, span) = (visit.language.texts(), explorer.clock.now(), period.name);
    let (block_ranges, samples) = read_series(explorer, period).await?;
    let page = Page::new(explorer, visit, t.charts)
        .in_section("charts")
        .api(format!("/v1/charts?span={span}"));
    let page = ChartsPage {
        page,
        periods: period::links("/charts", period, t),
        span,
        charts: of_blocks(&block_ranges, t),
        mempool: of_mempool(&samples, t),
        rows: block_ranges
            .iter()
            .rev()
            .map(|it| Row::of(it, now, t))
            .collect(),
    };
    Ok(respond(StatusCode::OK, &page))
}

fn bytes(value: f64) -> String {
    text::bytes(whole(value.round()))
}

/// Formats an average with at most one decimal.
fn average(value: f64) -> String {
    format!("{value:.1}").trim_end_matches(".0").to_owned()
}

fn count(value: f64) -> String {
    format!("{} tx", average(value))
}

fn of_blocks(block_ranges: &[BlockRange], t: &Texts) -> Vec<Html> {
    let line = |title, value: fn(&BlockRange) -> Option<f64>, text: fn(f64) -> String| {
        // Block 0 is years older than the others.
        let points = block_ranges.iter().filter(|range| range.bounds.1 > 0);
        let points = points.filter_map(|it| Some((i64::from(it.time), value(it)?)));
        let points: Vec<(i64, f64)> = points.collect();
        chart::line(title, &points, t, text)
    };
    // The oldest range may be shorter, so that its total would look like a drop in the load.
    let width = |range: &BlockRange| range.bounds.1 - range.bounds.0;
    let payments: Vec<(i64, f64)> = block_ranges
        .iter()
        .filter(|range| range.bounds.1 > 0 && Some(width(range)) == block_ranges.last().map(width))
        .map(|range| (i64::from(range.time), range.payment_count as f64))
        .collect();
    vec![
        chart::line(t.lists.payments, &payments, t, count),
        line(t.interval_title, |it| it.interval_s, duration),
        line(t.size, |it| Some(it.size), bytes),
        line(t.transactions, |it| Some(it.tx_count), count),
        line(
            t.fees,
            |it| Some(it.fees_sat),
            |value| html::sats(value.round() as i64),
        ),
        line(t.median_rate, median_rate, |value| {
            format!("{} sat/vB", text::rate(value))
        }),
    ]
}

fn of_mempool(samples: &[MempoolPoint], t: &Texts) -> Vec<Html> {
    let line = |title, value: fn(&MempoolPoint) -> f64, text: fn(f64) -> String| {
        let points = samples.iter().map(|it| (it.time, value(it)));
        chart::line(title, &points.collect::<Vec<_>>(), t, text)
    };
    vec![
        line(t.waiting, |it| it.tx_count as f64, count),
        line(
            t.vsize,
            |it| it.vsize as f64,
            |value| bytes(value).replace('B', "vB"),
        ),
        line(
            t.total_fees,
            |it| it.fees_sat as f64,
            |value| html::sats(value.round() as i64),
        ),
    ]
}

impl Row {
    fn of(it: &BlockRange, now: i64, t: &Texts) -> Self {
        let (first, last) = it.bounds;
        let interval = it.interval_s.map(duration);
        Self {
            first: html::height_link(first),
            last: (last > first).then(|| html::height_link(last)),
            payments: text::grouped(it.payment_count),
            when: html::age(i64::from(it.time), now, t),
            interval: interval.unwrap_or_else(|| "–".to_owned()),
            tx_count: average(it.tx_count),
            size: bytes(it.size),
            fees: text::grouped(whole(it.fees_sat.round())),
            rate: median_rate(it).map_or_else(|| "–".to_owned(), text::rate),
        }
    }
}

async fn write_table(explorer: &Views, period: Period) -> PageResult {
    let rows = ranges_with_rewards(explorer, period).await?;
    let rounded = |value: f64| format!("{value:.1}");
    Ok(download(
        "charts",
        &rows,
        &[
            ("time", &|(_, row)| text::iso_time(row.time.into())),
            ("height", &|(_, row)| plain(row.height)),
            ("interval_s", &|(_, row)| {
                optional(row.interval_s.map(rounded))
            }),
            ("transactions", &|(_, row)| rounded(row.tx_count)),
            ("size", &|(_, row)| rounded(row.size)),
            ("weight", &|(_, row)| rounded(row.weight)),
            ("fees_sat", &|(_, row)| rounded(row.fees_sat)),
            ("reward_sat", &|(reward_sat, _)| rounded(*reward_sat)),
            ("median_rate_sat_vb", &|(_, row)| {
                optional(median_rate(row).map(rounded))
            }),
            ("first_height", &|(_, row)| plain(row.bounds.0)),
            ("last_height", &|(_, row)| plain(row.bounds.1)),
            ("payments", &|(_, row)| plain(row.payment_count)),
        ],
    ))
}
