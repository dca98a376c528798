//! The card of the home page that shows the engine's current step and the latest proposers.

use askama::Template;
use synod_api::node::{MemberStatus, VotingRound};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;
use tokio::time::timeout;

use crate::pages::block::proposers::{self, MAX_BARS, MAX_SQUARES, Proposers};
use crate::pages::frame::html::Html;
use crate::pages::frame::page::Page;
use crate::pages::frame::parts::{Fact, fact, rich};
use crate::pages::{members, stake};
use crate::state::Explorer;
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::blocks::proposer_ids::Roster;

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

impl ConsensusCard {
    /// `recent` has the last blocks with their parents, the oldest first, without premined ones.
    pub(crate) async fn of(
        explorer: &Explorer,
        snapshot: &mut Snapshot,
        page: &Page,
        recent: &[(&BlockRecord, &BlockRecord)],
    ) -> Result<Self, ExploreError> {
        let (t, names) = (page.t, &explorer.names);
        let mut votes = Html::default();
        let rules = snapshot.reader.coinbase_rules().await?;
        let (href, title, step) = if page.has_validators {
            let seals = snapshot.seals(MAX_SQUARES).await?;
            let turns = snapshot.reader.recent_turns(MAX_SQUARES).await?;
            let step = timeout(NODE_TIMEOUT, stake::step(explorer, &seals, &turns, t)).await;
            ("/validators", t.validators, step.ok().and_then(Result::ok))
        } else if page.has_members {
            let seals = snapshot.seals(MAX_SQUARES).await?;
            let status = timeout(NODE_TIMEOUT, explorer.node.members()).await;
            let status = status
                .ok()
                .and_then(Result::ok)
                .map(|status| explorer.monitor.with_faults(status));
            let round = latest_round(explorer, status.as_ref()).await;
            let step = status.map(|status| {
                let proposers = proposers::rounds(
                    &seals,
                    &crate::views::members::roster(&status, names),
                    names,
                    t,
                );
                if let Some(round) = &round {
                    votes = crate::pages::members::votes::draw(round, &status, &proposers, t);
                }
                (members::step(&status, names, t), proposers)
            });
            ("/members", t.members, step)
        } else {
            let coinbases = snapshot.coinbases(MAX_SQUARES).await?;
            let blocks = snapshot
                .reader
                .blocks_down_from(snapshot.tip.height, MAX_BARS)
                .await?;
            let proposers = proposers::miners(&blocks, &coinbases, rules, names, t);
            let mut facts = mining(explorer, recent, page);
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
            let coinbases = snapshot.coinbases(MAX_SQUARES).await?;
            proposers.by_height = proposers::identify(explorer, &coinbases, rules, &Roster::new());
        }
        Ok(Self {
            href,
            title,
            facts,
            proposers,
            votes,
        })
    }
}

/// Only Byzantine protocols have voting rounds.
async fn latest_round(explorer: &Explorer, status: Option<&MemberStatus>) -> Option<VotingRound> {
    status.filter(|it| it.tolerates_lies)?;
    let votes = timeout(NODE_TIMEOUT, explorer.node.member_votes()).await;
    votes.ok()?.ok()?.latest
}

/// Without retargeting, blocks are mined on demand, and their work says nothing about the miners.
fn mining(explorer: &Explorer, recent: &[(&BlockRecord, &BlockRecord)], page: &Page) -> Vec<Fact> {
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
