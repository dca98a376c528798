//! Unconfirmed transactions that depend on each other: a picture, and a table beside it.

use std::sync::Arc;

use askama::Template;
use synod_explorer_index::pool::PoolEntry;
use synod_explorer_index::text;

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::level;
use crate::texts::Texts;
use crate::views::transactions::page;

/// Relatives of each side in the picture; the table has all.
const MAX_SHOWN: usize = 6;
/// The size of a box, and the distance to the next.
const WIDTH: usize = 150;
const STEP: usize = 40;

/// A transaction of the family.
pub(crate) struct RelativeRow {
    pub(crate) kind: &'static str,
    pub(crate) link: Html,
    pub(crate) fee: String,
    pub(crate) rate: String,
}

/// What a miner chooses together.
pub(crate) struct Relatives {
    pub(crate) picture: Html,
    /// The fee rate that a miner sees, in sat/vB.
    pub(crate) effective: String,
    pub(crate) rows: Vec<RelativeRow>,
}

struct Node {
    x: usize,
    y: usize,
    class: &'static str,
    href: String,
    rate: String,
}

#[derive(Template)]
#[template(path = "_family.html")]
struct Family {
    height: usize,
    lines: Vec<String>,
    nodes: Vec<Node>,
}

impl Relatives {
    pub(crate) fn of(family: &page::Family, t: &Texts) -> Self {
        let (parents, children) = (&family.ancestors, &family.descendants);
        let rows = |kind, entries: &[Arc<PoolEntry>]| {
            let rows = entries.iter().map(|entry| RelativeRow {
                kind,
                link: html::link("tx", &entry.transaction.txid().to_string()),
                fee: html::sats(entry.fee_sat),
                rate: text::rate(entry.fee_rate()),
            });
            rows.collect::<Vec<_>>()
        };
        let mut list = rows(t.ancestor, parents);
        list.extend(rows(t.descendant, children));
        Self {
            picture: draw(parents, &family.own, children),
            effective: format!("{} sat/vB", text::rate(family.effective_rate)),
            rows: list,
        }
    }
}

fn draw(parents: &[Arc<PoolEntry>], own: &PoolEntry, children: &[Arc<PoolEntry>]) -> Html {
    let rows = parents.len().max(children.len()).clamp(1, MAX_SHOWN);
    let middle = (rows - 1) * STEP / 2;
    let node = |entry: &PoolEntry, x, y| Node {
        x,
        y,
        class: level(entry.fee_rate()),
        href: format!("/tx/{}", entry.transaction.txid()),
        rate: text::rate(entry.fee_rate()),
    };
    let mut family = Family {
        height: rows * STEP,
        lines: Vec::new(),
        nodes: vec![node(own, 225, middle)],
    };
    for (entries, x, from) in [(parents, 0, WIDTH), (children, 450, 450)] {
        let shown = entries.iter().take(MAX_SHOWN);
        let first = (rows - shown.len()) * STEP / 2;
        for (index, entry) in shown.enumerate() {
            let y = first + index * STEP;
            let to = if x == 0 { 225 } else { 225 + WIDTH };
            let (begin, end) = (y + 15, middle + 15);
            family.lines.push(format!("M{from} {begin}L{to} {end}"));
            family.nodes.push(node(entry, x, y));
        }
    }
    Html::of(&family)
}
