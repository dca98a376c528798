//! The proposers of blocks: their names and colors, and a diagram of the latest ones that suits the engine.

pub(crate) mod diagram;
mod epochs;
mod leaders;
mod mining;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use synod_explorer_index::names::Names;
use synod_explorer_index::reward::CoinbaseRules;
use synod_primitives::Transaction;

use self::diagram::Diagram;
pub(in crate::pages) use self::epochs::{Schedule, slots};
pub(in crate::pages) use self::leaders::rounds;
pub(in crate::pages) use self::mining::miners;
use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::blocks::proposer_ids::{Roster, proposer_id};

/// The CSS classes of proposers. None is red, which marks missed slots.
const COLORS: [&str; 10] = ["p0", "p1", "p2", "p3", "p4", "p5", "p6", "p7", "p8", "p9"];
/// The class of the proposers for whom no color is left.
const OTHERS: &str = "others";
const MISSED: &str = "missed";

/// The proposer or miner of a block, as its tile shows it.
#[derive(Clone)]
pub(crate) struct Proposer {
    /// The CSS class of its color.
    pub(crate) class: &'static str,
    /// Its name, or else its whole id.
    pub(crate) name: String,
}

impl Proposer {
    /// Its name, or an id that looks short and copies whole.
    pub(crate) fn label(&self) -> Html {
        html::short(&self.name)
    }
}

/// The diagram, and the proposers of its blocks in the same colors.
#[derive(Default)]
pub(crate) struct Proposers {
    pub(crate) strip: Html,
    pub(crate) by_height: BTreeMap<u32, Proposer>,
    /// Everyone on the roster.
    pub(crate) by_id: BTreeMap<String, Proposer>,
}

/// A distinct color for each proposer, as far as there are enough.
struct Palette<'r> {
    roster: &'r Roster,

    names: &'r Names,
    /// The id of each block's proposer, by height.
    ids: BTreeMap<u32, String>,
    colors: BTreeMap<String, &'static str>,
}

impl<'r> Palette<'r> {
    /// Colors go to those with the most blocks, then to the rest of the roster. They are assigned in the order of the
    /// ids, so that they stay the same while blocks arrive.
    fn new(roster: &'r Roster, names: &'r Names, ids: impl Iterator<Item = (u32, String)>) -> Self {
        // A miner that has changed its address is still one.
        let mut by_name = BTreeMap::new();
        let mut first_of_name = |id: String| match names.of(&id).filter(|_| roster.is_empty()) {
            Some(name) => String::clone(by_name.entry(name).or_insert(id)),
            None => id,
        };
        let ids: BTreeMap<u32, String> = ids
            .map(|(height, id)| (height, first_of_name(id)))
            .collect();
        let mut blocks: BTreeMap<String, u32> = roster.iter().map(|id| (id.clone(), 0)).collect();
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
            names,
            ids,
            colors,
        }
    }

    fn proposer(&self, id: &str) -> Proposer {
        Proposer {
            class: self.colors.get(id).copied().unwrap_or(OTHERS),
            name: self.names.of_validator(id).unwrap_or_else(|| id.to_owned()),
        }
    }

    fn proposer_at(&self, height: u32) -> Proposer {
        self.proposer(self.ids.get(&height).map_or("", String::as_str))
    }

    fn by_height(&self) -> BTreeMap<u32, Proposer> {
        self.ids
            .iter()
            .map(|(height, id)| (*height, self.proposer(id)))
            .collect()
    }

    /// Lists the colors by name, `node-2` before `node-10`, and last the shared one if a block has it.
    fn legend(&self, t: &Texts) -> Vec<Proposer> {
        let mut legend: Vec<Proposer> = self.colors.keys().map(|id| self.proposer(id)).collect();
        legend.sort_by(|a, b| (a.name.len(), &a.name).cmp(&(b.name.len(), &b.name)));
        if self.ids.values().any(|id| !self.colors.contains_key(id)) {
            legend.push(Proposer {
                class: OTHERS,
                name: t.other_proposers.to_owned(),
            });
        }
        legend
    }

    /// Renders a diagram with a legend of the colors that it uses.
    fn finish(&self, mut diagram: Diagram, t: &Texts) -> Proposers {
        let mut legend = self.legend(t);
        legend.push(Proposer {
            class: MISSED,
            name: t.missed.to_owned(),
        });
        legend.retain(|entry| {
            diagram
                .shapes
                .iter()
                .any(|shape| shape.class == entry.class)
        });
        diagram.legend = legend;
        Proposers {
            strip: Html::of(&diagram),
            by_height: self.by_height(),
            by_id: self
                .roster
                .iter()
                .map(|id| (id.clone(), self.proposer(id)))
                .collect(),
        }
    }
}

/// Returns the proposers or miners of blocks by height, given their coinbases. Bootstrap blocks have none.
pub(crate) fn identify(
    explorer: &Views,
    coinbases: &[(u32, Transaction)],
    rules: CoinbaseRules,
    roster: &Roster,
) -> BTreeMap<u32, Proposer> {
    let ids = coinbases.iter().filter_map(|(height, coinbase)| {
        Some((
            *height,
            proposer_id(explorer, coinbase, &rules.at(*height))?,
        ))
    });
    Palette::new(roster, &explorer.names, ids).by_height()
}
