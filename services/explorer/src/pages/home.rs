//! `GET /`.

pub(crate) mod consensus_card;

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use synod_explorer_index::store::{BlockRecord, ReorgRecord};
use synod_explorer_index::{statistics, text};

use self::consensus_card::ConsensusCard;
use super::frame::failure::{PageResult, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Tile, TxRow, duration, fill, legend, level};
use super::reorgs::ReorgRow;
use super::stake::compact;
use super::transaction::summary::linked_state;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::home::Overview;
use crate::views::mempool::{MempoolSummary, Projected};

/// Projected blocks in the strip.
const PROJECTED: usize = 3;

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
    pub(super) fn list(explorer: &Views, pool: &MempoolSummary, t: &Texts) -> Vec<Self> {
        let blocks = pool.blocks.iter().enumerate();
        blocks
            .map(|(index, block)| Self::new(explorer, index, block, t))
            .collect()
    }

    pub(super) fn new(explorer: &Views, index: usize, block: &Projected, t: &Texts) -> Self {
        let is_next = index == 0 && !explorer.consensus_health().is_halted();
        Self {
            index,
            position: if is_next {
                t.next_block.to_owned()
            } else {
                format!("+{}", index + 1)
            },
            tx_count: text::grouped(block.tx_count as u64),
            vsize: text::bytes(block.vsize).replace('B', "vB"),
            rate: range(block),
            fill: fill(block.vsize * 4),
            level: level(block.median_rate),
        }
    }
}

/// The lowest and the highest fee rate of a block.
fn range(block: &Projected) -> String {
    let [low, high] = block
        .rates
        .map(|rate| text::rate(rate).trim_end_matches(".0").to_owned());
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
    fn of(explorer: &Views, found: &Overview, t: &Texts) -> Self {
        let (blocks, pool) = (&found.consensus.blocks, &found.mempool);
        let (chart, median) = interval_chart(&found.consensus.paced_blocks(), t);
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
                .map(|it| format!("{} {}", t.target_spacing, duration(it.spacing_s.into()))),
            // Finality may have advanced since the snapshot.
            final_height: explorer
                .final_height()
                .min(last.map(|block| block.height))
                .map(grouped),
            waiting: text::grouped(pool.tx_count as u64),
            waiting_size: size(pool),
            next_fee: crate::pages::mempool::next_fee(pool),
            chart,
            median,
        }
    }
}

/// Shows the chain at a glance.
pub(crate) async fn home(State(explorer): State<Views>, visit: Visit) -> Response {
    let outcome = show(&explorer, &visit).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let found = Overview::load(explorer).await?;
    let page = Page::new(explorer, visit, t.explorer)
        .in_section("home")
        .api("/api/v1/init-data".to_owned());
    let consensus = ConsensusCard::of(explorer, &found.consensus, &page);
    let (records, projected) = (
        &found.reorgs,
        ProjectedTile::list(explorer, &found.mempool, t),
    );
    let recent_from = found.tip_height.saturating_sub(100);
    let is_recent = |it: &ReorgRecord| it.new_height > recent_from && it.new_height > 0;

    let tile = |block: &BlockRecord| Tile {
        proposer: consensus.proposers.by_height.get(&block.height).cloned(),
        ..Tile::of(explorer, block, t)
    };
    let tiles = found.strip.iter().map(tile);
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
        supply: found.supply_sat.map(|sat| {
            (
                compact(sat - sat % 100_000_000),
                html::amount(sat.cast_signed()),
            )
        }),
        summary: Summary::of(explorer, &found, t),
        projected: projected.into_iter().take(PROJECTED).rev().collect(),
        tiles,
        skipped: found.skipped_count,
        final_tiles,
        legend,
        rows: TxRow::list(&found.transactions, explorer, t, |tx| linked_state(tx, t)),
        has_recent_reorg: records.iter().any(is_recent),
        reorgs: records
            .iter()
            .map(|record| ReorgRow::of(record, now, t))
            .collect(),
        is_genesis_only: found.tip_height == 0,
    };
    Ok(respond(StatusCode::OK, &page))
}

pub(super) fn size(pool: &MempoolSummary) -> String {
    text::bytes(pool.vsize).replace('B', "vB")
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
    let median = duration(statistics::median(&sorted));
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
