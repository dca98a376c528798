//! The networks and events that are enumerated.

use std::fmt;

use synod_primitives::Height;

/// An engine, and the rules of its chain.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rules {
    pub(crate) engine: &'static str,
    pub(crate) version: u32,
    pub(crate) terms: &'static [&'static str],
    pub(crate) terms_height: Height,
    /// The height of a later amendment that adds `handover_needs_votes`.
    pub(crate) votes_height: Option<Height>,
}

impl Rules {
    pub(crate) fn has_jail(&self) -> bool {
        self.engine == "dpos"
    }

    /// Returns whether a change of the voters may come to need a key that does not vote (ADR 43).
    pub(crate) fn hands_over_blindly(&self) -> bool {
        self.has_jail() && !self.terms.contains(&"handover_needs_votes")
    }
}

/// The initial configuration of a network. The founders have equal bonds.
#[derive(Clone, Copy)]
pub(crate) struct Founding {
    pub(crate) rules: Rules,
    pub(crate) founders: usize,
    pub(crate) founded_seats: usize,
    /// The seats after an amendment in the first blocks.
    pub(crate) seats: usize,
    /// The seed that determines the order of turns, and which slots a slow period loses.
    pub(crate) seed: u64,
}

impl Founding {
    /// Lists the networks, smallest first. Each number of seats is reached in up to three ways: set
    /// at the founding, amended from one seat per founder, and under `dpos` amended from one seat,
    /// which gives rounds of one slot.
    pub(crate) fn all(rules: Rules, seed: u64) -> Vec<Self> {
        let mut all = Vec::new();
        for founders in 1..=5_usize {
            // Under `pos`, seats that no candidate can take make no difference.
            let most = if rules.has_jail() { 9 } else { founders + 4 };
            for seats in (founders - 1).max(1)..=most {
                let mut founded = vec![seats, founders];
                founded.extend(rules.has_jail().then_some(1));
                founded.retain(|it| *it == seats || rules.version > 1);
                founded.sort_unstable();
                founded.dedup();
                all.extend(founded.into_iter().rev().map(|founded_seats| Self {
                    rules,
                    founders,
                    founded_seats,
                    seats,
                    seed,
                }));
            }
        }
        all
    }

    pub(crate) fn round_slots(&self) -> usize {
        if self.rules.has_jail() {
            self.seats.max(self.founded_seats)
        } else {
            4
        }
    }
}

impl fmt::Display for Founding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} founders, {} seats", self.founders, self.seats)?;
        if self.founded_seats != self.seats {
            write!(f, " (founded with {})", self.founded_seats)?;
        }
        Ok(())
    }
}

/// An event in a network. Voters that behave alike are interchangeable, so an event affects the
/// first reliable ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    /// A founder is down from the first slot on.
    NeverStarts,
    /// Candidates bond, with more stake than a founder or with less.
    Join {
        count: usize,
        start: bool,
        outrank: bool,
    },
    /// Voters begin to miss a third of their slots.
    Flake(usize),
    /// A voter stops for good.
    Stop,
    /// A voter stops for this many rounds. If it is jailed, its owner renews it.
    Pause(usize),
    /// A voter unbonds, and keeps running.
    Unbond,
    /// Half of all slots are lost.
    Slow,
    /// A majority of the voters stops, and returns together.
    Outage,
    /// This many voters are partitioned from the others.
    Partition(usize),
    /// A voter is slashed. The next voter's delegation had backed it, so that loses the penalty and stays where it is.
    Slash,
}

impl Event {
    /// Lists the possible events, given the numbers of reliable voters, bonded keys and candidates
    /// that can still join.
    pub(crate) fn all(
        founding: &Founding,
        voters: usize,
        bonded: usize,
        later: usize,
    ) -> Vec<Self> {
        let mut all = Vec::new();
        for count in [1, 2, 4].into_iter().filter(|count| *count <= later) {
            // Among `dpos` candidates that all get a seat, the rank makes no difference.
            let has_rank = bonded + count > founding.seats || !founding.rules.has_jail();
            for outrank in std::iter::once(false).chain(has_rank.then_some(true)) {
                all.extend([true, false].map(|start| Self::Join {
                    count,
                    start,
                    outrank,
                }));
            }
        }
        if voters > 0 {
            all.extend([
                Self::Stop,
                Self::Unbond,
                Self::Slow,
                Self::Outage,
                Self::Pause(20),
            ]);
            let most_flaky = if founding.rules.has_jail() { 3 } else { 1 };
            all.extend((1..=voters.min(most_flaky)).map(Self::Flake));
        }
        all.extend((voters > 1).then_some(Self::Partition(1)));
        all.extend((voters > 3).then_some(Self::Partition(voters / 2)));
        all
    }

    /// Returns whether the event can change who votes.
    pub(crate) fn changes_voters(self) -> bool {
        matches!(
            self,
            Self::Join { .. } | Self::Stop | Self::Unbond | Self::Slash
        )
    }
}
