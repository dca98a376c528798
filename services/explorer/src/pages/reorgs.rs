//! `GET /reorgs`, `/reorg/{id}` and `/reorgs.csv`: the log of reorganizations.

pub(crate) mod fork_tree;
pub(crate) mod node_tips;
pub(crate) mod reorg_payments;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::DroppedTxStatus;
use synod_explorer_index::store::ReorgRecord;
use synod_explorer_index::text;

use self::node_tips::TipRow;
use super::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::table::{Columns, plain, stream};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::network::tips::tips;
use crate::views::paging::Part;
use crate::views::paths::ROWS;
use crate::views::reorgs::{self, DroppedTx, Reorg, ReorgLog, TREE};

/// Blocks of a branch that the diagram shows.
const SHOWN: u32 = 8;

/// Which page of the log.
#[derive(Deserialize)]
pub(crate) struct Cursor {
    before: Option<i64>,
}

/// A reorganization.
pub(super) struct ReorgRow {
    pub(super) id: i64,
    pub(super) when: Html,
    pub(super) fork_height: u32,
    pub(super) depth: u32,
    pub(super) old_tip: Html,
    pub(super) new_tip: Html,
    pub(super) old_height: String,
    pub(super) new_height: String,
    pub(super) dropped_count: u32,
    pub(super) is_node_change: bool,
    pub(super) diagram: Html,
    pub(super) dropped: Vec<DroppedRow>,
}

/// A transaction that left the active chain.
pub(super) struct DroppedRow {
    pub(super) link: Html,
    pub(super) fate: Html,
}

/// The log.
#[derive(Template)]
#[template(path = "reorgs.html")]
struct ReorgsPage {
    page: Page,
    tree: Html,
    tips: Vec<TipRow>,
    form: Html,
    csv: String,
    has_dates: bool,
    rows: Vec<ReorgRow>,
    older: Option<String>,
}

/// One reorganization.
#[derive(Template)]
#[template(path = "reorg.html")]
struct ReorgPage {
    page: Page,
    row: ReorgRow,
    earlier: Option<String>,
    later: Option<String>,
}

impl ReorgRow {
    fn with_dropped(reorg: &Reorg, now: i64, t: &Texts) -> Self {
        Self {
            dropped: reorg.dropped.iter().map(|it| dropped(it, t)).collect(),
            ..Self::of(&reorg.record, now, t)
        }
    }

    pub(super) fn of(record: &ReorgRecord, now: i64, t: &Texts) -> Self {
        Self {
            id: record.id,
            when: html::age(record.time, now, t),
            fork_height: record.fork_height,
            depth: record.depth,
            old_tip: html::link("block", &record.old_tip.to_string()),
            new_tip: html::link("block", &record.new_tip.to_string()),
            old_height: text::grouped(u64::from(record.old_height)),
            new_height: text::grouped(u64::from(record.new_height)),
            dropped_count: record.dropped,
            is_node_change: record.is_node_change,
            diagram: diagram(record, t),
            dropped: Vec::new(),
        }
    }
}

/// Shows the reorganizations.
pub(crate) async fn reorgs(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(cursor): PageQuery<Cursor>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = show(&explorer, &visit, &dates, cursor.before).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, dates: &Dates, before: Option<i64>) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let (nodes, log) = (
        tips(explorer).await?,
        ReorgLog::load(explorer, dates, before).await?,
    );
    let older = log
        .next_before
        .map(|id| dates.link("/reorgs", &[("before", Some(&plain(id)))], None));
    let rows = log
        .reorgs
        .iter()
        .map(|reorg| ReorgRow::with_dropped(reorg, now, t))
        .collect();
    let newest = Vec::from_iter(log.reorgs.iter().take(TREE).map(|it| it.record.clone()));
    let page = Page::new(explorer, visit, t.reorgs)
        .in_section("reorgs")
        .api(dates.link("/v1/reorgs", &[], None));
    let page = ReorgsPage {
        page,
        tree: fork_tree::draw(&newest, &log.stale, log.tip_height, t),
        tips: nodes.iter().map(|node| TipRow::of(node, t)).collect(),
        form: dates.form("/reorgs", t),
        csv: dates.link("/reorgs.csv", &[], None),
        has_dates: dates.is_given(),
        rows,
        older,
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Which of the transactions that left are asked for.
#[derive(Deserialize)]
pub(crate) struct ListStart {
    #[serde(default)]
    from: u32,
}

/// Shows one reorganization with what became of each payment.
pub(crate) async fn reorg(
    State(explorer): State<Views>,
    visit: Visit,
    Path(id): Path<String>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show_one(&explorer, &visit, id.parse().unwrap_or(-1), start.from).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show_one(explorer: &Views, visit: &Visit, id: i64, from: u32) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let from = from / ROWS as u32 * ROWS as u32;
    let Some(reorg) = reorgs::one(explorer, id, from).await? else {
        return Ok(not_found_page(explorer, visit, t.reorgs, t.not_found_text));
    };
    let (record, row) = (&reorg.record, ReorgRow::with_dropped(&reorg, now, t));
    let (part, href) = (Part::with(from as usize, record.dropped as usize), |from| {
        format!("/reorg/{id}?from={from}")
    });
    let title = format!("{} {}", t.reorg, record.id);
    let page = Page::new(explorer, visit, title).in_section("reorgs");
    let page = ReorgPage {
        page: page.api(format!("/v1/reorgs?limit=1&before={}", record.id + 1)),
        row,
        earlier: part.earlier().map(href),
        later: part.later().map(href),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Offers the reorganizations of a period as a table.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = reorgs::all(&explorer, &dates)
        .await
        .map(|rows| stream("reorgs", COLUMNS, rows));
    page_or_error(&explorer, &visit, outcome)
}

const COLUMNS: Columns<'_, ReorgRecord> = &[
    ("id", &|row| plain(row.id)),
    ("time", &|row| text::iso_time(row.time)),
    ("fork_height", &|row| plain(row.fork_height)),
    ("depth", &|row| plain(row.depth)),
    ("old_tip", &|row| plain(row.old_tip)),
    ("old_height", &|row| plain(row.old_height)),
    ("new_tip", &|row| plain(row.new_tip)),
    ("new_height", &|row| plain(row.new_height)),
    ("payments", &|row| plain(row.dropped)),
    ("node_changed", &|row| plain(row.is_node_change)),
];

/// Says what became of a transaction that a reorganization took off.
fn dropped((it, status): &DroppedTx, t: &Texts) -> DroppedRow {
    let fate = match *status {
        DroppedTxStatus::Confirmed { height } => {
            html::labeled(t.dropped_confirmed, html::height_link(height))
        }
        DroppedTxStatus::Mempool => html::badge("pending", t.dropped_mempool),
        DroppedTxStatus::Replaced { by } => html::labeled(
            &format!("{}:", t.dropped_replaced),
            html::link("tx", &by.to_string()),
        ),
        DroppedTxStatus::Gone => html::badge("quiet", t.dropped_gone),
    };
    DroppedRow {
        link: html::link("tx", &it.txid.to_string()),
        fate,
    }
}

/// A block of a branch.
struct ForkBlock {
    class: &'static str,
    x: u32,
    y: u32,
}

/// The two branches: the one that lost above, the one that won below.
#[derive(Template)]
#[template(path = "_fork.html")]
struct Fork {
    width: u32,
    label: &'static str,
    won_end: u32,
    lost_end: Option<u32>,
    blocks: Vec<ForkBlock>,
    /// Where a branch goes on beyond the diagram.
    ellipses: Vec<(u32, u32)>,
}

fn diagram(record: &ReorgRecord, t: &Texts) -> Html {
    let gained = record.new_height.saturating_sub(record.fork_height);
    let (lost, won) = (record.depth.min(SHOWN), gained.min(SHOWN));
    let branches = [(lost, 9, "lost"), (won, 35, "won")];
    let blocks = branches.into_iter().flat_map(|(count, y, class)| {
        let x = |i| 38 + 30 * i;
        (0..count).map(move |i| ForkBlock { class, x: x(i), y })
    });
    let ends = [(record.depth, lost, 22), (gained, won, 48)];
    let ellipses = ends.into_iter().filter(|(count, shown, _)| count > shown);
    Html::of(&Fork {
        width: 70 + 30 * lost.max(won),
        label: t.fork_diagram,
        won_end: 44 + 30 * won.saturating_sub(1),
        lost_end: (lost > 0).then(|| 44 + 30 * (lost - 1)),
        blocks: blocks.collect(),
        ellipses: ellipses.map(|(_, shown, y)| (44 + 30 * shown, y)).collect(),
    })
}
