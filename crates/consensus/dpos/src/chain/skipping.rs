//! When a key that cannot vote leaves its slot empty (ADR 43). This is a node's conduct, and no
//! rule of consensus.
//!
//! The jail counts blocks, but finality counts votes. Take the delegates A, B, C and a restored K.
//! While C is down nothing becomes final, but A, B and K are a quorum for the jail. If they jail C,
//! the handover to the three of them needs K's votes, so C's return no longer helps. K therefore
//! stops sealing when C is halfway to the jail. With the term `handover_needs_votes` it need not.

use synod_seal::{DelegateHash, Slot};

use super::ActiveChain;
use crate::electorate::Electorate;
use crate::jail::Jail;

/// After this many cycles without any block the key seals, so that the chain never halts for it.
const MAX_IDLE_CYCLES: u64 = 3;

/// What the jail has recorded against the delegates before a slot.
struct Absences<'a> {
    chain: &'a ActiveChain,
    jail: &'a Jail,
    /// The earlier turns of the slot's round.
    turns: Vec<(DelegateHash, bool)>,
}

impl ActiveChain {
    /// Returns whether `key` should leave its slot empty. `is_absent` returns whether a delegate
    /// has missed its last slot.
    pub(crate) fn should_skip(
        &self,
        key: &DelegateHash,
        slot: Slot,
        is_absent: impl Fn(&DelegateHash) -> bool,
    ) -> Option<bool> {
        let own_height = self.votes.votes_above(key)?;
        let terms = self.terms();
        // Where misses count without a quorum, an empty slot protects no voter.
        let needs_quorum = terms.orderly_turnover || self.settings.jail.needs_quorum;
        let idle_slots = slot.0.saturating_sub(self.slot.0);
        let is_idle = idle_slots > MAX_IDLE_CYCLES * u64::from(terms.cycle_slots);
        if terms.handover_needs_votes || !needs_quorum || is_idle {
            return Some(false);
        }
        let (schedule, jail) = self.state_at(slot)?;
        let voters = schedule.electorate.as_deref()?;
        let round = schedule.rounds.get(&schedule.current)?;
        let turns = self
            .settings
            .slots_of(schedule.current)
            .zip(self.turns(round));
        let absences = Absences {
            chain: self,
            jail: &jail,
            turns: Vec::from_iter(turns.filter(|(it, _)| *it < slot).map(|(_, turn)| turn)),
        };
        // Several keys can be restored. Finality resumes soonest with those that vote earlier.
        let votes_earlier = |it: &DelegateHash| self.votes.votes_above(it) < Some(own_height);
        let is_endangered = |it| votes_earlier(it) && is_absent(it) && absences.is_halfway(it);
        Some(
            voters.contains(key)
                && voters.has_quorum(votes_earlier)
                && !voters.has_quorum(|it| votes_earlier(it) && !is_absent(it))
                && voters.sets().flatten().any(is_endangered)
                && absences.can_afford_a_miss(key, voters),
        )
    }
}

impl Absences<'_> {
    /// Returns whether a delegate has half of the misses or of the missed laps that jail it.
    fn is_halfway(&self, delegate: &DelegateHash) -> bool {
        self.has_half_the_misses(delegate) || self.has_half_the_laps(delegate)
    }

    /// Returns whether one more miss cannot jail a delegate. An outlier is jailed only by a
    /// reliable quorum, and a delegate with half of the misses is not reliable.
    fn can_afford_a_miss(&self, delegate: &DelegateHash, voters: &Electorate) -> bool {
        let terms = self.chain.terms();
        let is_shielded = (terms.orderly_turnover || terms.jail_outliers_only)
            && !voters.has_quorum(|it| it != delegate && !self.has_half_the_misses(it));
        !self.has_half_the_laps(delegate)
            && (is_shielded || self.misses(delegate) + 1 < self.chain.settings.jail.misses)
    }

    fn has_half_the_misses(&self, delegate: &DelegateHash) -> bool {
        2 * self.misses(delegate) >= self.chain.settings.jail.misses
    }

    fn has_half_the_laps(&self, delegate: &DelegateHash) -> bool {
        2 * self.jail.missed_laps(delegate) >= self.chain.settings.jail.silent_laps()
    }

    fn misses(&self, delegate: &DelegateHash) -> u32 {
        let rule = &self.chain.settings.jail;
        self.jail.expected_misses(rule, delegate, &self.turns)
    }
}
