//! The rules in force at each height, as named values (ADR 36).

use std::sync::Arc;

use synod_primitives::Height;

use crate::{ChainSpec, Term};

/// The rules that depend on a network's rules version and amendments. Those of another engine are off.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Terms {
    /// A new validator set gains its say in finality through a handover.
    pub has_handover: bool,
    /// Former validators keep sealing while no selected one is online.
    pub has_caretakers: bool,
    /// Validator keys renew their hash chains without a recovery.
    pub renews_keys: bool,
    /// Delegators share in rewards, less a commission.
    pub shares_rewards: bool,
    /// Evidence cannot slash stake that came after the offense, and votes never become slashable (ADR 5).
    pub limits_liability: bool,
    /// The rules for liability, ownership and commissions of ADR 28.
    pub has_stake_history: bool,
    /// How many candidates an election takes.
    pub seats: u32,
    /// The slots of a `pos` epoch, or those in which every `dpos` delegate has a turn. It never decreases.
    pub cycle_slots: u32,
    /// The blocks after which accrued rewards are paid; `None` where each block pays its own.
    pub reward_interval_blocks: Option<u32>,
    /// A missed slot uses up a bond's age.
    pub misses_use_age: bool,
    /// A delegate is jailed only while a quorum of the others seals reliably.
    pub jail_outliers_only: bool,
    /// The rules of ADR 39 for validators that join, fail or unbond.
    pub orderly_turnover: bool,
    /// The rules of ADR 44, by which the voters of `dpos` change only to a set that can vote. They build on `orderly_turnover`.
    pub handover_needs_votes: bool,
    /// A slashing leaves redelegated stake bonded, and an unbonding its date (ADR 49). It needs `has_stake_history`.
    pub slashing_in_place: bool,
    /// The half-life of ASERT in seconds.
    pub half_life_s: Option<u32>,
    /// The most seconds between two blocks that count toward the difficulty.
    pub max_gap_s: Option<u32>,
    /// ASERT is anchored at each block's parent, and a block may not be older than its parent.
    pub is_anchored_at_parent: bool,
}

impl Terms {
    /// Returns how many seconds a block's time may be ahead of the clock under ASERT.
    ///
    /// Security: a postdated block lowers the next one's difficulty, by 16 % at most. It must also stay well within
    /// the gap that counts, or it would discard time and slow the chain.
    #[must_use]
    pub fn max_future_s(&self) -> Option<u32> {
        Some((self.half_life_s? / 4).min(self.max_gap_s.unwrap_or(u32::MAX) / 3))
    }

    fn amend(&mut self, term: Term, has_elections: bool) {
        match term {
            Term::StakeHistory => self.has_stake_history = true,
            Term::Seats(seats) => self.seats = seats,
            Term::RewardInterval(blocks) => self.reward_interval_blocks = Some(blocks),
            Term::MissesUseAge => self.misses_use_age = true,
            Term::HalfLife(seconds) => self.half_life_s = Some(seconds),
            Term::MaxGap(seconds) => self.max_gap_s = Some(seconds),
            Term::JailOutliersOnly => self.jail_outliers_only = true,
            Term::OrderlyTurnover => self.orderly_turnover = true,
            Term::HandoverNeedsVotes => {
                self.orderly_turnover = true;
                self.handover_needs_votes = true;
            }
            Term::SlashingInPlace => self.slashing_in_place = true,
        }
        if has_elections {
            self.cycle_slots = self.cycle_slots.max(self.seats);
        }
        self.is_anchored_at_parent = self.half_life_s.is_some();
    }
}

/// The terms of every height of a chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TermSchedule(Arc<[(Height, Terms)]>);

impl TermSchedule {
    /// Returns the terms of the block at `height`.
    #[must_use]
    pub fn at(&self, height: Height) -> &Terms {
        &self.0[self.0.partition_point(|(from, _)| *from <= height) - 1].1
    }

    /// Returns the terms before any amendment.
    #[must_use]
    pub fn founding(&self) -> &Terms {
        &self.0[0].1
    }

    /// Returns the terms after all amendments.
    #[must_use]
    pub fn latest(&self) -> &Terms {
        self.at(Height(u32::MAX))
    }

    /// Iterates over the founding terms and each later state, with their first heights.
    pub fn changes(&self) -> impl Iterator<Item = &(Height, Terms)> {
        self.0.iter()
    }

    /// Returns the first height whose terms meet a condition.
    pub fn first_height(&self, holds: impl Fn(&Terms) -> bool) -> Option<Height> {
        self.changes()
            .find(|(_, terms)| holds(terms))
            .map(|(height, _)| *height)
    }
}

impl From<Terms> for TermSchedule {
    fn from(terms: Terms) -> Self {
        Self(Arc::new([(Height::GENESIS, terms)]))
    }
}

impl ChainSpec {
    /// Computes the terms of every height.
    #[must_use]
    pub fn terms(&self) -> TermSchedule {
        let engine = &self.consensus.engine;
        let mut amendments = self.all_amendments();
        // Bootstrap blocks have no proposer to credit.
        for amendment in &mut amendments {
            if matches!(amendment.term, Term::RewardInterval(_)) {
                amendment.height = amendment.height.max(self.bootstrap_height().next());
            }
        }
        amendments.sort_by_key(|amendment| amendment.height);
        let mut terms = engine.settings().founding_terms();
        let mut changes = vec![(Height::GENESIS, terms)];
        for amendment in amendments {
            terms.amend(amendment.term, engine.kind().has_elections);
            changes.push((amendment.height, terms));
        }
        TermSchedule(changes.into())
    }
}
