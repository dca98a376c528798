//! The proposers of the latest blocks as a strip of squares with a legend: slots, including missed ones, the blocks
//! of a permissioned network, or mined blocks.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use synod_explorer_index::names::Names;
use synod_explorer_index::text;
use synod_primitives::Transaction;
use synod_seal::Seal;

use super::html::{self, Html};
use super::texts::Texts;
use crate::http::esplora::body::address_of;

/// The most slots or blocks in a strip.
pub(super) const MAX_SQUARES: u32 = 120;
const COLUMNS: usize = 30;
/// The CSS classes of proposers. None is red, which marks missed slots.
const COLORS: [&str; 10] = ["p0", "p1", "p2", "p3", "p4", "p5", "p6", "p7", "p8", "p9"];
/// The class of the proposers for whom no color is left.
const OTHERS: &str = "others";
const MISSED: &str = "missed";

/// The validators or members of a page by their ids, with their names.
pub(super) type Roster = BTreeMap<String, Option<String>>;

/// The proposer or miner of a block, as its tile shows it.
#[derive(Clone)]
pub(crate) struct Proposer {
    /// The CSS class of its color.
    pub(crate) class: &'static str,
    pub(crate) name: String,
}

/// The strip, and the proposers of its blocks in the same colors.
#[derive(Default)]
pub(super) struct Proposers {
    pub(super) strip: Html,
    pub(super) by_height: BTreeMap<u32, Proposer>,
    /// Everyone on the roster.
    pub(super) by_id: BTreeMap<String, Proposer>,
}

/// A slot or a block.
struct Square {
    class: &'static str,
    /// The tooltip.
    title: String,
    /// The block; `None` for a missed slot.
    height: Option<u32>,
    /// A round after the first.
    mark: Option<u32>,
}

#[derive(Template)]
#[template(path = "_strip.html")]
struct Strip {
    label: Html,
    squares: Vec<Square>,
    legend: Vec<Proposer>,
}

/// A distinct color for each proposer, as far as there are enough.
struct Palette<'r> {
    roster: &'r Roster,
    /// The id of each block's proposer, by height.
    ids: BTreeMap<u32, String>,
    colors: BTreeMap<String, &'static str>,
}

impl<'r> Palette<'r> {
    /// Colors go to those with the most blocks, then to the rest of the roster. They are assigned in the order of the
    /// ids, so that they stay the same while blocks arrive.
    fn new(roster: &'r Roster, ids: impl Iterator<Item = (u32, String)>) -> Self {
        let ids: BTreeMap<u32, String> = ids.collect();
        let mut blocks: BTreeMap<String, u32> = roster.keys().map(|id| (id.clone(), 0)).collect();
        for id in ids.values() {
            *blocks.entry(id.clone()).or_default() += 1;
        }
        let mut ranked: Vec<(String, u32)> = blocks.into_iter().collect();
        ranked.sort_by_key(|(_, count)| Reverse(*count));
        let colored = ranked.into_iter().take(COLORS.len());
        let colored: BTreeSet<String> = colored.map(|(id, _)| id).collect();
        let colors = colored.into_iter().zip(COLORS).collect();
        Self {
            roster,
            ids,
            colors,
        }
    }

    /// Ids are hex or addresses, so they can be cut anywhere.
    fn proposer(&self, id: &str) -> Proposer {
        let short = || match (id.get(..6), id.get(id.len().saturating_sub(4)..)) {
            (Some(head), Some(tail)) => format!("{head}…{tail}"),
            _ => id.to_owned(),
        };
        Proposer {
            class: self.colors.get(id).copied().unwrap_or(OTHERS),
            name: self.roster.get(id).cloned().flatten().unwrap_or_else(short),
        }
    }

    fn square(&self, what: &str, height: u32) -> Square {
        let proposer = self.proposer(self.ids.get(&height).map_or("", String::as_str));
        Square {
            class: proposer.class,
            title: format!("{what}: {}", proposer.name),
            height: Some(height),
            mark: None,
        }
    }

    fn draw(&self, label: Html, squares: Vec<Square>, t: &Texts) -> Proposers {
        let proposers = self.colors.keys().map(|id| self.proposer(id));
        let rest = [(OTHERS, t.other_proposers), (MISSED, t.missed)];
        let rest = rest.map(|(class, name)| Proposer {
            class,
            name: name.to_owned(),
        });
        let is_used = |proposer: &Proposer| squares.iter().any(|it| it.class == proposer.class);
        let mut proposers: Vec<Proposer> = proposers.collect();
        proposers.sort_by(|a, b| (a.name.len(), &a.name).cmp(&(b.name.len(), &b.name)));
        let legend = proposers.into_iter().chain(rest).filter(is_used).collect();
        let by_id = self.roster.keys().map(|id| (id.clone(), self.proposer(id)));
        let by_height = self
            .ids
            .iter()
            .map(|(height, id)| (*height, self.proposer(id)));
        Proposers {
            strip: Html::of(&Strip {
                label,
                squares,
                legend,
            }),
            by_height: by_height.collect(),
            by_id: by_id.collect(),
        }
    }

    /// Draws a square for each block; `mark` gives the number on it, if any.
    fn draw_blocks(&self, mark: impl Fn(u32) -> Option<u32>, t: &Texts) -> Proposers {
        let (Some(first), Some(last)) = (self.ids.keys().next(), self.ids.keys().next_back())
        else {
            return Proposers::default();
        };
        let square = |height: &u32| Square {
            mark: mark(*height),
            ..self.square(&format!("{} {height}", t.block), *height)
        };
        let label = html::text(&format!("{}: {first}–{last}", t.last_blocks));
        self.draw(label, self.ids.keys().map(square).collect(), t)
    }
}

impl Strip {
    fn height(&self) -> usize {
        self.squares.len().div_ceil(COLUMNS) * 20
    }

    /// The squares with their coordinates.
    fn placed(&self) -> impl Iterator<Item = (usize, usize, &Square)> {
        let squares = self.squares.iter().enumerate();
        squares.map(|(index, it)| (index % COLUMNS * 20 + 1, index / COLUMNS * 20 + 1, it))
    }
}

/// Draws the slots before the present one, which is still open. The roster is keyed by delegate hash.
pub(super) fn slots(seals: &[(u32, Seal)], present: u64, roster: &Roster, t: &Texts) -> Proposers {
    let slots = present.saturating_sub(MAX_SQUARES.into()).max(1)..present;
    if slots.is_empty() {
        return Proposers::default();
    }
    let id = |(height, seal): &(u32, Seal)| (*height, seal.key.delegate_hash().to_string());
    let palette = Palette::new(roster, seals.iter().map(id));
    let square = |slot| {
        let what = format!("{} {slot}", t.slot);
        match seals.iter().find(|(_, seal)| seal.slot.0 == slot) {
            Some((height, _)) => palette.square(&what, *height),
            None => Square {
                class: MISSED,
                title: format!("{what}: {}", t.missed),
                height: None,
                mark: None,
            },
        }
    };
    let squares: Vec<Square> = slots.clone().map(square).collect();
    let missed = squares.iter().filter(|it| it.height.is_none()).count() as u64;
    let values = [
        ("first", slots.start),
        ("last", slots.end - 1),
        ("missed", missed),
    ];
    let values = values.map(|(name, number)| (name, html::text(&text::grouped(number))));
    palette.draw(html::sentence(t.slots_missed, &values), squares, t)
}

/// Draws the last blocks, with the round of those that took more than one. The roster is keyed by member key.
pub(super) fn rounds(seals: &[(u32, Seal)], roster: &Roster, t: &Texts) -> Proposers {
    let ids = seals
        .iter()
        .map(|(height, seal)| (*height, seal.key.to_string()));
    let round = |height| {
        let (_, seal) = seals.iter().find(|(it, _)| *it == height)?;
        (seal.round > 0).then_some(seal.round)
    };
    Palette::new(roster, ids).draw_blocks(round, t)
}

/// Draws the last mined blocks. As on `/miners`, a miner is identified by the largest output of its coinbase.
pub(super) fn miners(coinbases: &[(u32, Transaction)], names: &Names, t: &Texts) -> Proposers {
    let payout = |(height, coinbase): &(u32, Transaction)| {
        let largest = coinbase
            .outputs()
            .iter()
            .min_by_key(|it| Reverse(it.value))?;
        Some((*height, address_of(largest.script_pubkey.as_bytes())?))
    };
    let ids: Vec<(u32, String)> = coinbases.iter().filter_map(payout).collect();
    let roster = ids
        .iter()
        .map(|(_, id)| (id.clone(), names.of(id)))
        .collect();
    Palette::new(&roster, ids.into_iter()).draw_blocks(|_| None, t)
}
