//! `GET /tx/{txid}`.

pub(crate) mod channel;
pub(crate) mod columns;
pub(crate) mod conflicts;
pub(crate) mod flow;
pub(crate) mod inputs_outputs;
pub(crate) mod merkle_path;
pub(crate) mod receipt;
pub(crate) mod relatives;
pub(crate) mod signers;
pub(crate) mod summary;
pub(crate) mod tx_tables;

use askama::Template;
use axum::extract::Path;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use serde::Deserialize;
use synod_explorer_index::explore::{Outspend, Settlement, TxStatus, TxView};
use synod_explorer_index::pool::is_replaceable;
use synod_explorer_index::store::Dropped;
use synod_explorer_index::text;
use synod_primitives::{OutPoint, Txid};

use self::conflicts::Conflicts;
use self::inputs_outputs::{InputItem, OutputItem, lock_time};
use self::relatives::Relatives;

use super::frame::failure::{PageQuery, PageResult, not_found_page, page_or_error};
use super::frame::html::{self, Html};
use super::frame::naming::Naming;
use super::frame::page::{Page, Visit, respond};
use super::frame::parts::{Fact, depth, fact, mono, rich};
use super::records::WriteCard;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paging;
use crate::views::paths::{ROWS, output_path};
use crate::views::transactions::page::TransactionView;

/// Which inputs and outputs are asked for: one of each, which the page then has.
#[derive(Clone, Copy, Deserialize)]
pub(crate) struct RowsQuery {
    #[serde(default)]
    inputs: usize,
    #[serde(default)]
    outputs: usize,
}

/// Which part of the inputs or outputs a page has, and where the rest is.
struct Part {
    first: usize,
    /// How many there are, and which of them these are where they are not all.
    range: String,
    earlier: Option<String>,
    later: Option<String>,
}

impl Part {
    /// The part of `count` that holds a row, or the last one; `href` leads to the part of another row.
    fn with(row: usize, count: usize, href: impl Fn(usize) -> String) -> Self {
        let (part, all) = (paging::Part::with(row, count), text::grouped(count as u64));
        Self {
            first: part.first,
            range: if count <= ROWS {
                all
            } else {
                format!("{}–{} / {all}", part.first, part.end - 1)
            },
            earlier: part.earlier().map(&href),
            later: part.later().map(href),
        }
    }
}

/// The inputs and outputs of a page.
struct Ends {
    inputs: Vec<InputItem>,
    outputs: Vec<OutputItem>,
    inputs_part: Part,
    outputs_part: Part,
}

impl Ends {
    fn has_reference(&self) -> bool {
        self.outputs.iter().any(|it| it.reference.is_some())
    }
}

/// A transaction.
#[derive(Template)]
#[template(path = "transaction.html")]
struct TransactionPage {
    page: Page,
    txid: String,
    state: Html,
    receipt: Html,
    summary: Html,
    facts: Vec<Fact>,
    more: Vec<Fact>,
    flow: Html,
    merkle_path: Html,
    ends: Ends,
    rivals: Conflicts,
    write: Option<WriteCard>,
    relatives: Option<Relatives>,
    /// The API has it too.
    is_known_to_api: bool,
    is_confirmed: bool,
    naming: Naming,
}

/// A block's height as a link, and its hash.
#[derive(Template)]
#[template(ext = "html", source = "{{ link }} {{ hash }}")]
struct BlockWithHash {
    link: Html,
    hash: Html,
}

/// An unknown transaction.
#[derive(Template)]
#[template(path = "unknown.html")]
struct UnknownPage {
    page: Page,
    txid: String,
}

/// Shows a transaction, or redirects `TXID:N` to that output.
pub(crate) async fn transaction(
    State(explorer): State<Views>,
    visit: Visit,
    Path(txid): Path<String>,
    PageQuery(rows): PageQuery<RowsQuery>,
) -> Response {
    let t = visit.language.texts();
    if let Ok(outpoint) = txid.parse::<OutPoint>() {
        return Redirect::to(&output_path(outpoint)).into_response();
    }
    let Ok(txid) = txid.parse::<Txid>() else {
        return not_found_page(&explorer, &visit, t.not_found, t.search_none);
    };
    let outcome = show(&explorer, &visit, txid, rows).await;
    page_or_error(&explorer, &visit, outcome)
}

async fn show(explorer: &Views, visit: &Visit, txid: Txid, rows: RowsQuery) -> PageResult {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let Some(found) = TransactionView::load(explorer, txid).await? else {
        let page = Page::new(explorer, visit, t.unknown_tx);
        let txid = txid.to_string();
        return Ok(respond(StatusCode::NOT_FOUND, &UnknownPage { page, txid }));
    };
    let (view, settlement) = (&found.tx.view, &found.settlement);
    let rivals = Conflicts::of(&found, now, t);
    let words = rivals
        .fate
        .clone()
        .unwrap_or_else(|| summary::state(found.tx.stage, t));
    let name = explorer.names.of(&txid.to_string());
    let named = name.as_ref().map(|name| fact(t.name, name));
    let (channel, facts) = (channel::explain(&found, t), facts(&found, now, t));
    let page = TransactionPage {
        page: Page::new(explorer, visit, t.transaction)
            .in_section("transactions")
            .api(format!("/v1/transactions/{txid}")),
        txid: txid.to_string(),
        state: state(explorer, found.tip_height, view, settlement, t),
        receipt: receipt::draw(view, settlement, words.clone(), explorer, t),
        summary: summary::sentence(view, words, explorer, t),
        is_confirmed: matches!(view.status, TxStatus::Confirmed { .. }),
        is_known_to_api: !receipt::is_gone(view),
        facts: named.into_iter().chain(channel).chain(facts).collect(),
        more: more(view, found.dropped, t),
        flow: flow::draw(view, t),
        merkle_path: merkle_path::draw(&found, t),
        relatives: found.family.as_ref().map(|family| Relatives::of(family, t)),
        ends: ends(explorer, view, &found.spends, settlement, rows, t),
        rivals,
        write: WriteCard::of(explorer, view, found.write.as_ref(), t),
        naming: Naming::new(visit, "tx", &txid.to_string(), name),
    };
    Ok(respond(StatusCode::OK, &page))
}

/// Lists the inputs and outputs that are asked for.
fn ends(
    explorer: &Views,
    view: &TxView,
    spends: &[Option<Outspend>],
    settlement: &Settlement,
    rows: RowsQuery,
    t: &Texts,
) -> Ends {
    let transaction = &view.transaction;
    let (txid, RowsQuery { inputs, outputs }) = (transaction.txid(), rows);
    let inputs_part = Part::with(inputs, transaction.inputs().len(), |row| {
        format!("/tx/{txid}?inputs={row}&outputs={outputs}#inputs")
    });
    let outputs_part = Part::with(outputs, transaction.outputs().len(), |row| {
        format!("/tx/{txid}?inputs={inputs}&outputs={row}#outputs")
    });
    let mut outputs = OutputItem::list(view, spends, outputs_part.first, explorer, t);
    let fate = receipt::Fate::of(view, settlement, explorer);
    for item in outputs.iter_mut().filter(|_| receipt::is_gone(view)) {
        if !synod_script::is_unspendable(transaction.outputs()[item.index].script_pubkey.as_bytes())
        {
            item.state = receipt::outcome(&settlement.outputs[item.index], fate, t);
        }
    }
    Ends {
        inputs: InputItem::list(view, inputs_part.first, explorer, t),
        outputs,
        inputs_part,
        outputs_part,
    }
}

fn state(explorer: &Views, tip: u32, view: &TxView, settlement: &Settlement, t: &Texts) -> Html {
    match view.status {
        TxStatus::Confirmed { number, .. } => {
            if explorer.final_height().is_some() {
                return depth(explorer, number.height(), tip, t);
            }
            let depth = tip - number.height() + 1;
            let words = format!("✓ {} · {}", t.confirmed, text::grouped(u64::from(depth)));
            html::badge("ok", &words)
        }
        TxStatus::Mempool { .. } => html::badge("pending", &format!("◔ {}", t.in_mempool)),
        TxStatus::Stale | TxStatus::Left { .. } => receipt::overall(view, settlement, explorer, t),
    }
}

fn facts(found: &TransactionView, now: i64, t: &Texts) -> Vec<Fact> {
    let (view, mut facts) = (&found.tx.view, Vec::new());
    match view.status {
        TxStatus::Confirmed {
            number,
            block,
            time,
        } => {
            let height = number.height();
            let hash = block.to_string();
            let link = BlockWithHash {
                link: html::block_link(&hash, &text::grouped(u64::from(height))),
                hash: html::short(&hash),
            };
            facts.push(rich(t.block, Html::of(&link)));
            facts.push(rich(t.time, html::date_and_age(i64::from(time), now, t)));
        }
        TxStatus::Mempool { seen_at } => {
            facts.push(rich(t.first_seen, html::date_and_age(seen_at, now, t)));
            facts.extend(
                found
                    .projected_block
                    .map(|block| fact(t.projected_block, format!("+{}", block + 1))),
            );
        }
        TxStatus::Stale => {}
        TxStatus::Left { seen_at, left_at } => {
            facts.push(rich(t.first_seen, html::date_and_age(seen_at, now, t)));
            facts.push(rich(t.left_mempool, html::date_and_age(left_at, now, t)));
        }
    }
    let weight = view.transaction.weight();
    if !view.transaction.is_coinbase() && view.has_known_fee() {
        let rate = format!("{} sat/vB", text::rate(view.fee_rate()));
        facts.push(fact(t.fee_rate, rate));
    }
    facts.push(fact(
        t.vsize,
        format!("{} vB", text::grouped(weight.vsize())),
    ));
    facts
}

fn more(view: &TxView, dropped: Option<Dropped>, t: &Texts) -> Vec<Fact> {
    let transaction = &view.transaction;
    let mut facts = vec![
        rich(t.outputs_total, html::amount(view.output_sat())),
        fact(
            t.size,
            format!("{} B", text::grouped(transaction.size() as u64)),
        ),
        fact(
            t.weight,
            format!("{} WU", text::grouped(transaction.weight().0)),
        ),
        fact(t.version, transaction.version()),
        fact(t.lock_time, lock_time(transaction, t)),
    ];
    if !transaction.is_coinbase() {
        let fee = match view.has_known_fee() {
            true => html::amount(view.fee_sat),
            false => html::text(t.network_page.unknown),
        };
        facts.insert(0, rich(t.fee, fee));
        let words = if is_replaceable(transaction) {
            t.yes
        } else {
            t.not_replaceable
        };
        facts.push(fact(t.replaceable, words));
    }
    if transaction.has_witness() {
        facts.push(mono("wtxid", transaction.wtxid()));
    }
    if let Some(dropped) = dropped {
        facts.push(rich(
            t.dropped_in,
            html::link("block", &dropped.block.to_string()),
        ));
    }
    facts
}
