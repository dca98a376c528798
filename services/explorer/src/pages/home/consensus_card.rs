//! The card of the home page that shows the engine's current step and the latest proposers.

use askama::Template;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;

use crate::pages::block::proposers::{self, Proposers};
use crate::pages::frame::html::Html;
use crate::pages::frame::page::Page;
use crate::pages::frame::parts::{Fact, fact, rich};
use crate::pages::{members, stake};
use crate::views::Views;
use crate::views::blocks::proposer_ids::Roster;
use crate::views::consensus::ConsensusView;
use crate::views::members::roster;

pub(crate) struct ConsensusCard {
    /// The page with the details, and its title.
    pub(crate) href: &'static str,
    pub(crate) title: &'static str,
    /// Empty if the node does not respond.
    pub(crate) facts: Vec<Fact>,
    pub(crate) proposers: Proposers,
    /// Under BFT, the prevotes and precommits.
    pub(crate) votes: Html,
}

/// The most blocks in the diagram of miners.
const MAX_BARS: usize = 36;

impl ConsensusCard {
    pub(crate) fn of(explorer: &Views, view: &ConsensusView, page: &Page) -> Self {
        let (t, names) = (page.t, &explorer.names);
        let mut votes = Html::default();
        let (href, title, step) = if page.has_validators {
            ("/validators", t.validators, stake::step(explorer, view, t))
        } else if page.has_members {
            let step = view.members.as_ref().map(|status| {
                let proposers = proposers::rounds(&view.seals, &roster(status), names, t);
                if let Some(round) = &view.round {
                    votes = members::votes::draw(round, status, &proposers, t);
                }
                (members::step(status, names, t), proposers)
            });
            ("/members", t.members, step)
        } else {
            let blocks = &view.blocks[..view.blocks.len().min(MAX_BARS)];
            let proposers = proposers::miners(blocks, &view.coinbases, view.rules, names, t);
            let mut facts = mining(explorer, &view.paced_blocks(), page);
            facts.extend(
                blocks
                    .first()
                    .map_or_else(Vec::new, |tip| hash_and_target(tip, page)),
            );
            ("/miners", t.miners, Some((facts, proposers)))
        };
        let (facts, mut proposers) = step.unwrap_or_default();
        if proposers.by_height.is_empty() {
            // The index knows the proposers even if the node does not respond.
            proposers.by_height =
                proposers::identify(explorer, &view.coinbases, view.rules, &Roster::new());
        }
        Self {
            href,
            title,
            facts,
            proposers,
            votes,
        }
    }
}

/// Without retargeting, blocks are mined on demand, and their work says nothing about the miners.
fn mining(explorer: &Views, recent: &[(&BlockRecord, &BlockRecord)], page: &Page) -> Vec<Fact> {
    let (Some(retarget), Some((_, first)), Some((tip, _))) =
        (explorer.retarget(), recent.first(), recent.last())
    else {
        return Vec::new();
    };
    let work = tip.chainwork.saturating_sub(first.chainwork).to_f64();
    let seconds = tip.header.time.saturating_sub(first.header.time).max(1);
    let interval = retarget.interval.max(1);
    let adjustment = u64::from(tip.height / interval + 1) * u64::from(interval);
    let t = page.t;
    vec![
        fact(t.hash_rate, hash_rate(work / f64::from(seconds))),
        fact(t.difficulty, text::difficulty(tip.header.bits.difficulty())),
        fact(
            t.next_adjustment,
            format!("{} {}", t.block, text::grouped(adjustment)),
        ),
    ]
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="mono zeros" title="{{ hex }}"><mark>{{ zeros }}</mark>{{ digits }}<i>{{ rest }}</i></span>"#
)]
struct LeadingZeros<'a> {
    hex: &'a str,
    zeros: &'a str,
    digits: &'a str,
    /// Invisible, but copied with the others.
    rest: &'a str,
}

/// The first digits of a block's target and hash, to compare by eye.
fn hash_and_target(block: &BlockRecord, page: &Page) -> Vec<Fact> {
    let Ok(target) = block.header.bits.to_target() else {
        return Vec::new();
    };
    let count_zeros = |hex: &str| hex.bytes().take_while(|digit| *digit == b'0').count();
    let (target, hash) = (target.to_string(), block.hash.to_string());
    let length = (count_zeros(&target) + 4).max(10);
    let show = |hex: &str| {
        let (start, rest) = hex.split_at(length.min(hex.len()));
        let (zeros, digits) = start.split_at(count_zeros(start));
        Html::of(&LeadingZeros {
            hex,
            zeros,
            digits,
            rest,
        })
    };
    vec![
        rich(page.t.target, show(&target)),
        rich(page.t.latest_hash, show(&hash)),
    ]
}

fn hash_rate(mut per_second: f64) -> String {
    for prefix in ["", "k", "M", "G", "T", "P"] {
        if per_second < 999.95 {
            return format!("{per_second:.1} {prefix}H/s");
        }
        per_second /= 1000.0;
    }
    format!("{per_second:.1} EH/s")
}

#[cfg(test)]
mod tests {
    #[test]
    fn hash_rates_have_si_prefixes() {
        let shown = [0.0, 999.9, 999.99, 2_500_000.0, 7e20].map(super::hash_rate);
        assert_eq!(
            shown,
            ["0.0 H/s", "999.9 H/s", "1.0 kH/s", "2.5 MH/s", "700.0 EH/s"]
        );
    }
}
