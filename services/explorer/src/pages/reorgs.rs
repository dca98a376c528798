//! `GET /reorgs`, `/reorg/{id}` and `/reorgs.csv`: the log of reorganizations.

pub(crate) mod fork_tree;
pub(crate) mod node_tips;
pub(crate) mod reorg_payments;

use std::ops::Range;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::{DroppedTxStatus, ExploreError};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::ReorgRecord;
use synod_explorer_index::text;

use self::node_tips::TipRow;
use super::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::table::{BATCH, Columns, last_of_full, plain, stream};
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::filter::Dates;
use crate::views::paths::ROWS;

/// Reorganizations on one page, dropped transactions on the page of one, and those that are listed with each of them.
const PAGE: u32 = ROWS as u32;
const DROPPED: u32 = 5;
/// Dropped transactions of the whole log's page.
const MAX_LISTED: usize = ROWS;
/// Reorganizations and blocks of the tree.
const TREE: usize = 12;
const TREE_BLOCKS: u32 = 200;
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
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(cursor): PageQuery<Cursor>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = show(&explorer, &visit, &dates, cursor.before).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(
    explorer: &Explorer,
    visit: &Visit,
    dates: &Dates,
    before: Option<i64>,
) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let records = snapshot
        .reader
        .reorgs_in(dates.seconds(), before, PAGE)
        .await?;
    let last = records.last().filter(|_| records.len() == PAGE as usize);
    let older = last
        .map(|record| plain(record.id))
        .map(|id| dates.link("/reorgs", &[("before", Some(id.as_str()))], None));
    let mut rows = Vec::with_capacity(records.len());
    let mut listed = 0;
    for record in &records {
        let mut row = ReorgRow::of(record, now, t);
        if listed < MAX_LISTED {
            row.dropped = dropped(&mut snapshot, record.id, 0, DROPPED, t).await?;
            listed += row.dropped.len();
        }
        rows.push(row);
    }
    let newest = &records[..records.len().min(TREE)];
    let oldest = newest.last().map_or(i64::MAX, |record| record.id);
    let stale = snapshot.reader.stale_since(oldest, TREE_BLOCKS).await?;
    let page = Page::new(explorer, visit, t.reorgs)
        .in_section("reorgs")
        .api(dates.link("/v1/reorgs", &[], None));
    let page = ReorgsPage {
        page,
        tree: fork_tree::draw(newest, &stale, snapshot.tip.height, t),
        tips: TipRow::list(explorer, &mut snapshot, t).await,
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
    State(explorer): State<Explorer>,
    visit: Visit,
    Path(id): Path<String>,
    PageQuery(start): PageQuery<ListStart>,
) -> Response {
    let outcome = show_one(&explorer, &visit, id.parse().ok(), start.from).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show_one(explorer: &Explorer, visit: &Visit, id: Option<i64>, from: u32) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let before = id.and_then(|id| id.checked_add(1));
    let found = snapshot.reader.reorgs(before, 1).await?.pop();
    let Some(record) = found.filter(|record| Some(record.id) == id) else {
        return Ok(not_found_page(explorer, visit, t.reorgs, t.not_found_text));
    };
    let mut row = ReorgRow::of(&record, now, t);
    row.dropped = dropped(&mut snapshot, record.id, from, PAGE, t).await?;
    let href = |from: u32| format!("/reorg/{}?from={from}", record.id);
    let end = from.saturating_add(PAGE);
    let title = format!("{} {}", t.reorg, record.id);
    let page = Page::new(explorer, visit, title).in_section("reorgs");
    let page = ReorgPage {
        page: page.api(format!("/v1/reorgs?limit=1&before={}", record.id + 1)),
        row,
        earlier: (from > 0).then(|| href(from.saturating_sub(PAGE))),
        later: (end < record.dropped).then(|| href(end)),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Offers the reorganizations of a period as a table.
pub(crate) async fn table(
    State(explorer): State<Explorer>,
    visit: Visit,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let outcome = write_table(&explorer, &dates).await;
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

async fn write_table(explorer: &Explorer, dates: &Dates) -> PageResult {
    let Range { start, end } = dates.seconds();
    let read = move |mut snapshot: Snapshot, before| async move {
        let rows = snapshot
            .reader
            .reorgs_in(start..end, Some(before), BATCH)
            .await?;
        let next = last_of_full(&rows).map(|row| row.id);
        Ok((rows, next))
    };
    stream(
        explorer,
        "reorgs",
        COLUMNS,
        (explorer.snapshot().await?, i64::MAX),
        read,
    )
    .await
}

/// Says what became of some of the transactions that a reorganization took off.
async fn dropped(
    snapshot: &mut Snapshot,
    reorg: i64,
    from: u32,
    limit: u32,
    t: &Texts,
) -> Result<Vec<DroppedRow>, ExploreError> {
    let mut rows = Vec::new();
    for it in snapshot.reader.dropped_by(reorg, from, limit).await? {
        let fate = match snapshot.dropped_tx_status(it).await? {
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
        rows.push(DroppedRow {
            link: html::link("tx", &it.txid.to_string()),
            fate,
        });
    }
    Ok(rows)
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
