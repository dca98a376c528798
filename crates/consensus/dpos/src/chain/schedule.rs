//! Electing the delegates of each round.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_primitives::Height;
use synod_seal::{DelegateHash, Epoch};

use super::turnover::Election;
use super::{ActiveChain, MAX_KNOWN_ROUNDS, RoundSchedule};
use crate::electorate::Electorate;
use crate::jail::{EndedRound, Jail, LapRule};
use crate::round::{ElectedDelegate, Round, quorum, seed};

/// The maximum number of caretakers: former delegates that keep producing blocks while no elected
/// one can. Together with two full delegate sets, the seats of a round can still be indexed by one
/// byte.
const MAX_CARETAKERS: usize = 32;

impl ActiveChain {
    /// Elects the delegates of the first two rounds from the state at the last bootstrap block.
    pub(super) fn first_schedule(&self) -> RoundSchedule {
        let mut rounds = BTreeMap::new();
        for number in [Epoch(0), Epoch(1)] {
            let seats = self.elect(number, &self.jail, None);
            rounds.insert(number, self.arrange(number, seats, None));
        }
        let first = Height(self.settings.bootstrap_height.0.saturating_add(1));
        let seats = rounds.get(&Epoch(0)).map(|round| Arc::clone(round.seats()));
        let seats = seats.unwrap_or_else(|| Arc::new([]));
        RoundSchedule {
            current: Epoch(0),
            since: seats.iter().map(|seat| (seat.delegate, first)).collect(),
            rounds,
            electorate: self
                .terms()
                .has_handover
                .then(|| Arc::new(Electorate::new(&seats))),
        }
    }

    /// Returns whether an amendment has raised the seats above the slots of a round, so that the
    /// delegates take turns across several rounds.
    fn rotates(&self, seats: &[ElectedDelegate]) -> bool {
        let slots = self.settings.round_slots;
        self.terms().cycle_slots > slots && seats.len() > slots as usize
    }

    fn arrange(
        &self,
        number: Epoch,
        seats: Arc<[ElectedDelegate]>,
        mix: Option<&[u8; 32]>,
    ) -> Arc<Round> {
        let settings = &self.settings;
        Arc::new(if self.rotates(&seats) {
            Round::rotating(settings, number, seats)
        } else {
            Round::new(settings, number, seats, &seed(settings, number, mix))
        })
    }

    /// Returns the schedule and the jail at the start of round `next`, after closing the tip's
    /// round and any empty rounds in between.
    pub(super) fn advance_to(&self, next: Epoch) -> Option<(Arc<RoundSchedule>, Arc<Jail>)> {
        let schedule = self.schedule.as_ref()?;
        let (jail, has_lap_ended) = self.count_turns(schedule, next);
        let mut electorate = schedule.electorate.as_deref().cloned();
        if let Some(electorate) = &mut electorate {
            electorate.end_round(self.votes.last_final(), |key| self.is_expelled(key));
        }
        let mut rounds = schedule.rounds.clone();
        for number in [next, Epoch(next.0.saturating_add(1))] {
            if !rounds.contains_key(&number) {
                let before = rounds.last_key_value().map(|(_, round)| round.seats());
                let seats = match (&mut electorate, before) {
                    (Some(electorate), Some(before)) => {
                        let election = Election {
                            chain: self,
                            round: number,
                            jail: &jail,
                            before,
                            has_lap_ended,
                        };
                        let elected = self.propose_voters(electorate, &election);
                        self.seat_voters(electorate, elected, before)
                    }
                    _ => self.elect(number, &jail, before),
                };
                rounds.insert(number, self.arrange(number, seats, Some(&self.mix)));
            }
        }
        while rounds.len() > MAX_KNOWN_ROUNDS {
            rounds.pop_first();
        }
        let first = Height(self.tip.height.0.saturating_add(1));
        let seats = rounds.get(&next)?.seats().iter();
        let since = seats.map(|seat| {
            let since = schedule.since.get(&seat.delegate).copied();
            (seat.delegate, since.unwrap_or(first))
        });
        let since = since.collect();
        let schedule = RoundSchedule {
            current: next,
            since,
            rounds,
            electorate: electorate.map(Arc::new),
        };
        Some((Arc::new(schedule), Arc::new(jail)))
    }

    /// Returns the jail updated with the sealed and missed slots of the tip's round. If the
    /// following round has no block, its slots count as missed too: always under
    /// `orderly_turnover`, and otherwise only if seats rotate and it is the only empty round before
    /// `next`. Also returns whether these slots have ended a lap.
    fn count_turns(&self, schedule: &RoundSchedule, next: Epoch) -> (Jail, bool) {
        let ended = schedule.current;
        let terms = self.terms();
        let rule = &self.settings.jail;
        let voters = schedule.electorate.as_deref();
        let registered = |key: &DelegateHash| self.tally.registration(key).map(|it| it.height);
        let rounds = schedule.rounds.range(ended..next.max(ended));
        let mut jail = Jail::clone(&self.jail);
        let mut has_lap_ended = false;
        if let Some(voters) = voters.filter(|_| terms.orderly_turnover) {
            let turns = EndedRound {
                round: ended,
                last: self.tip.height,
                turns: rounds.flat_map(|(_, round)| self.turns(round)).collect(),
            };
            has_lap_ended = jail.add_to_lap(rule, voters, &turns, self.lap_rule(), registered);
        } else {
            for (number, round) in rounds {
                // When seats rotate, one absent delegate can leave a short round empty, so a single
                // empty round counts. Several in a row are treated as a network outage.
                let is_skipped = number.0 + 1 == next.0 && self.rotates(round.seats());
                if (*number == ended || is_skipped)
                    && let Some(round) = self.ended_round(round)
                {
                    jail.add_round(round);
                }
            }
        }
        jail.count_final_rounds(
            rule,
            voters.filter(|_| terms.jail_outliers_only || terms.orderly_turnover),
            self.votes.last_final(),
            (ended, self.tip.height),
            registered,
        );
        (jail, has_lap_ended)
    }

    pub(super) fn lap_rule(&self) -> LapRule<'_> {
        if self.terms().handover_needs_votes {
            LapRule::Votes(&self.votes)
        } else {
            LapRule::Blocks
        }
    }

    /// Elects the delegates of a round, proposes the next electorate, and returns the elected ones.
    fn propose_voters(
        &self,
        electorate: &mut Electorate,
        election: &Election<'_>,
    ) -> Vec<ElectedDelegate> {
        // Security: an empty electorate is replaced without a vote, so its successors are chosen by
        // stake alone. If the choice depended on who produces blocks, each side of a partition
        // would choose its own.
        if self.terms().orderly_turnover && !electorate.is_empty() {
            return election.hold(electorate);
        }
        let mut seats = self
            .elect(election.round, election.jail, Some(election.before))
            .to_vec();
        // Without any candidate, the election returns the previous seats, which hold two sets
        // during a handover.
        seats.truncate(self.terms().seats as usize);
        electorate.propose(&seats, self.tip.height.next(), |key| self.is_online(key));
        seats
    }

    /// Returns the seats of a round: the elected delegates, the rest of the electorate, and
    /// caretakers if needed. Blocks are votes, so every member of the electorate must keep its
    /// seat. During a handover, delegates outside the electorate get none, which limits the seats
    /// to two sets.
    fn seat_voters(
        &self,
        electorate: &Electorate,
        mut seats: Vec<ElectedDelegate>,
        before: &[ElectedDelegate],
    ) -> Arc<[ElectedDelegate]> {
        seats.retain(|seat| !electorate.is_handing_over() || electorate.contains(&seat.delegate));
        for &ElectedDelegate { delegate, anchor } in before {
            if electorate.contains(&delegate) && seats.iter().all(|seat| seat.delegate != delegate)
            {
                let registration = self.tally.registration(&delegate);
                let anchor = registration.map_or(anchor, |latest| latest.anchor);
                seats.push(ElectedDelegate { delegate, anchor });
            }
        }
        if self.needs_caretakers(&seats) {
            let caretakers: Vec<ElectedDelegate> = before
                .iter()
                .filter(|seat| self.is_online(&seat.delegate) && !self.is_excluded(&seat.delegate))
                .filter(|seat| seats.iter().all(|other| other.delegate != seat.delegate))
                .take(MAX_CARETAKERS)
                .copied()
                .collect();
            seats.extend(caretakers);
        }
        seats.into()
    }

    /// Returns whether a slot's leader may seal its block. A slashed delegate may do so only while
    /// the round needs caretakers.
    pub(crate) fn may_seal(&self, leader: &DelegateHash, round: &Round) -> bool {
        !self.tally.is_guilty(leader) || self.needs_caretakers(round.seats())
    }

    /// Returns whether all these delegates are expelled or offline. The previous delegates then
    /// keep sealing as caretakers, since a successor needs a block to register in.
    fn needs_caretakers(&self, seats: &[ElectedDelegate]) -> bool {
        self.terms().has_caretakers
            && seats
                .iter()
                .all(|seat| self.is_expelled(&seat.delegate) || !self.is_online(&seat.delegate))
    }

    /// Returns whether a delegate has sealed a block within the vote window
    /// ([`crate::Votes::reach`]).
    pub(super) fn is_online(&self, delegate: &DelegateHash) -> bool {
        self.has_sealed_within(delegate, self.votes.reach())
    }

    fn has_sealed_within(&self, delegate: &DelegateHash, blocks: u32) -> bool {
        let recent = Height(self.tip.height.0.saturating_sub(blocks));
        self.votes.last_sealed(delegate) > Some(recent)
    }

    /// Returns whether a delegate is slashed, or excluded by a recovery.
    pub(crate) fn is_expelled(&self, delegate: &DelegateHash) -> bool {
        self.tally.is_guilty(delegate) || self.is_excluded(delegate)
    }

    /// Returns whether a recovery excludes a delegate from elections at the tip.
    pub(crate) fn is_excluded(&self, delegate: &DelegateHash) -> bool {
        self.recoveries
            .iter()
            .any(|recovery| recovery.excludes(&delegate.0, self.tip.height))
    }

    /// Iterates over the leaders of the slots of the tip's round or a later one, and whether each slot has a block.
    pub(super) fn turns(&self, round: &Round) -> impl Iterator<Item = (DelegateHash, bool)> {
        self.settings.slots_of(round.number()).filter_map(|slot| {
            let seat = round.leader(slot)?;
            Some((seat.delegate, self.sealed_slots.contains(&slot)))
        })
    }

    /// Returns a round's turns for the jail, on chains without `orderly_turnover`. `None` when too
    /// few delegates sealed, which indicates a network outage rather than a fault of the others.
    fn ended_round(&self, round: &Round) -> Option<EndedRound> {
        let turns: Vec<_> = self.turns(round).collect();
        let sealers: BTreeSet<_> = turns.iter().filter(|(_, sealed)| *sealed).collect();
        let needed = if self.rotates(round.seats()) {
            let blocks = 2 * self.terms().cycle_slots;
            let recent = round
                .seats()
                .iter()
                .filter(|seat| self.has_sealed_within(&seat.delegate, blocks));
            if recent.count() < round.quorum() as usize {
                return None;
            }
            self.settings.round_slots / 2
        } else if self.settings.jail.needs_quorum {
            // A round can have more seats than slots.
            round.quorum().min(quorum(self.settings.round_slots))
        } else {
            1
        };
        (sealers.len() >= needed as usize).then_some(EndedRound {
            round: round.number(),
            last: self.tip.height,
            turns,
        })
    }

    /// Iterates over the candidates that are neither jailed in `round` nor expelled, most votes
    /// first.
    pub(super) fn candidates(
        &self,
        round: Epoch,
        jail: &Jail,
    ) -> impl Iterator<Item = ElectedDelegate> {
        self.tally.ranking().filter_map(move |(delegate, _)| {
            let registration = self.tally.registration(&delegate)?;
            let is_jailed = jail.is_jailed(&delegate, round, registration.height);
            (!is_jailed && !self.is_expelled(&delegate)).then_some(ElectedDelegate {
                delegate,
                anchor: registration.anchor,
            })
        })
    }

    /// Elects the eligible candidates with the most votes. If there is none, the previous delegates
    /// keep their seats.
    fn elect(
        &self,
        round: Epoch,
        jail: &Jail,
        before: Option<&Arc<[ElectedDelegate]>>,
    ) -> Arc<[ElectedDelegate]> {
        let limit = usize::try_from(self.terms().seats).unwrap_or(usize::MAX);
        let seats: Arc<[ElectedDelegate]> = self.candidates(round, jail).take(limit).collect();
        match before {
            // Rounds with the same seats share one allocation.
            Some(before) if seats.is_empty() || seats == *before => Arc::clone(before),
            _ => seats,
        }
    }
}
