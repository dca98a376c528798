//! Applies an event to a network, and checks the properties until the network has settled.

use std::collections::BTreeSet;

use synod_engine::{Engine, Finality, ValidatorStatus, ValidatorSummary};

use crate::cases::Event;
use crate::display::Display;
use crate::keys::index_of;
use crate::network::{Conduct, Network};

/// The rounds of a slow period.
const SLOW_ROUNDS: usize = 40;
/// The rounds of an outage or a partition, which exceed the 12 misses that jail.
const OUTAGE_ROUNDS: usize = 20;
/// The rounds between two events, when the second comes before the network has settled.
const HASTY_ROUNDS: usize = 3;
/// The rounds after an event before a network can count as settled, so that late effects show.
const MIN_ROUNDS: usize = 6;
/// The limit on the rounds that a network takes to settle. With more keys than slots per round, it
/// is multiplied by their ratio.
const MAX_ROUNDS: usize = 200;
/// The rounds in which a quorum has to finalize a block, or a node has to name the missing voters.
pub(crate) const FINALITY_ROUNDS: usize = 40;

/// The properties of docs/guarantees.md.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Property {
    /// No two blocks at one height become final.
    Safety,
    /// While finality continues, a key that never seals loses its seat, and one that unbonds is released.
    Release,
    /// The voters survive as many failures as the running delegates allow, whatever other candidates there are.
    Tolerance,
    /// A reliable key is never jailed.
    Fairness,
    /// Finality stops only when a third of a set has failed, and the node names those keys.
    Liveness,
    /// A delegator's share does not rise when its validator unbonds.
    Rewards,
    /// Finality resumes once a quorum of each set that voted when it stopped is back.
    Resumption,
    /// A restored key seals all its slots while the other voters seal theirs.
    Earnings,
    /// A key whose state reads as not needed can be stopped without harm to finality.
    NotNeeded,
    /// In the end, a key with a seat is shown as online only if it seals, and as offline only if it does not.
    Online,
    /// Exactly the keys that are shown with a seat get slots, and so can earn.
    Seats,
    /// A jailed key is shown as renewed if and only if its owner has renewed it.
    Advice,
}

/// How the rounds after an event ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum End {
    /// Finality continues with the expected voters after this many rounds.
    Settled(usize),
    /// A third of a set has failed.
    Stopped,
    /// A quorum needs flaky `dpos` keys. A request that a key ignores may have been signed, so its next block withholds votes.
    StoppedByMisses,
    /// Under `pos`, all validators have unbonded, so no stake can vote.
    WithoutStake,
    /// The network has not settled in time.
    Unsettled,
}

#[derive(Clone)]
pub(crate) struct Run<E> {
    pub(crate) network: Network<E>,
    /// The properties that the last event has broken.
    pub(crate) broken: BTreeSet<Property>,
    /// Whether to try all partitions in each round of a handover.
    pub(crate) tries_partitions: bool,
    /// The number of partitions tried during the last event.
    pub(crate) partitions: usize,
    /// The number of failures that the voters could tolerate before the last event.
    spare_before: usize,
    /// The keys that have stopped or were in jail since then.
    lost: BTreeSet<usize>,
    display: Display,
}

impl<E: Engine + Clone> Run<E> {
    pub(crate) fn new(network: Network<E>) -> Self {
        Self {
            network,
            broken: BTreeSet::new(),
            tries_partitions: false,
            partitions: 0,
            spare_before: 0,
            lost: BTreeSet::new(),
            display: Display::default(),
        }
    }

    /// Returns the voters that are bonded and have this conduct.
    pub(crate) fn voters(&self, conduct: Conduct) -> Vec<usize> {
        let mut voters = members(&self.network.real_voters());
        let keys = &self.network.keys;
        voters.retain(|it| keys[*it].is_bonded && keys[*it].conduct == conduct);
        voters.into_iter().collect()
    }

    /// Makes an event happen. One that lasts for a number of rounds is over afterwards.
    pub(crate) fn apply(&mut self, event: Event) {
        self.broken.clear();
        self.lost.clear();
        self.display.forget_idle_keys();
        self.partitions = 0;
        let spare = self.network.real_voters().spare_voters().unwrap_or(0);
        self.spare_before = spare.min(self.possible_spare());
        let before = self.tries_partitions.then(|| self.network.clone());
        let voters = self.voters(Conduct::Reliable);
        match event {
            Event::Join {
                count,
                start,
                outrank,
            } => {
                let conduct = if start {
                    Conduct::Reliable
                } else {
                    Conduct::Down
                };
                (0..count).for_each(|_| self.network.join(conduct, outrank));
            }
            Event::Flake(count) => self.fail(&voters[..count], Conduct::Flaky),
            Event::NeverStarts | Event::Stop => self.fail(&voters[..1], Conduct::Down),
            Event::Pause(rounds) => {
                self.fail(&voters[..1], Conduct::Reliable);
                self.stop_for(&voters[..1], rounds);
            }
            Event::Unbond => self.network.keys[voters[0]].is_bonded = false,
            Event::Slash => {
                self.fail(&voters[..1], Conduct::Down);
                self.network.slash(voters[0], voters[1]);
            }
            Event::Slow => {
                self.network.is_slow = true;
                self.run(SLOW_ROUNDS);
                self.network.is_slow = false;
            }
            Event::Outage => {
                let running = [voters, self.voters(Conduct::Flaky)].concat();
                self.stop_for(&running[..=running.len() / 2], OUTAGE_ROUNDS);
            }
            Event::Partition(count) => {
                let cut_off = &voters[..count];
                // Unless the others go on finalizing, this is a common outage, which must jail no key.
                let mut others = self.network.real_voters();
                for voter in others.voters.iter_mut().flat_map(|set| &mut set.voters) {
                    voter.is_online &= !cut_off.contains(&index_of(voter.delegate));
                }
                if others.spare_voters().is_some() {
                    self.fail(cut_off, Conduct::Reliable);
                }
                self.network.split(cut_off);
                self.run(OUTAGE_ROUNDS);
                self.network.heal();
            }
        }
        self.network.update();
        if let Some(before) = before {
            // Only one side learns of the event.
            self.try_partitions(&before);
        }
    }

    fn fail(&mut self, keys: &[usize], conduct: Conduct) {
        for index in keys {
            self.network.keys[*index].conduct = conduct;
            self.network.keys[*index].has_failed = true;
            self.lost
                .extend((conduct != Conduct::Flaky).then_some(index));
        }
    }

    fn stop_for(&mut self, keys: &[usize], rounds: usize) {
        let before = self.network.keys.clone();
        keys.iter()
            .for_each(|it| self.network.keys[*it].conduct = Conduct::Down);
        self.network.update();
        self.run(rounds);
        keys.iter()
            .for_each(|it| self.network.keys[*it].conduct = before[*it].conduct);
    }

    fn run(&mut self, rounds: usize) {
        (0..rounds).for_each(|_| self.network.run_round());
        self.check(Property::Safety, self.network.agrees_on_finality());
    }

    fn check(&mut self, property: Property, holds: bool) {
        self.broken.extend((!holds).then_some(property));
    }

    /// Runs [`HASTY_ROUNDS`] rounds, without waiting for the network to settle; returns whether
    /// finality can continue.
    pub(crate) fn hurry(&mut self) -> bool {
        self.run(HASTY_ROUNDS);
        self.network.real_voters().spare_voters().is_some()
    }

    /// Runs until the expected voters finalize blocks, or until finality has stopped.
    pub(crate) fn settle(&mut self) -> End {
        let mut finalized = (0, self.network.node().final_height());
        let keys_per_slot = self
            .network
            .keys
            .len()
            .div_ceil(self.network.founding.round_slots());
        for round in 1..=MAX_ROUNDS * keys_per_slot {
            self.run(1);
            let (voters, validators) = (self.network.real_voters(), self.validators());
            self.broken.extend(
                self.display
                    .check_round(&self.network, &voters, &validators),
            );
            self.check_round(&voters, &validators);
            let height = self.network.node().final_height();
            if voters.spare_voters().is_none() {
                return self.check_stop();
            } else if height > finalized.1 {
                finalized = (round, height);
                if round >= MIN_ROUNDS && self.unmet(&voters, &validators).is_none() {
                    self.network.prune();
                    return End::Settled(round);
                }
            } else if round - finalized.0 > FINALITY_ROUNDS {
                self.check(Property::Liveness, !voters.missing_voters().is_empty());
                self.check_stop();
                return End::StoppedByMisses;
            }
        }
        let unmet = self.unmet(&self.network.real_voters(), &self.validators());
        self.broken.extend(unmet.or(Some(Property::Liveness)));
        End::Unsettled
    }

    fn validators(&self) -> Vec<ValidatorSummary> {
        self.network.overview().validators
    }

    fn check_round(&mut self, voters: &Finality, validators: &[ValidatorSummary]) {
        for validator in validators
            .iter()
            .filter(|it| matches!(it.state, ValidatorStatus::Jailed(_)))
        {
            let index = index_of(validator.delegate);
            let key = &self.network.keys[index];
            let is_running = key.conduct != Conduct::Down;
            self.check(Property::Fairness, key.has_failed);
            self.lost.extend(is_running.then_some(index));
            if is_running && !validator.is_renewed {
                self.display.record_renewal(&self.network, index);
                self.network.renew(index);
                self.network.update();
            }
        }
        self.check(Property::Rewards, !self.network.has_overpaid);
        if self.network.founding.rules.has_jail() {
            let expected = self.spare_before.checked_sub(self.lost.len());
            let expected = expected.map(|it| it.min(self.possible_spare()));
            self.check(Property::Tolerance, voters.spare_voters() >= expected);
        }
        if self.tries_partitions && voters.voters.len() > 1 {
            self.try_partitions(&self.network.clone());
        }
    }

    /// Returns how many seats the running candidates can fill.
    fn fillable_seats(&self, is_left_out: impl Fn(&usize) -> bool) -> usize {
        let keys = self.network.keys.iter().enumerate();
        let running = keys.filter(|(index, it)| {
            it.is_bonded && it.conduct != Conduct::Down && !is_left_out(index)
        });
        running.count().min(self.network.founding.seats)
    }

    /// Returns how many failures the running candidates would survive as voters.
    fn possible_spare(&self) -> usize {
        self.fillable_seats(|it| self.lost.contains(it))
            .saturating_sub(1)
            / 3
    }

    /// Returns the property that would be broken if the voters and seats stayed as they are.
    fn unmet(&self, voters: &Finality, validators: &[ValidatorSummary]) -> Option<Property> {
        let seated = validators.iter().filter(|it| it.seat.is_some());
        let mut seated = BTreeSet::from_iter(seated.map(|it| index_of(it.delegate)));
        seated.extend(members(voters));
        let has_jail = self.network.founding.rules.has_jail();
        let fillable = self.fillable_seats(|_| false);
        let must_leave = |index: &usize| {
            let key = &self.network.keys[*index];
            (has_jail && key.conduct == Conduct::Down) || (!key.is_bonded && fillable > 0)
        };
        if voters.voters.len() > 1 || seated.iter().any(must_leave) {
            return Some(Property::Release);
        }
        if members(voters).len() < fillable {
            return Some(Property::Tolerance);
        }
        (!Display::shows_who_seals(&self.network)).then_some(Property::Online)
    }

    /// Checks that the node names the voters that finality lacks, provided that any key still makes blocks.
    pub(crate) fn check_stop(&mut self) -> End {
        let tip = self.network.node().tip.height;
        for _ in 0..FINALITY_ROUNDS {
            let real = self.network.real_voters();
            if real.voters.iter().any(|set| set.voters.is_empty()) {
                return End::WithoutStake;
            }
            let reported = self.network.node().engine.finality().expect("finality");
            if reported.missing_voters() == real.missing_voters() {
                return End::Stopped;
            }
            if self
                .network
                .keys
                .iter()
                .all(|it| it.conduct == Conduct::Down)
            {
                break;
            }
            self.run(1);
        }
        self.check(Property::Liveness, self.network.node().tip.height <= tip);
        End::Stopped
    }

    /// Splits the keys at every position. The first ones continue from `other`, and the rest from this network. If both
    /// sides finalize a block of their own, those conflict.
    fn try_partitions(&mut self, other: &Network<E>) {
        let count = self.network.keys.len();
        for split in 1..count {
            let mut sides = [(other, 0..split), (&self.network, split..count)];
            // The smaller side is the cheaper one, and normally finalizes nothing.
            sides.sort_by_key(|(_, keys)| keys.len());
            let conflicts = sides
                .into_iter()
                .all(|(network, keys)| finalizes_alone(network.clone(), keys));
            self.partitions += 1;
            self.check(Property::Safety, !conflicts);
        }
    }
}

fn finalizes_alone<E: Engine + Clone>(
    mut network: Network<E>,
    keys: std::ops::Range<usize>,
) -> bool {
    for (index, key) in network.keys.iter_mut().enumerate() {
        if !keys.contains(&index) {
            key.conduct = Conduct::Down;
        }
    }
    network.update();
    let fork = network.node().tip.height;
    (0..OUTAGE_ROUNDS).any(|_| {
        network.run_round();
        network.node().final_height() > fork
    })
}

/// Returns the keys of all sets.
pub(crate) fn members(finality: &Finality) -> BTreeSet<usize> {
    let voters = finality.voters.iter().flat_map(|set| &set.voters);
    voters.map(|it| index_of(it.delegate)).collect()
}
