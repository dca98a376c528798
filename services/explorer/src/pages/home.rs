//! `GET /`.

pub(crate) mod consensus_card;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::pool::{PoolView, ProjectedBlock, Projection};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{BlockRecord, ReorgRecord};
use synod_explorer_index::{statistics, text};

use self::consensus_card::ConsensusCard;
use super::frame::failure::{PageResult, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Tile, TxRow, fill, legend, level};
use super::reorgs::ReorgRow;
use super::stake::compact;
use super::transaction::summary::Progress;
use crate::state::Explorer;
use crate::texts::Texts;

/// Blocks in the strip and in the chart.
const STRIP: u32 = 10;
const CHART: u32 = 60;
/// The most blocks before the finality line, so that it is in view.
const NOT_FINAL: u32 = 4;
/// Projected blocks in the strip.
const PROJECTED: usize = 3;
/// Transactions and reorganizations listed.
const LATEST: usize = 10;
const REORGS: u32 = 3;

/// A projected block.
pub(super) struct ProjectedTile {
    /// Its place, from 0.
    pub(super) index: usize,
    pub(super) position: String,
    pub(super) tx_count: String,
    pub(super) vsize: String,
    pub(super) rate: String,
    pub(super) fill: u64,
    pub(super) level: &'static str,
}

impl ProjectedTile {
    pub(super) fn list(explorer: &Explorer, projection: &Projection, t: &Texts) -> Vec<Self> {
        let is_halted = explorer.consensus_health().is_halted();
        let blocks = projection.blocks.iter().enumerate();
        blocks
            .map(|(i, block)| Self {
                index: i,
                position: if i == 0 && !is_halted {
                    t.next_block.to_owned()
                } else {
                    format!("+{}", i + 1)
                },
                tx_count: text::grouped(block.tx_count as u64),
                vsize: text::bytes(block.vsize).replace('B', "vB"),
                rate: range(block),
                fill: fill(block.vsize * 4),
                level: level(block.median_rate()),
            })
            .collect()
    }
}

/// The lowest and the highest fee rate of a block.
fn range(block: &ProjectedBlock) -> String {
    let rates = block.rate_range();
    let ends = [rates.first(), rates.last()].map(|rate| rate.copied().unwrap_or(0.0));
    let [low, high] = ends.map(|rate| text::rate(rate).trim_end_matches(".0").to_owned());
    if low == high {
        low
    } else {
        format!("{low}–{high}")
    }
}

/// The home page.
#[derive(Template)]
#[template(path = "home.html")]
struct Home {
    page: Page,
    summary: Summary,
    /// The issued coins: the whole ones, and the exact amount.
    supply: Option<(Html, Html)>,
    consensus: ConsensusCard,
    projected: Vec<ProjectedTile>,
    /// The blocks before the finality line, how many more there are, and those behind it.
    tiles: Vec<Tile>,
    skipped: u32,
    final_tiles: Vec<Tile>,
    legend: Html,
    rows: Vec<TxRow>,
    reorgs: Vec<ReorgRow>,
    has_recent_reorg: bool,
    is_genesis_only: bool,
}

/// The chain and the mempool in a few numbers.
struct Summary {
    height: String,
    since_last: Html,
    spacing: Option<String>,
    final_height: Option<String>,
    waiting: String,
    waiting_size: String,
    next_fee: String,
    /// The seconds between the last blocks, and their median.
    chart: Html,
    median: String,
}

impl Summary {
    async fn of(
        explorer: &Explorer,
        blocks: &[BlockRecord],
        recent: &[(&BlockRecord, &BlockRecord)],
        pool: &PoolView,
        t: &Texts,
    ) -> Self {
        let (chart, median) = interval_chart(recent, t);
        let grouped = |height: u32| text::grouped(u64::from(height));
        let last = blocks.first();
        let now = explorer.clock.now();
        Self {
            height: last.map_or_else(String::new, |block| grouped(block.height)),
            since_last: last.map_or_else(Html::default, |block| {
                html::age(i64::from(block.header.time), now, t)
            }),
            spacing: explorer
                .retarget()
                .map(|it| format!("{} {} s", t.target_spacing, it.spacing_s)),
            // Finality may have advanced since the snapshot.
            final_height: explorer
                .follower
                .final_height()
                .min(last.map(|block| block.height))
                .map(grouped),
            waiting: text::grouped(pool.len() as u64),
            waiting_size: size(pool),
            next_fee: crate::pages::mempool::next_fee(explorer).await,
            chart,
            median,
        }
    }
}

/// Shows the chain at a glance.
pub(crate) async fn home(State(explorer): State<Explorer>, visit: Visit) -> Response {
    let outcome = show(&explorer, &visit).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Explorer, visit: &Visit) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let mut snapshot = explorer.snapshot().await?;
    let tip = snapshot.tip;
    let (blocks, first) = recent_blocks(&mut snapshot).await?;
    let recent = paced_blocks(&blocks, first.as_ref());
    let (shown, skipped) = strip_blocks(explorer, &mut snapshot, &blocks).await?;
    let page = Page::new(explorer, visit, t.explorer)
        .in_section("home")
        .api("/api/v1/init-data".to_owned());
    let consensus = ConsensusCard::of(explorer, &mut snapshot, &page, &recent).await?;
    let latest = snapshot.latest_txs(LATEST).await?;
    let records = snapshot.reader.reorgs(None, REORGS).await?;
    let issuance = snapshot.reader.issuance().await?;
    let pool = snapshot.pool.clone();
    let projected = ProjectedTile::list(explorer, pool.projection(), t);
    let recent_from = tip.height.saturating_sub(100);
    let is_recent = |it: &ReorgRecord| it.new_height > recent_from && it.new_height > 0;
    let progress = Progress::of(explorer, &snapshot, t);
    let tile = |block: &BlockRecord| Tile {
        proposer: consensus.proposers.by_height.get(&block.height).cloned(),
        ..Tile::of(explorer, block, t)
    };
    let tiles = shown.iter().map(tile);
    let (final_tiles, tiles): (Vec<Tile>, Vec<Tile>) =
        tiles.partition(|it| it.is_final == Some(true));
    let legend = legend(
        tiles
            .iter()
            .chain(&final_tiles)
            .map(|tile| tile.level)
            .chain(projected.iter().take(PROJECTED).map(|tile| tile.level)),
        t,
    );
    let page = Home {
        page,
        consensus,
        supply: issuance.map(|it| it.supply_sat(tip.height)).map(|sat| {
            (
                compact(sat - sat % 100_000_000),
                html::amount(sat.cast_signed()),
            )
        }),
        summary: Summary::of(explorer, &blocks, &recent, &pool, t).await,
        projected: projected.into_iter().take(PROJECTED).rev().collect(),
        tiles,
        skipped,
        final_tiles,
        legend,
        rows: TxRow::list(&latest, explorer, t, |view| progress.linked_words(view)),
        has_recent_reorg: records.iter().any(is_recent),
        reorgs: records
            .iter()
            .map(|record| ReorgRow::of(record, now, t))
            .collect(),
        is_genesis_only: tip.height == 0,
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Returns the last blocks, the newest first, and block 1.
pub(super) async fn recent_blocks(
    snapshot: &mut Snapshot,
) -> Result<(Vec<BlockRecord>, Option<BlockRecord>), ExploreError> {
    let (height, reader) = (snapshot.tip.height, &mut snapshot.reader);
    let blocks = reader.blocks_down_from(height, CHART + 1).await?;
    Ok((blocks, reader.block_at(1).await?))
}

/// Returns the blocks of the strip, and how many are left out before the finality line.
async fn strip_blocks(
    explorer: &Explorer,
    snapshot: &mut Snapshot,
    newest_first: &[BlockRecord],
) -> Result<(Vec<BlockRecord>, u32), ExploreError> {
    let tip = snapshot.tip.height;
    let newest = newest_first.iter().cloned();
    // Leaving out a single block would save no space.
    let far_behind = explorer.follower.final_height();
    let Some(height) = far_behind.filter(|it| tip.saturating_sub(*it) > NOT_FINAL + 1) else {
        return Ok((newest.take(STRIP as usize).collect(), 0));
    };
    let settled = snapshot
        .reader
        .blocks_down_from(height, STRIP - NOT_FINAL)
        .await?;
    let shown = newest.take(NOT_FINAL as usize).chain(settled);
    Ok((shown.collect(), tip - height - NOT_FINAL))
}

pub(super) fn size(pool: &PoolView) -> String {
    text::bytes(pool.vsize()).replace('B', "vB")
}

/// Pairs blocks with their parents, the oldest first.
///
/// A new network starts with premined blocks, which say nothing about its pace. They are dated exactly one second apart
/// from block 1 on. So are the blocks of a network with one-second slots, but those are indexed one at a time.
pub(super) fn paced_blocks<'b>(
    newest_first: &'b [BlockRecord],
    first: Option<&BlockRecord>,
) -> Vec<(&'b BlockRecord, &'b BlockRecord)> {
    let Some(first) = first else {
        return Vec::new();
    };
    let offset = |block: &BlockRecord| i64::from(block.header.time) - i64::from(block.height);
    let is_premined = |block: &BlockRecord, parent: &BlockRecord| {
        offset(block) == offset(first) && block.seen_at == parent.seen_at
    };
    let pairs = newest_first.windows(2).rev();
    // Block 0 is years older than block 1.
    let pairs = pairs.filter(|pair| pair[0].height > 1 && !is_premined(&pair[0], &pair[1]));
    pairs.map(|pair| (&pair[0], &pair[1])).collect()
}

/// Draws the intervals and returns their median, which one long pause does not distort.
fn interval_chart(recent: &[(&BlockRecord, &BlockRecord)], t: &Texts) -> (Html, String) {
    let seconds = recent
        .iter()
        .map(|(block, parent)| block.header.time.saturating_sub(parent.header.time));
    let seconds: Vec<u64> = seconds.map(u64::from).collect();
    if seconds.is_empty() {
        return (Html::default(), String::new());
    }
    let mut sorted: Vec<f64> = seconds.iter().map(|value| *value as f64).collect();
    sorted.sort_by(f64::total_cmp);
    let median = format!("{} s", statistics::median(&sorted));
    let title = format!("{}: {} {median}", t.interval_chart, t.median);
    (bars(&seconds, &title), median)
}

/// A bar of a chart.
struct Bar {
    x: usize,
    y: u64,
    height: u64,
}

/// Bars of one series as an SVG that scales; the title is its text alternative.
#[derive(Template)]
#[template(path = "_bars.html")]
struct Bars<'a> {
    width: usize,
    height: u64,
    title: &'a str,
    bars: Vec<Bar>,
}

fn bars(values: &[u64], title: &str) -> Html {
    const HEIGHT: u64 = 48;
    /// Keeps the first few bars narrow.
    const MIN_COLUMNS: usize = 24;
    let most = values.iter().copied().max().unwrap_or(0).max(1);
    let bar = |(i, value): (usize, &u64)| {
        let height = (value * HEIGHT / most).max(1);
        let (x, y) = (i * 6, HEIGHT - height);
        Bar { x, y, height }
    };
    Html::of(&Bars {
        width: values.len().max(MIN_COLUMNS) * 6,
        height: HEIGHT,
        title,
        bars: values.iter().enumerate().map(bar).collect(),
    })
}
