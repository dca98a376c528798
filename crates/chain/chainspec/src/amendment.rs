//! Amendments: terms that operators change from an agreed height, outside the chain id (ADR 36).

use std::fmt;
use std::mem::discriminant;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use synod_primitives::Height;

use crate::check::{is_outside, refuse};
use crate::{ChainSpec, SpecError};

/// The most amended terms of a spec; handshakes list them all.
const MAX_AMENDMENTS: usize = 200;
/// The longest time between two payments of accrued rewards, in blocks.
const MAX_REWARD_INTERVAL: u32 = 10_000_000;

/// A term that can be amended, with its new value. As text it is `NAME=VALUE`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Term {
    /// The rules for liability, ownership and commissions of ADR 28.
    StakeHistory,
    /// The number of delegates, or the most validators.
    Seats(u32),
    /// Rewards accrue, and are paid after this many blocks.
    RewardInterval(u32),
    /// A missed slot uses up a bond's age.
    MissesUseAge,
    /// The half-life of ASERT in seconds.
    HalfLife(u32),
    /// The most seconds between two blocks that count toward the difficulty.
    MaxGap(u32),
    /// A delegate is jailed only while a quorum of the others seals reliably.
    JailOutliersOnly,
    /// The rules of ADR 39 for validators that join, fail or unbond.
    OrderlyTurnover,
    /// The rules of ADR 44, by which the voters of `dpos` change only to a set that can vote.
    HandoverNeedsVotes,
    /// The rules of ADR 49, by which a slashing leaves redelegated stake bonded and an unbonding its date.
    SlashingInPlace,
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StakeHistory => write!(f, "stake_history=true"),
            Self::Seats(seats) => write!(f, "seats={seats}"),
            Self::RewardInterval(blocks) => write!(f, "reward_interval_blocks={blocks}"),
            Self::MissesUseAge => write!(f, "misses_use_age=true"),
            Self::HalfLife(seconds) => write!(f, "half_life_s={seconds}"),
            Self::MaxGap(seconds) => write!(f, "max_gap_s={seconds}"),
            Self::JailOutliersOnly => write!(f, "jail_outliers_only=true"),
            Self::OrderlyTurnover => write!(f, "orderly_turnover=true"),
            Self::HandoverNeedsVotes => write!(f, "handover_needs_votes=true"),
            Self::SlashingInPlace => write!(f, "slashing_in_place=true"),
        }
    }
}

impl FromStr for Term {
    type Err = SpecError;

    fn from_str(text: &str) -> Result<Self, SpecError> {
        let (name, value) = text.split_once('=').unwrap_or((text, "true"));
        let (name, value) = (name.trim().replace('-', "_"), value.trim());
        let refusal = |reason| SpecError::Term {
            term: text.to_owned(),
            reason,
        };
        let number = || {
            value
                .replace('_', "")
                .parse()
                .map_err(|_| refusal("the value must be a whole number without a unit"))
        };
        let switch = |term| {
            (value == "true")
                .then_some(term)
                .ok_or_else(|| refusal("this term can only be set to true"))
        };
        match name.as_str() {
            "stake_history" => switch(Self::StakeHistory),
            "seats" | "max_validators" => number().map(Self::Seats),
            "reward_interval_blocks" => number().map(Self::RewardInterval),
            "misses_use_age" => switch(Self::MissesUseAge),
            "half_life_s" => number().map(Self::HalfLife),
            "max_gap_s" => number().map(Self::MaxGap),
            "jail_outliers_only" => switch(Self::JailOutliersOnly),
            "orderly_turnover" => switch(Self::OrderlyTurnover),
            "handover_needs_votes" => switch(Self::HandoverNeedsVotes),
            "slashing_in_place" => switch(Self::SlashingInPlace),
            _ => Err(refusal(
                "this term cannot be amended; those that can are seats, reward_interval_blocks, misses_use_age, \
                 jail_outliers_only, orderly_turnover, handover_needs_votes, slashing_in_place, stake_history, \
                 half_life_s and max_gap_s",
            )),
        }
    }
}

/// The change of one term.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Amendment {
    /// The first block with the new value.
    pub height: Height,
    /// The term.
    pub term: Term,
}

impl Amendment {
    fn replaces(self, other: Self) -> bool {
        self.height == other.height && discriminant(&self.term) == discriminant(&other.term)
    }
}

impl ChainSpec {
    /// Returns the amendments by height, including one that is written as `amendment_height`.
    #[must_use]
    pub fn all_amendments(&self) -> Vec<Amendment> {
        let stake = self.consensus.engine.settings().stake();
        let older = stake
            .and_then(|stake| stake.amendment_height)
            .map(|height| Amendment {
                height: Height(height),
                term: Term::StakeHistory,
            });
        let mut all = Vec::from_iter(self.amendments.iter().copied().chain(older));
        all.sort_unstable();
        all
    }

    /// Returns the spec with terms amended from `height` on, as a command line names them: `NAME=VALUE`, or `recommended`
    /// for those of a new network that it lacks there. A named value replaces another at the same height.
    ///
    /// # Errors
    /// A term is unknown, or does not fit the network.
    pub fn amended(mut self, height: Height, terms: &[String]) -> Result<Self, SpecError> {
        let (recommended, named): (Vec<_>, Vec<_>) =
            terms.iter().partition(|text| text.trim() == "recommended");
        let named = named.iter().map(|text| {
            Ok(Amendment {
                height,
                term: text.parse()?,
            })
        });
        let named = named.collect::<Result<Vec<_>, SpecError>>()?;
        self.amendments
            .retain(|old| !named.iter().any(|new| new.replaces(*old)));
        self.amendments.extend(named);
        if !recommended.is_empty() {
            let (known, schedule) = (self.all_amendments(), self.terms());
            let engine = self.consensus.engine.settings();
            for term in engine.recommended_terms(schedule.at(height)) {
                if known
                    .iter()
                    .all(|it| discriminant(&it.term) != discriminant(&term))
                {
                    self.amendments.push(Amendment { height, term });
                }
            }
        }
        self.amendments.sort_unstable();
        self.check_amendments()?;
        Ok(self)
    }

    pub(crate) fn check_amendments(&self) -> Result<(), SpecError> {
        let all = self.all_amendments();
        refuse(
            all.len() > MAX_AMENDMENTS,
            "at most 200 terms can be amended",
        )?;
        refuse(
            self.amendments
                .iter()
                .any(|it| it.height == Height::GENESIS),
            "the height of an amendment must be at least 1",
        )?;
        for (index, amendment) in all.iter().enumerate() {
            self.check_amendment(*amendment, &all[..index])
                .map_err(|error| match error {
                    SpecError::Value(reason) => SpecError::Term {
                        term: amendment.term.to_string(),
                        reason,
                    },
                    other => other,
                })?;
        }
        let (engine, terms) = (self.consensus.engine.settings(), self.terms());
        all.iter()
            .try_for_each(|it| engine.check_terms(terms.at(it.height)))
    }

    fn check_amendment(
        &self,
        amendment: Amendment,
        earlier: &[Amendment],
    ) -> Result<(), SpecError> {
        let engine = self.consensus.engine.settings();
        let founding = engine.founding_terms();
        refuse(
            self.consensus.is_core_regtest,
            "regtest keeps Bitcoin's rules",
        )?;
        refuse(
            earlier.iter().any(|it| it.replaces(amendment)),
            "this term is named twice for one height",
        )?;
        match amendment.term {
            Term::HalfLife(_) | Term::MaxGap(_) => refuse(
                founding.half_life_s.is_none(),
                "this term is for pow networks with a half_life_s, as create-network makes them",
            ),
            Term::MissesUseAge => {
                refuse(!engine.kind().has_checkpoint_votes, "this term is for pos")
            }
            Term::JailOutliersOnly | Term::HandoverNeedsVotes => refuse(
                !engine.kind().has_elections || !founding.has_handover,
                "this term is for dpos with rules version 2 or later",
            ),
            _ if engine.stake().is_none() => Err(SpecError::Value("this term is for pos and dpos")),
            Term::StakeHistory => refuse(
                founding.has_stake_history
                    || earlier.iter().any(|it| it.term == Term::StakeHistory),
                "the network has this term already",
            ),
            Term::SlashingInPlace => refuse(
                !self.terms().latest().has_stake_history,
                "this term needs rules version 3 or the term stake_history",
            ),
            Term::Seats(_) => refuse(
                !founding.has_handover,
                "rules version 1 has no handover, so its seats cannot change safely",
            ),
            Term::OrderlyTurnover => refuse(
                !founding.has_handover,
                "this term is for rules version 2 or later",
            ),
            Term::RewardInterval(blocks) => {
                refuse(
                    !founding.shares_rewards,
                    "rules version 1 does not share rewards",
                )?;
                refuse(
                    is_outside(blocks, 1, MAX_REWARD_INTERVAL),
                    "the interval must be 1 to 10,000,000 blocks",
                )
            }
        }
    }
}

/// One of `[[amendments]]`.
#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct AmendmentFile {
    /// The first block with these terms.
    height: u32,
    /// Under `pos` and `dpos` with rules version 1 or 2: the stake amendment, as with `amendment_height`.
    stake_history: Option<bool>,
    /// Under `dpos` the number of delegates, 1 to 101; under `pos` the most validators, 1 to 128.
    #[serde(alias = "max_validators")]
    seats: Option<u32>,
    /// Under `pos` and `dpos`: rewards accrue, and are paid after this many blocks, 1 to 10,000,000.
    reward_interval_blocks: Option<u32>,
    /// Under `pos`: a missed slot uses up a bond's age, as a sealed one does.
    misses_use_age: Option<bool>,
    /// Under `dpos` with rules version 2 or later: a delegate is jailed only while a quorum of the others seals reliably.
    jail_outliers_only: Option<bool>,
    /// Under `pos` and `dpos` with rules version 2 or later: a key that has unbonded keeps its share of rewards until it is
    /// released. Under `dpos` a candidate also votes only once it seals, and a delegate that does not seal is always jailed.
    orderly_turnover: Option<bool>,
    /// Under `dpos` with rules version 2 or later: the voters change only while a quorum votes, and only to a set that needs
    /// no restored key. It includes `orderly_turnover`.
    handover_needs_votes: Option<bool>,
    /// Under `pos` and `dpos` with rules version 3 or `stake_history`: after a slashing, stake that had moved to another
    /// validator stays there, and an unbonding keeps its date.
    slashing_in_place: Option<bool>,
    /// Under `pow`: the new half-life, at least 60, and 10 to 1,000 times `pow.spacing_s`.
    half_life_s: Option<u32>,
    /// Under `pow`: the most seconds between two blocks that lower the difficulty; at least 60, and 6 times `pow.spacing_s`.
    max_gap_s: Option<u32>,
}

/// Reads the amendments of a spec file, ordered by height.
pub(crate) fn read(files: &[AmendmentFile]) -> Result<Vec<Amendment>, SpecError> {
    let mut all = Vec::new();
    for file in files {
        refuse(
            [
                file.stake_history,
                file.misses_use_age,
                file.jail_outliers_only,
                file.orderly_turnover,
                file.handover_needs_votes,
                file.slashing_in_place,
            ]
            .contains(&Some(false)),
            "slashing_in_place, handover_needs_votes, orderly_turnover, jail_outliers_only, stake_history and misses_use_age can only be set to true",
        )?;
        let terms = [
            file.stake_history.and(Some(Term::StakeHistory)),
            file.seats.map(Term::Seats),
            file.reward_interval_blocks.map(Term::RewardInterval),
            file.misses_use_age.and(Some(Term::MissesUseAge)),
            file.half_life_s.map(Term::HalfLife),
            file.max_gap_s.map(Term::MaxGap),
            file.jail_outliers_only.and(Some(Term::JailOutliersOnly)),
            file.orderly_turnover.and(Some(Term::OrderlyTurnover)),
            file.handover_needs_votes
                .and(Some(Term::HandoverNeedsVotes)),
            file.slashing_in_place.and(Some(Term::SlashingInPlace)),
        ];
        refuse(
            terms.iter().all(Option::is_none),
            "an amendment needs a term beside its height",
        )?;
        let height = Height(file.height);
        all.extend(
            terms
                .into_iter()
                .flatten()
                .map(|term| Amendment { height, term }),
        );
    }
    all.sort_unstable();
    Ok(all)
}

/// Returns one table for each height.
pub(crate) fn files(amendments: &[Amendment]) -> Vec<AmendmentFile> {
    let file = |together: &[Amendment]| {
        let mut file = AmendmentFile::default();
        for amendment in together {
            file.height = amendment.height.0;
            match amendment.term {
                Term::StakeHistory => file.stake_history = Some(true),
                Term::Seats(seats) => file.seats = Some(seats),
                Term::RewardInterval(blocks) => file.reward_interval_blocks = Some(blocks),
                Term::MissesUseAge => file.misses_use_age = Some(true),
                Term::HalfLife(seconds) => file.half_life_s = Some(seconds),
                Term::MaxGap(seconds) => file.max_gap_s = Some(seconds),
                Term::JailOutliersOnly => file.jail_outliers_only = Some(true),
                Term::OrderlyTurnover => file.orderly_turnover = Some(true),
                Term::HandoverNeedsVotes => file.handover_needs_votes = Some(true),
                Term::SlashingInPlace => file.slashing_in_place = Some(true),
            }
        }
        file
    };
    amendments
        .chunk_by(|a, b| a.height == b.height)
        .map(file)
        .collect()
}
