//! `GET /miners`: the miners of a period.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_explorer_index::store::MinerShare;
use synod_explorer_index::text;

use crate::pages::frame::failure::{PageQuery, PageResult, page_or_error};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::parts::omitted;
use crate::pages::frame::period;
use crate::pages::frame::table::{coins, download, name_of, optional, plain};
use crate::pages::transaction::inputs_outputs::script_owner;
use crate::views::Views;
use crate::views::blocks::miner_shares::shares;
use crate::views::filter::Dates;
use crate::views::paths::ROWS;
use crate::views::period::{Period, Span};
use crate::views::scripts::address_of;

struct Row {
    who: Html,
    blocks: u32,
    share: String,
    width: u64,
    empty: u32,
    fees: Html,
    last: Html,
}

#[derive(Template)]
#[template(path = "miners.html")]
struct MinersPage {
    page: Page,
    periods: Html,
    form: Html,
    csv: String,
    has_dates: bool,
    counted: String,
    rows: Vec<Row>,
    omitted: Html,
}

/// Shows the miners with the most blocks in a period.
pub(crate) async fn miners(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(span): PageQuery<Span>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = show(&explorer, &visit, span.period_or_all(), &dates).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, period: Period, dates: &Dates) -> PageResult {
    let t = visit.language.texts();
    let (counted, miners) = shares(explorer, period, dates).await?;
    let row = |it: &MinerShare| Row {
        who: script_owner(&it.script, &explorer.names, t),
        blocks: it.blocks,
        share: format!("{:.1} %", percent(it, counted)),
        width: u64::from(it.blocks) * 100 / u64::from(counted.max(1)),
        empty: it.empty,
        fees: html::amount(it.fees_sat),
        last: html::height_link(it.last_height),
    };
    let link = |path: &str| dates.link(path, &[("span", Some(period.name))], None);
    let page = MinersPage {
        page: Page::new(explorer, visit, t.miners)
            .in_section("blocks")
            .api(link("/v1/miners")),
        periods: period::links("/miners", period, t),
        form: dates.form("/miners", t),
        csv: link("/miners.csv"),
        has_dates: dates.is_given(),
        counted: text::grouped(u64::from(counted)),
        omitted: omitted(miners.len().saturating_sub(ROWS), t),
        rows: miners.iter().take(ROWS).map(row).collect(),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// `GET /miners.csv`.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(span): PageQuery<Span>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = shares(&explorer, span.period_or_all(), &dates)
        .await
        .map(|(counted, miners)| {
            let address = |row: &MinerShare| optional(address_of(row.script.as_bytes()));
            download(
                "miners",
                &miners,
                &[
                    ("address", &address),
                    ("name", &|row| name_of(&explorer, address(row))),
                    ("blocks", &|row| plain(row.blocks)),
                    ("empty", &|row| plain(row.empty)),
                    ("fees_btc", &|row| coins(row.fees_sat)),
                    ("last_height", &|row| plain(row.last_height)),
                    ("share_percent", &|row| {
                        format!("{:.1}", percent(row, counted))
                    }),
                ],
            )
        });
    page_or_error(&explorer, &visit, outcome)
}

fn percent(miner: &MinerShare, counted: u32) -> f64 {
    f64::from(miner.blocks) * 100.0 / f64::from(counted.max(1))
}
