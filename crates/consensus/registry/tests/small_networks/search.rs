//! Enumerates the cases. Those that share their first events continue from copies of one network.

use std::collections::BTreeMap;
use std::fmt;

use synod_chainspec::ChainSpec;
use synod_engine::Engine;
use synod_primitives::sha256;

use crate::cases::{Event, Founding, Rules};
use crate::network::{Conduct, Network};
use crate::run::{End, Property, Run};

/// The number of initial events in a case that can be of any kind. After them, one voter after
/// another stops.
const FREE_EVENTS: usize = 2;

/// What a search has found.
#[derive(Default)]
pub(crate) struct Findings {
    pub(crate) cases: usize,
    pub(crate) partitions: usize,
    /// The cases in which finality ends, by the cause.
    pub(crate) stops: BTreeMap<End, Count>,
    /// The most rounds that a network needed to settle, and its case.
    slowest: (usize, String),
    pub(crate) broken: BTreeMap<Property, Count>,
}

/// A number of cases, and the one among them with the fewest events and keys.
#[derive(Default)]
pub(crate) struct Count {
    cases: usize,
    size: (usize, usize),
    smallest: String,
}

impl Count {
    fn add(&mut self, case: &str, size: (usize, usize)) {
        if self.cases == 0 || size < self.size {
            self.size = size;
            case.clone_into(&mut self.smallest);
        }
        self.cases += 1;
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} cases, such as {}", self.cases, self.smallest)
    }
}

/// Runs the cases of one engine. The seed selects `percent` percent of the first and of the second
/// events.
pub(crate) fn search<E: Engine + Clone>(
    rules: Rules,
    open: fn(&ChainSpec) -> Option<E>,
    percent: u32,
    seed: u64,
) -> Findings {
    let mut search = Search {
        findings: Findings::default(),
        percent,
    };
    for founding in Founding::all(rules, seed) {
        let mut run = Run::new(Network::new(founding, open));
        let case = founding.to_string();
        search.try_event(&run, Event::NeverStarts, &case, 0);
        run.tries_partitions = true;
        if search.settle(&mut run, &case, 0) {
            search.branch(&run, &case, 0);
        }
    }
    search.findings
}

struct Search {
    findings: Findings,
    percent: u32,
}

impl Search {
    /// Tries each event that can extend a case, which has `events` events so far.
    fn branch<E: Engine + Clone>(&mut self, run: &Run<E>, case: &str, events: usize) {
        let Network { founding, keys, .. } = &run.network;
        let voters = run.voters(Conduct::Reliable).len();
        let bonded = keys.iter().filter(|key| key.is_bonded).count();
        let later = 4 + founding.founders - keys.len();
        for event in Event::all(founding, voters, bonded, later) {
            let is_second_split = run.network.was_split() && matches!(event, Event::Partition(_));
            if (events < FREE_EVENTS && !is_second_split)
                || (founding.rules.has_jail() && event == Event::Stop)
            {
                self.try_event(run, event, case, events);
            }
        }
    }

    fn try_event<E: Engine + Clone>(
        &mut self,
        run: &Run<E>,
        event: Event,
        before: &str,
        events: usize,
    ) {
        let case = format!("{before}; {event:?}");
        if events < FREE_EVENTS && !is_sampled(run.network.founding.seed, &case, self.percent) {
            return;
        }
        let mut run = run.clone();
        let is_handover = events == 0 && event.changes_voters();
        run.tries_partitions = is_handover;
        run.apply(event);
        if is_handover {
            let mut hasty = run.clone();
            if hasty.hurry() {
                for next in [Event::Stop, Event::Unbond] {
                    if !hasty.voters(Conduct::Reliable).is_empty() {
                        self.try_event(&hasty, next, &format!("{case} and soon"), 1);
                    }
                }
            }
        }
        if self.settle(&mut run, &case, events + 1) {
            self.branch(&run, &case, events + 1);
        }
    }

    /// Finishes a case and records its result; returns whether further events can follow.
    fn settle<E: Engine + Clone>(&mut self, run: &mut Run<E>, case: &str, events: usize) -> bool {
        let end = run.settle();
        self.findings.add(run, end, case, events);
        matches!(end, End::Settled(_))
    }
}

/// Returns whether a case is among the `percent` percent that the seed selects.
pub(crate) fn is_sampled(seed: u64, case: &str, percent: u32) -> bool {
    let [low, high, ..] = sha256(format!("{seed} {case}").as_bytes());
    u32::from(u16::from_le_bytes([low, high])) % 100 < percent
}

impl Findings {
    /// Records how a case with this many events has ended.
    pub(crate) fn add<E>(&mut self, run: &Run<E>, end: End, case: &str, events: usize) {
        let size = (events, run.network.keys.len());
        self.cases += 1;
        self.partitions += run.partitions;
        match end {
            End::Settled(rounds) if rounds > self.slowest.0 => {
                self.slowest = (rounds, case.to_owned());
            }
            End::Settled(_) => {}
            stop => self.stops.entry(stop).or_default().add(case, size),
        }
        for property in &run.broken {
            self.broken.entry(*property).or_default().add(case, size);
        }
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} cases, and {} partitions during handovers",
            self.cases, self.partitions
        )?;
        if let (rounds @ 1.., case) = &self.slowest {
            writeln!(f, "the slowest settles in {rounds} rounds: {case}")?;
        }
        for (end, count) in &self.stops {
            writeln!(f, "{end:?}: {count}")?;
        }
        for (property, count) in &self.broken {
            writeln!(f, "{property:?} is broken in {count}")?;
        }
        Ok(())
    }
}
