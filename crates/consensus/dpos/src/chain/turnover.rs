//! Elections under the term `orderly_turnover` (ADR 39). An elected candidate gets slots at once,
//! but joins the electorate only after it has sealed a block. Under `handover_needs_votes`, it must
//! also be able to vote (ADR 44).

use std::sync::Arc;

use synod_seal::{DelegateHash, Epoch};

use super::ActiveChain;
use crate::electorate::Electorate;
use crate::jail::Jail;
use crate::round::{ElectedDelegate, quorum};

/// Consensus: a delegate is *absent* once it has missed all its slots in this many laps in a row. A
/// lap is a period, normally one round, in which a quorum produced blocks (`jail::laps`).
const ABSENT_LAPS: u32 = 2;
/// Consensus: the longest time that a newly seated delegate which produces blocks waits for the
/// other new ones, so that they can join the electorate together. The unit is cycles of
/// `cycle_slots` blocks.
const MAX_WAIT_CYCLES: u32 = 3;
/// Consensus: the maximum number of absent candidates that get slots without counting toward the
/// seat limit. Together with two full delegate sets and the caretakers, the seats of a round can
/// still be indexed by one byte.
const MAX_EXTRA_SEATS: usize = 16;

/// The election of one round.
pub(super) struct Election<'a> {
    pub(super) chain: &'a ActiveChain,
    pub(super) round: Epoch,
    pub(super) jail: &'a Jail,
    /// The seats of the round before.
    pub(super) before: &'a Arc<[ElectedDelegate]>,
    /// Whether the tip's round has ended a lap, which shows that a quorum of the electorate runs.
    pub(super) has_lap_ended: bool,
}

impl Election<'_> {
    /// Proposes the next electorate, and returns the candidates that get slots.
    pub(super) fn hold(&self, electorate: &mut Electorate) -> Vec<ElectedDelegate> {
        let seats = self.seats(electorate);
        let needs_votes = self.chain.terms().handover_needs_votes;
        // Correctness: a handover that starts during a stall cannot end before the stall does, and
        // finality would then also wait for a quorum of a set that has never voted.
        if needs_votes && !self.has_lap_ended {
            return seats;
        }
        let are_all_tried = seats.iter().all(|seat| {
            let key = &seat.delegate;
            electorate.contains(key) || self.is_present(key) || self.is_absent(key)
        });
        let mut voters = self.voters(electorate, are_all_tried);
        self.omit_keys_without_votes(&mut voters);
        let from = self.chain.tip.height.next();
        // After an outage, a key that has not returned is present for two more laps.
        let has_returned = |key: &DelegateHash| !needs_votes || self.jail.missed_laps(key) == 0;
        electorate.propose(&voters, from, |key| self.is_ready(key) && has_returned(key));
        seats
    }

    /// Returns the candidates that get slots, most votes first. An absent one outside the
    /// electorate keeps its slots until it is jailed, but does not count toward the limit, so the
    /// next candidate gets slots too.
    fn seats(&self, electorate: &Electorate) -> Vec<ElectedDelegate> {
        let mut seats = Vec::new();
        let mut extra = 0;
        for candidate in self.candidates() {
            if seats.len() == self.limit() + extra {
                break;
            }
            seats.push(candidate);
            let key = &candidate.delegate;
            if self.is_absent(key) && !electorate.contains(key) {
                extra = MAX_EXTRA_SEATS.min(extra + 1);
            }
        }
        seats
    }

    /// Returns the next electorate (the delegates whose blocks count as finality votes): the top
    /// candidates that are in the current electorate, or have produced a block since getting a seat
    /// and are online. If they are too few, members that have unbonded stay, as long as some
    /// candidate has yet to meet that condition.
    ///
    /// So that one handover admits all new delegates, none joins until each of them has either
    /// produced a block or missed [`ABSENT_LAPS`] laps (`are_all_tried`), or until it has waited
    /// for [`MAX_WAIT_CYCLES`].
    fn voters(&self, electorate: &Electorate, are_all_tried: bool) -> Vec<ElectedDelegate> {
        let may_vote = |seat: &ElectedDelegate| {
            let key = &seat.delegate;
            electorate.contains(key)
                || (self.is_ready(key) && (are_all_tried || self.has_waited(key)))
        };
        let mut voters = Vec::from_iter(self.candidates().filter(may_vote).take(self.limit()));
        let vacancies = self.limit() - voters.len();
        if vacancies > 0 && !self.candidates().all(|seat| may_vote(&seat)) {
            let leaving = self.before.iter().filter(|seat| {
                electorate.contains(&seat.delegate) && self.may_stay(&seat.delegate)
            });
            voters.extend(leaving.take(vacancies));
        }
        voters
    }

    /// Takes the keys that cannot vote out of a set whose quorum would need one of them. They keep
    /// their slots, and join again once they vote. In any other set they stay, because their votes
    /// can later replace those of a voter that is lost.
    fn omit_keys_without_votes(&self, voters: &mut Vec<ElectedDelegate>) {
        let ready = voters.iter().filter(|it| self.is_ready(&it.delegate));
        if ready.count() < quorum(u32::try_from(voters.len()).unwrap_or(u32::MAX)) as usize {
            voters.retain(|it| self.chain.lap_rule().counts(&it.delegate));
        }
    }

    /// Returns whether a delegate is present, and its blocks count toward a quorum.
    fn is_ready(&self, delegate: &DelegateHash) -> bool {
        self.is_present(delegate) && self.chain.lap_rule().counts(delegate)
    }

    /// Returns whether a voter that has unbonded may stay in the electorate until it has a
    /// successor.
    ///
    /// Security: it stays only while its stake can be slashed, so absent candidates cannot keep it
    /// there for ever.
    fn may_stay(&self, delegate: &DelegateHash) -> bool {
        let chain = self.chain;
        chain
            .tally
            .table()
            .departed_at(delegate)
            .is_some_and(|height| {
                chain.tip.height.0.saturating_sub(height.0) < chain.settings.unbonding_blocks
                    && !self.jail.is_jailed(delegate, self.round, height)
                    && self.is_present(delegate)
            })
    }

    /// Returns whether a delegate has a seat, has sealed a block since it got the seat, and is
    /// still online.
    fn is_present(&self, delegate: &DelegateHash) -> bool {
        let chain = self.chain;
        let seated = chain.seated_since(delegate);
        seated.is_some()
            && chain.votes.last_sealed(delegate) >= seated
            && self.before.iter().any(|seat| seat.delegate == *delegate)
            && chain.is_online(delegate)
            && !self.is_absent(delegate)
    }

    fn has_waited(&self, delegate: &DelegateHash) -> bool {
        let chain = self.chain;
        chain.seated_since(delegate).is_some_and(|since| {
            chain.tip.height.0.saturating_sub(since.0)
                >= MAX_WAIT_CYCLES * chain.terms().cycle_slots
        })
    }

    fn is_absent(&self, delegate: &DelegateHash) -> bool {
        self.jail.missed_laps(delegate) >= ABSENT_LAPS
    }

    fn candidates(&self) -> impl Iterator<Item = ElectedDelegate> {
        self.chain.candidates(self.round, self.jail)
    }

    fn limit(&self) -> usize {
        self.chain.terms().seats as usize
    }
}
