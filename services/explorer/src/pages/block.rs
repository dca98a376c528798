//! `GET /block/{hash or height}` and `GET /blocks`.

pub(crate) mod audit;
pub(crate) mod block_map;
pub(crate) mod block_parts;
pub(crate) mod header;
pub(crate) mod proposers;
pub(crate) mod seal;

use askama::Template;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use synod_explorer_index::explore::TxView;
use synod_explorer_index::reward::{Origin, Reward};
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;
use synod_primitives::{BlockHash, hex};

use self::audit::AuditPart;
use self::block_map::MappedTransaction;
use super::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Fact, Tile, TxRow, depth, fact, legend, mono, rich};
use super::transaction::inputs_outputs::owner;
use super::transaction::summary::origin_label;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::blocks::block::{BlockView, FoundBlock};
use crate::views::blocks::block_filter::BlockFilter;
use crate::views::blocks::list::BlockList;
use crate::views::paths::ROWS;

/// What a block's page is asked for.
#[derive(Deserialize)]
pub(crate) struct BlockQuery {
    /// The position of the first transaction.
    from: Option<u32>,
    /// A nonce to try in the header.
    nonce: Option<String>,
}

/// The neighbors of a block.
struct Neighbors {
    is_stale: bool,
    /// The block of the active chain at a stale block's height.
    replacement: Option<Html>,
    stale_siblings: Vec<Html>,
    /// Its confirmations or finality.
    depth: Html,
    previous: Option<String>,
    next: Option<String>,
}

/// The transactions of a page.
struct Rows {
    list: Vec<TxRow>,
    tx_count: String,
    /// The positions that are shown, unless all are.
    range: Option<String>,
    earlier: Option<String>,
    later: Option<String>,
}

/// A block.
#[derive(Template)]
#[template(path = "block.html")]
struct BlockPage {
    page: Page,
    height: String,
    hash: String,
    standing: Neighbors,
    /// What is shown before the transactions; the other facts are folded away.
    brief: Vec<Fact>,
    facts: Vec<Fact>,
    more: Vec<Fact>,
    header: Html,
    /// Whether the details are unfolded, for the result of their form.
    is_open: bool,
    seal: Vec<Fact>,
    fill: String,
    map: Html,
    audit: Option<AuditPart>,
    transactions: Rows,
}

/// Blocks from a height down.
#[derive(Template)]
#[template(path = "blocks.html")]
struct BlocksPage {
    page: Page,
    tiles: Vec<Tile>,
    legend: Html,
    form: Html,
    older: Option<String>,
    newest: Option<String>,
    /// The table of these blocks and those below.
    csv: String,
}

/// Shows a block, by its hash or its height; a stale one by its hash.
pub(crate) async fn block(
    State(explorer): State<Views>,
    visit: Visit,
    Path(name): Path<String>,
    PageQuery(query): PageQuery<BlockQuery>,
) -> Response {
    let outcome = show(&explorer, &visit, &name, &query).await;
    page_or_error(&explorer, &visit, outcome)
}

/// Lists blocks.
pub(crate) async fn list(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(filter): PageQuery<BlockFilter>,
) -> Response {
    let outcome = show_list(&explorer, &visit, &filter).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, name: &str, query: &BlockQuery) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let Ok(found) = FoundBlock::find(explorer, name).await? else {
        return Ok(not_found_page(explorer, visit, t.not_found, t.search_none));
    };
    let block = found.view(explorer, query.from.unwrap_or(0)).await?;
    let (record, coinbase) = (&block.record, block.coinbase.as_ref());
    let title = format!("{} {}", t.block, record.height);
    let mut seal = seal::facts(&explorer.names, coinbase, t);
    let proposer = (!seal.is_empty()).then(|| seal.remove(0));
    seal.extend(
        block
            .finalizers
            .as_ref()
            .map(|found| seal::finalizers(found, t)),
    );
    let (brief, payee) = brief(explorer, record, coinbase, proposer, t);
    let is_mined = explorer.network().is_none_or(|it| !it.is_sealed);
    let page = BlockPage {
        page: Page::new(explorer, visit, title)
            .in_section("blocks")
            .api(format!("/v1/blocks/{}", record.hash)),
        height: text::grouped(u64::from(record.height)),
        hash: record.hash.to_string(),
        standing: standing(explorer, &block, t),
        brief,
        facts: facts(record, coinbase, payee, now, t),
        more: chain_facts(record, is_mined, t),
        header: header::draw(&record.header, is_mined, query.nonce.as_deref(), t),
        is_open: query.nonce.is_some(),
        seal,
        fill: format!("{:.2}", record.weight as f64 / 40_000.0),
        map: map(&block, t),
        audit: block.audit.as_ref().map(|audit| AuditPart::of(audit, t)),
        transactions: rows(explorer, &block, t),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Returns the facts above the transactions, and the reward's payee unless it is among them.
fn brief(
    explorer: &Views,
    record: &BlockRecord,
    coinbase: Option<&TxView>,
    proposer: Option<Fact>,
    t: &Texts,
) -> (Vec<Fact>, Option<Fact>) {
    let reward = coinbase.and_then(TxView::reward);
    let payee = reward
        .as_ref()
        .filter(|it| it.sat() > 0)
        .and_then(Reward::payee);
    let mut payee = payee.map(|output| rich(t.paid_to, owner(&output, &explorer.names, t)));
    let time = html::date_and_age(i64::from(record.header.time), explorer.clock.now(), t);
    let mut brief = vec![rich(t.time, time)];
    brief.extend(proposer.or_else(|| payee.take()));
    brief.extend(reward.map(|it| reward_facts(&it, t)).unwrap_or_default());
    brief.push(rich(t.fees, html::amount(record.fees_sat)));
    (brief, payee)
}

fn standing(explorer: &Views, block: &BlockView, t: &Texts) -> Neighbors {
    let (record, link) = (&block.record, |hash: BlockHash| {
        html::link("block", &hash.to_string())
    });
    Neighbors {
        is_stale: record.stale.is_some(),
        replacement: block.active.map(link),
        stale_siblings: block.stale_siblings.iter().copied().map(link).collect(),
        depth: depth(explorer, record.height, block.tip_height, t),
        previous: (record.height > 0)
            .then(|| format!("/block/{}", record.header.previous_block_hash)),
        next: block.next.map(|hash| format!("/block/{hash}")),
    }
}

fn rows(explorer: &Views, block: &BlockView, t: &Texts) -> Rows {
    let (part, href) = (block.part, |from| {
        format!("/block/{}?from={from}#transactions", block.record.hash)
    });
    Rows {
        list: TxRow::list(&block.transactions, explorer, t, |_| Html::default()),
        tx_count: text::grouped(part.count as u64),
        range: (part.count > ROWS).then(|| format!("{}–{}", part.first, part.end - 1)),
        earlier: part.earlier().map(href),
        later: part.later().map(href),
    }
}

fn map(block: &BlockView, t: &Texts) -> Html {
    let places = (1..)
        .zip(&block.payments)
        .map(|(position, &(vsize, fee_sat))| MappedTransaction {
            vsize: vsize as f64,
            rate: fee_sat as f64 / vsize as f64,
            href: format!("/block/{}/{position}", block.record.height),
        });
    block_map::draw(places.collect(), t)
}

fn reward_facts(reward: &Reward<'_>, t: &Texts) -> Vec<Fact> {
    let mut facts = vec![rich(t.reward, html::amount(reward.sat()))];
    for origin in [Origin::FirstBalance, Origin::PoolPayment] {
        let sat = reward.paid_sat(origin);
        facts.extend((sat > 0).then(|| rich(origin_label(origin, t), html::amount(sat))));
    }
    facts
}

fn facts(
    record: &BlockRecord,
    coinbase: Option<&TxView>,
    payee: Option<Fact>,
    now: i64,
    t: &Texts,
) -> Vec<Fact> {
    let mut facts = vec![
        fact(t.size, text::bytes(record.size)),
        fact(t.weight, format!("{} WU", text::grouped(record.weight))),
        rich(t.outputs_total, html::amount(record.output_sat)),
    ];
    facts.extend(payee);
    if let Some(view) = coinbase {
        let script = view
            .transaction
            .inputs()
            .first()
            .map(|input| &input.script_sig);
        let note = script
            .map(|script| text::coinbase_note(script.as_bytes()))
            .unwrap_or_default();
        facts.push(fact(t.coinbase_text, note));
    }
    if let Some(seen) = record.seen_at {
        facts.push(rich(t.first_seen, html::date_and_age(seen, now, t)));
    }
    facts
}

/// Returns the facts that follow from the header and the chain below it.
fn chain_facts(record: &BlockRecord, is_mined: bool, t: &Texts) -> Vec<Fact> {
    let median_time = text::utc_time(i64::from(record.median_time));
    let mut facts = vec![fact(t.median_time, median_time)];
    if is_mined {
        let difficulty = text::difficulty(record.header.bits.difficulty());
        facts.push(fact(t.difficulty, difficulty));
        facts.push(mono(t.chainwork, record.chainwork));
    }
    facts.push(mono(t.header, hex::encode(record.header.encode())));
    facts
}

async fn show_list(explorer: &Views, visit: &Visit, filter: &BlockFilter) -> PageResult {
    let t = visit.language.texts();
    let list = BlockList::load(explorer, filter).await?;
    let (dates, from) = (&filter.dates, list.from);
    let by_height = proposers::identify(explorer, &list.coinbases, list.rules, &list.roster);
    let tile = |record: &BlockRecord| Tile {
        proposer: by_height.get(&record.height).cloned(),
        ..Tile::of(explorer, record, t)
    };
    let tiles: Vec<Tile> = list.records.iter().map(tile).collect();
    let link = |path: &str, name: &str, height: u32| {
        dates.link(path, &[(name, Some(height.to_string().as_str()))], None)
    };
    let is_older = filter.highest.is_some() && from < list.tip_height;
    let page = BlocksPage {
        page: Page::new(explorer, visit, t.blocks)
            .in_section("blocks")
            .api(link("/v1/blocks", "cursor", from)),
        legend: legend(tiles.iter().map(|tile| tile.level), t),
        tiles,
        form: dates.form("/blocks", t),
        older: list.older.map(|height| link("/blocks", "from", height)),
        newest: is_older.then(|| dates.link("/blocks", &[], None)),
        csv: link("/blocks.csv", "from", from),
    };
    Ok(respond(StatusCode::OK, &page))
}
