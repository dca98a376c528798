//! The current step of an engine with stake, for the home page.

use synod_api::node::{EpochVotes, ValidatorPage};
use synod_explorer_index::stake::PastTurn;
use synod_explorer_index::text;

use super::validators::turns;
use crate::pages::block::proposers::{self, Proposers, Schedule};
use crate::pages::frame::html;
use crate::pages::frame::parts::{Fact, fact, rich};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::consensus::ConsensusView;
use crate::views::stake::roster::roster;

pub(super) fn schedule(
    explorer: &Views,
    found: &ValidatorPage,
    turns: &[PastTurn],
    t: &Texts,
) -> Schedule {
    let missed = turns.iter().filter(|it| !it.is_sealed);
    Schedule {
        missed_by: missed
            .map(|it| (it.slot, it.delegate.to_string()))
            .collect(),
        open_slot: found.slot,
        epoch_slots: found.epoch_slots.max(1),
        period: if found.engine == "dpos" {
            t.round
        } else {
            t.epoch
        },
        final_height: explorer.final_height(),
        justified_height: None,
    }
}

/// Returns the slot, its epoch or round, the next proposer and the votes, with the proposers of the last slots.
pub(in crate::pages) fn step(
    explorer: &Views,
    view: &ConsensusView,
    t: &Texts,
) -> Option<(Vec<Fact>, Proposers)> {
    let (found, finality) = view.stake.as_ref()?;
    let schedule = Schedule {
        justified_height: finality
            .justified
            .as_ref()
            .and_then(|checkpoint| checkpoint.height),
        ..schedule(explorer, found, &view.turns, t)
    };
    let mut facts = vec![
        fact(t.slot, text::grouped(found.slot)),
        fact(schedule.period, text::grouped(found.epoch)),
    ];
    if !explorer.consensus_health().is_halted() {
        let next = turns(&found.turns, 1, explorer, t).pop();
        facts.extend(next.map(|it| rich(t.next_proposer, it.whose)));
    }
    facts.extend(
        finality
            .epochs
            .first()
            .map(|it| fact(t.checkpoint_votes, votes(it))),
    );
    facts.extend(
        finality
            .prevoted_height
            .map(|it| rich(t.prevoted, html::height_link(it))),
    );
    Some((
        facts,
        proposers::slots(&view.seals, &schedule, &roster(found), &explorer.names, t),
    ))
}

/// The votes for a checkpoint, out of the validators of its epoch where they are known.
pub(super) fn votes(it: &EpochVotes) -> String {
    let of = it.validators.map(|count| format!(" / {count}"));
    format!("{}{}", it.votes, of.unwrap_or_default())
}
