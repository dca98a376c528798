//! Status reports for the API: candidates, schedule and finality.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_engine::{
    COUNTED_SLOTS, Finality, MAX_TURNS, Millis, RegistrationBond, Turn, TurnCount,
    ValidatorOverview, ValidatorStatus, ValidatorSummary, Voter, VoterSet,
};
use synod_primitives::OutPoint;
use synod_seal::{DelegateHash, Epoch, Slot, StakeCoin};

use crate::engine::DelegatedStake;
use crate::round::{Round, quorum};

/// A voter counts as offline once it has missed this many slots in a row.
const OFFLINE_TURNS: usize = 3;
/// How many cycles jailing may take after a delegate has missed enough slots, before the status
/// reports the delegate as inactive but not jailed. A cycle has one slot per delegate.
const JAIL_DELAY_CYCLES: u32 = 6;

/// Values that are computed once for all validator summaries.
struct OverviewContext {
    round: Option<Arc<Round>>,
    voters: BTreeSet<DelegateHash>,
    number: Epoch,
    counts: BTreeMap<DelegateHash, TurnCount>,
    next: BTreeMap<DelegateHash, Slot>,
}

impl DelegatedStake {
    pub(crate) fn validator_overview(&self, now: Millis) -> ValidatorOverview {
        let settings = &self.settings;
        let tally = self.chain.tally();
        let slot = settings.slot_at(now);
        // The seats of rounds before the tip's are not kept.
        let shown = slot.max(self.chain.slot()).max(Slot(1));
        let turns = self.turns(shown);
        let mut next = BTreeMap::new();
        for turn in &turns {
            next.entry(turn.delegate).or_insert(turn.slot);
        }
        let round = self.chain.round_at(shown);
        let seats = round.iter().flat_map(|it| it.seats().iter());
        let seated = BTreeSet::from_iter(seats.map(|it| it.delegate));
        let context = OverviewContext {
            round,
            voters: self
                .chain
                .voters_until(shown)
                .unwrap_or_else(|| seated.clone()),
            number: settings.round_of(shown),
            counts: self.recent.count(self.chain.slot()),
            next,
        };
        let mut listed: BTreeSet<DelegateHash> = tally.guilty().copied().collect();
        listed.extend(tally.ranking().map(|(delegate, _)| delegate));
        listed.extend(seated.union(&context.voters));
        let elected = self.electable(context.number);
        let validators = listed.iter().map(|it| self.summary(it, &elected, &context));
        let mut validators: Vec<ValidatorSummary> = validators.collect();
        validators.sort_by_key(|it| (std::cmp::Reverse(it.amount_sat), it.delegate));
        ValidatorOverview {
            at: self.chain.tip(),
            tip_slot: self.chain.slot(),
            slot,
            epoch: settings.round_of(slot),
            start_time: settings.start_time(),
            slot_s: settings.slot_s,
            epoch_slots: settings.round_slots,
            cycle_slots: settings.round_slots.max(self.chain.terms().seats),
            seats: self.chain.terms().seats,
            counted_slots: self.recent.counted(self.chain.slot()),
            bonded_sat: tally.voting_sat(),
            turns,
            missed: self.recent.missed(),
            validators,
        }
    }

    /// Returns the candidates that an election at the current tip would seat.
    fn electable(&self, round: Epoch) -> BTreeSet<DelegateHash> {
        let tally = self.chain.tally();
        let later = Epoch(round.0.saturating_add(2));
        let candidates = tally.ranking().map(|(delegate, _)| delegate);
        let free = candidates.filter(|delegate| {
            let registered = tally.registration(delegate).map(|it| it.height);
            registered.is_some_and(|it| !self.chain.jail().is_jailed(delegate, later, it))
        });
        let seats = usize::try_from(self.chain.terms().seats).unwrap_or(usize::MAX);
        free.filter(|delegate| !self.chain.is_excluded(delegate))
            .take(seats)
            .collect()
    }

    /// Returns the leaders of the remaining slots of this round and of the next one.
    fn turns(&self, slot: Slot) -> Vec<Turn> {
        let settings = &self.settings;
        let first = slot.max(Slot(self.chain.slot().0.saturating_add(1)));
        let end = settings.first_slot(Epoch(settings.round_of(slot).0.saturating_add(2)));
        let slots = (first.0..end.0).map(Slot).take(MAX_TURNS);
        self.leaders(slots)
            .into_iter()
            .map(|(slot, delegate)| Turn { slot, delegate })
            .collect()
    }

    fn leaders(&self, slots: impl Iterator<Item = Slot>) -> BTreeMap<Slot, DelegateHash> {
        let mut leaders = BTreeMap::new();
        let mut known: Option<(Epoch, Option<Arc<Round>>)> = None;
        for slot in slots {
            let number = self.settings.round_of(slot);
            let round = match &known {
                Some((it, round)) if *it == number => round.clone(),
                _ => self.chain.round_at(slot),
            };
            if let Some(seat) = round.as_ref().and_then(|it| it.leader(slot)) {
                leaders.insert(slot, seat.delegate);
            }
            known = Some((number, round));
        }
        leaders
    }

    fn summary(
        &self,
        delegate: &DelegateHash,
        elected: &BTreeSet<DelegateHash>,
        context: &OverviewContext,
    ) -> ValidatorSummary {
        let tally = self.chain.tally();
        let registration = tally.registered_bond(delegate);
        let seats = context.round.as_ref().map(|it| it.seats());
        let seat = seats.and_then(|it| it.iter().position(|seat| seat.delegate == *delegate));
        let amount_sat = tally.votes_for(delegate);
        let count = context.counts.get(delegate).copied().unwrap_or_default();
        let seen_key = self.recent.seen_key(delegate);
        let is_voter = context.voters.contains(delegate) && !self.chain.is_expelled(delegate);
        let jailed = self.jailed(delegate, context.number);
        let record = self.chain.jail().participation(delegate);
        let mut summary = ValidatorSummary {
            delegate: *delegate,
            key: seen_key.map(|it| it.key),
            name: tally.registration(delegate).and_then(|it| it.name.clone()),
            state: if tally.is_guilty(delegate) {
                ValidatorStatus::Slashed
            } else if self.chain.is_excluded(delegate) {
                ValidatorStatus::Excluded
            } else if let Some(jailed) = jailed {
                ValidatorStatus::Jailed(jailed.until)
            } else if (seat.is_some() || is_voter) && registration.is_none() {
                ValidatorStatus::Unbonding
            } else if seat.is_some() {
                ValidatorStatus::Active
            } else if is_voter || elected.contains(delegate) {
                ValidatorStatus::Pending
            } else {
                ValidatorStatus::Standby
            },
            seat: seat.and_then(|it| u32::try_from(it).ok()),
            is_voter,
            votes_above: self.chain.votes().votes_above(delegate),
            is_renewed: jailed
                .zip(registration)
                .is_some_and(|(term, (_, coin))| coin.height > term.since),
            last_jailed: record.and_then(|it| it.jailed).map(|term| term.since),
            is_outvoted: false,
            registration: registration.map(|(outpoint, coin)| registration_bond(*outpoint, coin)),
            amount_sat,
            active_sat: if seat.is_some() { amount_sat } else { 0 },
            sealed: count.sealed,
            missed: count.missed,
            last_slot: count.last_slot,
            missed_in_a_row: count.missed_in_a_row,
            last_missed_slot: count.last_missed_slot,
            last_vote: None,
            next_slot: context.next.get(delegate).copied(),
        };
        summary.is_outvoted =
            summary.state == ValidatorStatus::Active && !elected.contains(delegate);
        summary
    }

    pub(crate) fn finality_status(&self) -> Finality {
        let settings = &self.settings;
        let round = self.chain.round_at(self.chain.slot().max(Slot(1)));
        let seats = round.iter().flat_map(|it| it.seats().iter());
        let seated: BTreeSet<DelegateHash> = seats.map(|it| it.delegate).collect();
        let tally = self.chain.tally();
        let is_leaving = |key: &DelegateHash| {
            tally.registration(key).is_none() && !tally.is_guilty(key) && tally.votes_for(key) > 0
        };
        let quorum = round.map_or_else(|| quorum(self.chain.terms().seats), |it| it.quorum());
        Finality {
            at: self.chain.tip(),
            finalized: self.finalized,
            finalized_epoch: None,
            justified: None,
            prevoted: Some(self.prevoted()),
            unjustified_source: None,
            blocked_key: self.blocked_key(),
            lag_blocks: quorum.saturating_mul(2).saturating_sub(1),
            slot_s: settings.slot_s,
            links: Vec::new(),
            voters: match self.chain.electorate() {
                Some(electorate) => electorate.sets().map(|it| self.voter_set(it)).collect(),
                None => vec![self.voter_set(&seated)],
            },
            unjailed: Vec::from_iter(seated.iter().copied().filter(|it| self.is_unjailed(it))),
            leaving: seated.into_iter().filter(is_leaving).collect(),
        }
    }

    fn voter_set(&self, keys: &BTreeSet<DelegateHash>) -> VoterSet {
        let votes = self.chain.votes();
        // While finality keeps up, it waits for no key that has only missed some slots, such as
        // one that has started late.
        let is_lagging = votes.tip().0.saturating_sub(votes.last_final().0) > votes.reach();
        VoterSet::new(keys.iter().map(|key| {
            let missed = self.recent.missed_of_last(key, OFFLINE_TURNS);
            let votes_above = votes.votes_above(key);
            // An unanswered request can explain one block without votes.
            let is_withholding = missed == 0 && votes.is_withholding(key);
            let is_online = missed < OFFLINE_TURNS && votes_above.is_none() && !is_withholding;
            Voter {
                delegate: *key,
                weight: 1,
                is_online,
                is_punctual: is_online && (missed == 0 || !is_lagging),
                votes_above,
            }
        }))
    }

    /// Returns whether a seated delegate is inactive but not jailed. It has either been silent for
    /// longer than jailing takes, or joined the electorate after the bootstrap and never sealed a
    /// block.
    fn is_unjailed(&self, key: &DelegateHash) -> bool {
        let chain = &self.chain;
        let Some(registration) = chain.tally().registration(key) else {
            return false;
        };
        let is_untried_voter = registration.height > self.settings.bootstrap_height
            && chain.electorate().is_some_and(|it| it.contains(key))
            && chain.votes().last_sealed(key).is_none();
        let misses = if is_untried_voter {
            0
        } else {
            self.settings.jail.misses
        };
        chain.silent_blocks(key) > Some((misses + JAIL_DELAY_CYCLES) * chain.terms().cycle_slots)
            && self
                .jailed(key, self.settings.round_of(chain.slot()))
                .is_none()
    }

    /// Returns the leaders of the empty slots between `before` and `slot`, within the last
    /// [`COUNTED_SLOTS`] slots.
    pub(crate) fn leaders_between(&self, before: Slot, slot: Slot) -> BTreeMap<Slot, DelegateHash> {
        let first = before.0.saturating_add(1);
        let first = first.max(slot.0.saturating_sub(COUNTED_SLOTS));
        self.leaders((first..slot.0).map(Slot))
    }
}

fn registration_bond(outpoint: OutPoint, coin: &StakeCoin) -> RegistrationBond {
    RegistrationBond {
        outpoint,
        owner: coin.program.owner,
        amount: coin.amount,
        height: coin.height,
        commission_percent: coin.commission_percent,
    }
}
