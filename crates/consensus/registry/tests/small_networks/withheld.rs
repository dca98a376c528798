//! Enumerates networks in which some keys seal, but do not vote: restored ones, and one that withholds on purpose.

use std::fmt;

use synod_chainspec::ChainSpec;
use synod_engine::{Engine, ValidatorStatus, VoterSet};
use synod_primitives::Height;

use crate::cases::{Event, Founding, Rules};
use crate::keys::{Voting, index_of};
use crate::network::{Conduct, Network};
use crate::run::{End, FINALITY_ROUNDS, Property, Run};
use crate::search::{Findings, is_sampled};

/// The rounds that a case waits for restored keys to vote again.
const RETURN_ROUNDS: usize = 150;
/// The rounds at the end of a case in which finality must still run.
const LAST_ROUNDS: usize = 8;
/// The missed rounds after which the jail takes a silent voter.
const ALMOST_JAILED_ROUNDS: usize = 12;

/// Which voters do not vote.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Silent {
    /// This many are restored, and do not vote for as long as the case lasts.
    Restored(usize),
    /// This many are restored. The first votes again after 30 rounds of blocks, and the others do not.
    RestoredInTurn(usize),
    /// One withholds its votes.
    Withholds,
}

/// What then happens to the last of the other voters.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    None,
    /// It is down for this many rounds.
    Pause(usize),
    /// Ten times, it is down for this many rounds and then runs for two.
    Pauses(usize),
    /// It is down for 30 rounds, in which a second voter misses every third slot.
    PauseBesideFlaky,
    /// It is down for this many rounds, and for 14 more after a second voter has stopped for good.
    PauseBesideStop(usize),
    /// All the other voters are down for 20 rounds.
    Outage,
    /// It is cut off for 20 rounds.
    Partition,
    /// Half of all slots are lost for 40 rounds.
    Slow,
    /// It unbonds, and keeps running.
    Unbond,
    /// It unbonds while the next two voters are down. Only the first of them returns, this many rounds later.
    UnbondInOutage(usize),
    /// A candidate that outranks it bonds, with a restored key.
    RestoredJoins,
}

const FAULTS: [Fault; 12] = [
    Fault::None,
    Fault::Pause(3),
    Fault::Pause(14),
    Fault::Pause(60),
    Fault::Pauses(1),
    Fault::Pauses(5),
    Fault::PauseBesideFlaky,
    Fault::PauseBesideStop(6),
    Fault::Outage,
    Fault::Partition,
    Fault::Slow,
    Fault::Unbond,
];
/// The faults that a `dpos` chain survives only with `handover_needs_votes`.
const HANDOVER_FAULTS: [Fault; 7] = [
    Fault::PauseBesideStop(8),
    Fault::PauseBesideStop(11),
    Fault::PauseBesideStop(12),
    Fault::UnbondInOutage(0),
    Fault::UnbondInOutage(2),
    Fault::UnbondInOutage(8),
    Fault::RestoredJoins,
];

/// What the cases with restored keys, and those with a key that withholds, have found.
#[derive(Default)]
pub(crate) struct SilentFindings {
    pub(crate) restored: Findings,
    pub(crate) withholding: Findings,
}

impl fmt::Display for SilentFindings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "restored: {}withholding: {}",
            self.restored, self.withholding
        )
    }
}

/// Runs `percent` percent of the cases. Networks of five founders also grow to seven keys.
pub(crate) fn search<E: Engine + Clone>(
    rules: Rules,
    open: fn(&ChainSpec) -> Option<E>,
    percent: u32,
    seed: u64,
) -> SilentFindings {
    let mut findings = SilentFindings::default();
    for founding in Founding::all(rules, seed) {
        let mut run = Run::new(Network::new(founding, open));
        run.settle();
        try_network(&run, &founding.to_string(), percent, &mut findings);
        if founding.founders == 5 && founding.seats >= 7 {
            let join = Event::Join {
                count: 2,
                start: true,
                outrank: false,
            };
            run.apply(join);
            run.settle();
            try_network(
                &run,
                &format!("{founding}; {join:?}"),
                percent,
                &mut findings,
            );
        }
    }
    findings
}

fn try_network<E: Engine + Clone>(
    run: &Run<E>,
    name: &str,
    percent: u32,
    findings: &mut SilentFindings,
) {
    let voters = run.voters(Conduct::Reliable);
    let rules = run.network.founding.rules;
    let needs_votes = rules.has_jail() && !rules.hands_over_blindly();
    let restored = (usize::from(!needs_votes)..=voters.len()).map(Silent::Restored);
    let in_turn = (2..=voters.len())
        .map(Silent::RestoredInTurn)
        .filter(|_| rules.has_jail());
    let further = HANDOVER_FAULTS.into_iter().filter(|_| needs_votes);
    for silent in restored.chain(in_turn).chain([Silent::Withholds]) {
        for fault in FAULTS.into_iter().chain(further.clone()) {
            let case = format!("{name}; {silent:?}; {fault:?}");
            if !is_sampled(run.network.founding.seed, &case, percent) {
                continue;
            }
            // No term of `pos` delays a change of the stake, so a key that withholds can come to have a third of it.
            let is_lenient =
                rules.hands_over_blindly() || (!rules.has_jail() && silent == Silent::Withholds);
            let Some((run, end)) = Case::play(run.clone(), &voters, silent, fault, is_lenient)
            else {
                continue;
            };
            let findings = match silent {
                Silent::Withholds => &mut findings.withholding,
                _ => &mut findings.restored,
            };
            findings.add(&run, end, &case, 0);
        }
    }
}

/// Plays one case. Returns the properties that it breaks, and the slots that the first voter has left empty.
pub(crate) fn play<E: Engine + Clone>(
    run: Run<E>,
    silent: Silent,
    fault: Fault,
) -> (Vec<Property>, u64) {
    let voters = run.voters(Conduct::Reliable);
    let (run, _) = Case::play(run, &voters, silent, fault, false).expect("enough voters");
    let listed = run.network.overview().validators;
    let first = listed.iter().find(|it| index_of(it.delegate) == voters[0]);
    (
        run.broken.into_iter().collect(),
        first.expect("listed").missed,
    )
}

struct Case<E> {
    run: Run<E>,
    /// The sets at the time when they first lacked a quorum, or before a fault changed the candidates.
    stopped_sets: Option<Vec<VoterSet>>,
}

impl<E: Engine + Clone> Case<E> {
    /// Returns `None` if the network has too few other voters for the fault. If `is_lenient`, the sets that follow an
    /// unbonding count, instead of those before it.
    fn play(
        run: Run<E>,
        voters: &[usize],
        silent: Silent,
        fault: Fault,
        is_lenient: bool,
    ) -> Option<(Run<E>, End)> {
        let mut case = Self {
            run,
            stopped_sets: None,
        };
        let others = case.silence(voters, silent);
        case.rounds(2);
        case.suffer(fault, &others)?;
        if is_lenient && matches!(fault, Fault::Unbond) {
            case.stopped_sets = None;
        }
        let end = case.finish();
        Some((case.run, end))
    }

    /// Keeps the first voters from voting; returns the others, the last first.
    fn silence(&mut self, voters: &[usize], silent: Silent) -> Vec<usize> {
        let network = &mut self.run.network;
        let (tip, epoch) = (network.node().tip.height.0, network.overview().epoch.0 + 1);
        let near = 30 * u32::try_from(network.founding.round_slots()).expect("few slots");
        let restored = |blocks| Voting::Restored {
            height: Height(tip + blocks),
            epoch,
        };
        let (count, first) = match silent {
            Silent::Restored(count) => (count, restored(100_000)),
            Silent::RestoredInTurn(count) => (count, restored(near)),
            Silent::Withholds => (1, Voting::Never),
        };
        let votings = std::iter::once(first).chain(std::iter::repeat(restored(100_000)));
        for (index, voting) in voters[..count].iter().zip(votings) {
            network.keys[*index].voting = voting;
        }
        voters[count..].iter().rev().copied().collect()
    }

    fn suffer(&mut self, fault: Fault, others: &[usize]) -> Option<()> {
        let (first, second) = (others.get(..1), others.get(1..2));
        match fault {
            Fault::None => {}
            Fault::Pause(rounds) => self.pause(first?, rounds),
            Fault::Pauses(rounds) => {
                for _ in 0..10 {
                    self.pause(first?, rounds);
                    self.rounds(2);
                }
            }
            Fault::PauseBesideFlaky => {
                self.set(second?, Conduct::Flaky);
                self.pause(first?, 30);
                self.set(second?, Conduct::Reliable);
            }
            Fault::PauseBesideStop(rounds) => {
                self.set(first?, Conduct::Down);
                self.rounds(rounds);
                self.set(second?, Conduct::Down);
                let earlier = self.stopped_sets.clone();
                self.rounds(1);
                // Its first miss looks like a flaky voter's, so a handover that starts then precedes the stall. That
                // happens only if the first voter is about to be jailed.
                if rounds >= ALMOST_JAILED_ROUNDS {
                    self.stopped_sets = earlier;
                }
                self.pause(first?, 13);
            }
            Fault::Outage => self.pause(second.and(Some(others))?, 20),
            Fault::Partition => {
                self.run.network.split(first?);
                self.set(first?, Conduct::Reliable);
                self.rounds(20);
                self.run.network.heal();
            }
            Fault::Slow => {
                self.run.network.is_slow = true;
                self.rounds(40);
                self.run.network.is_slow = false;
            }
            Fault::Unbond => {
                let index = first?[0];
                self.change(|network| network.keys[index].is_bonded = false);
                self.rounds(8);
            }
            Fault::UnbondInOutage(rounds) => {
                let index = first?[0];
                self.set(others.get(1..3)?, Conduct::Down);
                self.rounds(2);
                self.change(|network| network.keys[index].is_bonded = false);
                self.rounds(rounds);
                self.set(second?, Conduct::Reliable);
            }
            Fault::RestoredJoins => {
                self.change(|network| {
                    network.join(Conduct::Reliable, true);
                    let height = Height(network.node().tip.height.0 + 100_000);
                    let joined = network.keys.last_mut().expect("a key");
                    joined.voting = Voting::Restored { height, epoch: 0 };
                });
                self.rounds(8);
            }
        }
        Some(())
    }

    /// Changes the candidates. No key fails, so finality may not come to need more than the sets of this moment.
    fn change(&mut self, change: impl FnOnce(&mut Network<E>)) {
        let voters = self.run.network.real_voters().voters;
        self.stopped_sets.get_or_insert(voters);
        change(&mut self.run.network);
        self.run.network.update();
    }

    fn set(&mut self, keys: &[usize], conduct: Conduct) {
        for index in keys {
            let key = &mut self.run.network.keys[*index];
            (key.conduct, key.has_failed) = (conduct, true);
        }
        self.run.network.update();
    }

    fn pause(&mut self, keys: &[usize], rounds: usize) {
        self.set(keys, Conduct::Down);
        self.rounds(rounds);
        self.set(keys, Conduct::Reliable);
    }

    fn rounds(&mut self, count: usize) {
        for _ in 0..count {
            self.run.network.run_round();
            let voters = self.run.network.real_voters();
            if voters.spare_voters().is_none() {
                self.stopped_sets.get_or_insert(voters.voters);
            }
        }
    }

    fn check(&mut self, property: Property, holds: bool) {
        self.run.broken.extend((!holds).then_some(property));
    }

    fn is_quorum_back(&self) -> bool {
        let voters = self.run.network.real_state_of(self.stopped_sets.as_deref());
        voters.spare_voters().is_some()
    }

    /// Waits until a quorum is back, if it can be, and checks that finality then runs and keeps running.
    fn finish(&mut self) -> End {
        let tip = self.run.network.node().tip.height.0;
        let is_near =
            |it: &Voting| matches!(it, Voting::Restored { height, .. } if height.0 < tip + 1000);
        let may_return = self.run.network.keys.iter().any(|it| is_near(&it.voting));
        for _ in 0..RETURN_ROUNDS {
            if !may_return || self.is_quorum_back() {
                break;
            }
            self.rounds(1);
        }
        let must_resume = self.is_quorum_back();
        self.rounds(if must_resume { FINALITY_ROUNDS } else { 3 });
        let (before, height) = (
            self.run.network.overview(),
            self.run.network.node().final_height(),
        );
        self.rounds(LAST_ROUNDS);
        let is_running = self.run.network.node().final_height() > height;
        self.check(Property::Resumption, is_running || !must_resume);
        self.check(Property::Safety, self.run.network.agrees_on_finality());
        let keys = self.run.network.keys.clone();
        let are_all_up = keys.iter().all(|it| it.conduct == Conduct::Reliable);
        for listed in self.run.network.overview().validators {
            let is_jailed = matches!(listed.state, ValidatorStatus::Jailed(_));
            self.check(
                Property::Fairness,
                !is_jailed || keys[index_of(listed.delegate)].has_failed,
            );
            let has_missed = listed.last_missed_slot > Some(before.slot);
            self.check(
                Property::Earnings,
                !(has_missed
                    && (are_all_up || is_running)
                    && keys[index_of(listed.delegate)].voting != Voting::Always),
            );
        }
        if is_running {
            End::Settled(0)
        } else {
            self.run.check_stop()
        }
    }
}
