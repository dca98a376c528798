//! The `[pow]` table of a chain spec.

use serde::{Deserialize, Serialize};
use synod_chainspec::check::{check_bootstrap, refuse};
use synod_chainspec::{
    Consensus, EngineKind, EngineSettings, EngineSpec, EngineTable, SpecError, Term, Terms,
};
use synod_primitives::{CompactTarget, Target};

/// The engine `pow`.
pub const KIND: EngineKind = EngineKind {
    name: "pow",
    summary: "Proof of work: miners; confirmations",
    seal_mode: None,
    has_elections: false,
    has_checkpoint_votes: false,
    epoch_setting: "",
    has_members: false,
    tolerates_lies: true,
    preset: "",
    read: |_, table| Pow::try_from(table.parse::<PowFile>()?).map(EngineSpec::new),
};

/// The minimum half-life in seconds. A block may be a quarter of the half-life in the future, so
/// this tolerates 15 seconds of clock skew.
const MIN_HALF_LIFE_S: u32 = 60;
/// The minimum half-life in block times. Below it, random variation in block times moves the target
/// more than changes of the hash rate do.
const MIN_HALF_LIFE_BLOCKS: u32 = 10;
/// The maximum half-life of an amended network, in block times. Its targets are derived from the
/// parent's, so rounding errors accumulate, which limits the half-life (ADR 36).
const MAX_HALF_LIFE_BLOCKS: u32 = 1000;
/// The minimum `max_gap_s` in block times. At a steady hash rate, about one gap in 400 is longer.
const MIN_GAP_BLOCKS: u32 = 6;
/// The minimum `max_gap_s` in seconds. A block may be a third of it in the future, so this
/// tolerates 20 seconds of clock skew.
const MIN_GAP_S: u32 = 60;
/// A new chain is refused if its first target has this many leading zero bytes, since a block would
/// take over 2^88 hashes.
const UNREACHABLE_ZERO_BYTES: usize = 11;

/// Settings of proof of work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pow {
    /// The easiest target.
    pub limit: CompactTarget,
    /// Whether the target follows the hash power; else `bits` is the limit at every height.
    pub retarget: bool,
    /// Blocks in a retarget period.
    pub interval: u32,
    /// The target time between two blocks, in seconds.
    pub spacing_s: u32,
    /// Whether the first block of a period may not be more than 600 s older than its
    /// parent (BIP94).
    pub timewarp_rule: bool,
    /// The target of the first block after the bootstrap.
    pub start_bits: CompactTarget,
    /// The half-life of ASERT in seconds; `None` for Bitcoin's retargeting.
    pub half_life_s: Option<u32>,
    /// The hardest target that retargeting may reach.
    pub hardest_bits: Option<CompactTarget>,
    /// A number that only changes the chain id.
    pub salt: Option<u32>,
}

/// The table `[pow]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PowFile {
    /// The easiest target, as the eight hex digits of `bits`.
    limit: String,
    /// Whether the target follows the miners; else it is `limit` at every height.
    retarget: bool,
    /// The blocks between two changes of the target, at least 2.
    interval: u32,
    /// The target time between two blocks, in seconds.
    spacing_s: u32,
    /// Whether the first block of a period may be at most 600 s older than its parent (BIP94).
    timewarp_rule: bool,
    /// The target of the first block after the bootstrap; `limit` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    start_bits: Option<String>,
    /// Retargets every block by ASERT, instead of every `interval`: the difficulty halves for each such number of seconds
    /// that the chain is behind schedule. At least 60, and 10 times `spacing_s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    half_life_s: Option<u32>,
    /// The hardest target, for development networks: blocks stay cheap, and `synod-miner` keeps the block time by waiting.
    #[serde(skip_serializing_if = "Option::is_none")]
    hardest_bits: Option<String>,
    /// A random number from `create-network`, so that networks with equal settings have different chain ids.
    #[serde(skip_serializing_if = "Option::is_none")]
    salt: Option<u32>,
}

impl TryFrom<PowFile> for Pow {
    type Error = SpecError;

    fn try_from(file: PowFile) -> Result<Self, SpecError> {
        let bits = |text: &str| -> Result<CompactTarget, SpecError> {
            text.parse()
                .map_err(|_| SpecError::Value("bits must be eight hex digits"))
        };
        let limit = bits(&file.limit)?;
        Ok(Self {
            limit,
            retarget: file.retarget,
            interval: file.interval,
            spacing_s: file.spacing_s,
            timewarp_rule: file.timewarp_rule,
            start_bits: file.start_bits.as_deref().map_or(Ok(limit), bits)?,
            half_life_s: file.half_life_s,
            hardest_bits: file.hardest_bits.as_deref().map(bits).transpose()?,
            salt: file.salt,
        })
    }
}

impl From<&Pow> for PowFile {
    fn from(pow: &Pow) -> Self {
        Self {
            limit: pow.limit.to_string(),
            retarget: pow.retarget,
            interval: pow.interval,
            spacing_s: pow.spacing_s,
            timewarp_rule: pow.timewarp_rule,
            start_bits: Some(pow.start_bits.to_string()),
            half_life_s: pow.half_life_s,
            hardest_bits: pow.hardest_bits.map(|bits| bits.to_string()),
            salt: pow.salt,
        }
    }
}

impl Pow {
    fn min_gap_s(&self) -> u32 {
        MIN_GAP_S.max(self.spacing_s.saturating_mul(MIN_GAP_BLOCKS))
    }

    fn check_retargeting(&self, start: Target) -> Result<(), SpecError> {
        refuse(
            !self.retarget && (self.half_life_s.is_some() || self.hardest_bits.is_some()),
            "pow.half_life_s and pow.hardest_bits need pow.retarget = true",
        )?;
        let shortest = MIN_HALF_LIFE_S.max(self.spacing_s.saturating_mul(MIN_HALF_LIFE_BLOCKS));
        refuse(
            self.half_life_s.is_some_and(|seconds| seconds < shortest),
            "pow.half_life_s must be at least 60 and 10 times pow.spacing_s, or chance and clock errors set the difficulty",
        )?;
        refuse(
            self.hardest_bits
                .is_some_and(|bits| !bits.to_target().is_ok_and(|hardest| hardest <= start)),
            "pow.hardest_bits must be a valid compact target, and not easier than pow.start_bits",
        )
    }
}

impl EngineSettings for Pow {
    fn kind(&self) -> &'static EngineKind {
        &KIND
    }

    fn check(&self, consensus: &Consensus) -> Result<(), SpecError> {
        let limit = self
            .limit
            .to_target()
            .map_err(|_| SpecError::Value("pow.limit is not a valid compact target"))?;
        let start = self.start_bits.to_target();
        let start =
            start.map_err(|_| SpecError::Value("pow.start_bits is not a valid compact target"))?;
        refuse(
            start > limit,
            "pow.start_bits must not be easier than pow.limit",
        )?;
        self.check_retargeting(start)?;
        refuse(self.interval < 2, "pow.interval must be at least 2")?;
        refuse(self.spacing_s == 0, "pow.spacing_s must be at least 1")?;
        refuse(
            self.interval
                .checked_mul(self.spacing_s)
                .is_none_or(|span| span > u32::MAX / 4),
            "a retarget period must be at most 34 years",
        )?;
        refuse(
            consensus.bootstrap_seal.is_some(),
            "bootstrap.key is for sealed blocks; engine pow has none",
        )?;
        match &consensus.bootstrap {
            None => refuse(
                !consensus.is_core_regtest,
                "every spec but regtest has a [bootstrap]",
            ),
            Some(_) if consensus.is_core_regtest => Err(SpecError::Value(
                "regtest has no bootstrap; give the network a name of its own",
            )),
            Some(bootstrap) => {
                check_bootstrap(bootstrap)?;
                refuse(
                    self.half_life_s.is_none()
                        && !(bootstrap.blocks + 1).is_multiple_of(self.interval),
                    "bootstrap.blocks + 1 must be a multiple of pow.interval",
                )
            }
        }
    }

    fn check_new_chain(&self) -> Result<(), SpecError> {
        refuse(
            self.retarget
                && self.half_life_s.is_none()
                && self.interval.saturating_mul(self.spacing_s) < 4,
            "pow.interval times pow.spacing_s must be at least 4, or one fast period makes the target unreachable",
        )?;
        let first = if self.retarget {
            self.start_bits
        } else {
            self.limit
        };
        refuse(
            first
                .to_target()
                .is_ok_and(|it| it.to_be_bytes().starts_with(&[0; UNREACHABLE_ZERO_BYTES])),
            "the first block would take over 2^88 hashes; choose an easier pow.start_bits or pow.limit",
        )
    }

    fn format(&self) -> String {
        EngineTable::format(&PowFile::from(self))
    }

    fn encode(&self) -> Vec<u64> {
        let mut numbers = vec![
            self.limit.0.into(),
            self.retarget.into(),
            self.interval.into(),
            self.spacing_s.into(),
            self.timewarp_rule.into(),
            self.start_bits.0.into(),
        ];
        // The optional settings are encoded only if one is set, so that older chains keep their
        // chain id. Zero marks an absent half-life or cap, and is a valid value of neither.
        let later = [self.half_life_s, self.hardest_bits.map(|bits| bits.0)];
        if later != [None, None] || self.salt.is_some() {
            numbers.extend(later.map(|it| u64::from(it.unwrap_or(0))));
        }
        numbers.extend(self.salt.map(u64::from));
        numbers
    }

    fn retarget(&self) -> Option<(u32, u32)> {
        let interval = self.half_life_s.map_or(self.interval, |_| 1);
        self.retarget.then_some((interval, self.spacing_s))
    }

    fn hardest_bits(&self) -> Option<CompactTarget> {
        self.hardest_bits
    }

    fn founding_terms(&self) -> Terms {
        Terms {
            half_life_s: self.half_life_s,
            ..Terms::default()
        }
    }

    fn recommended_terms(&self, terms: &Terms) -> Vec<Term> {
        Vec::from_iter(terms.half_life_s.map(Term::MaxGap))
    }

    fn check_terms(&self, amended: &Terms) -> Result<(), SpecError> {
        let half_life_s = amended.half_life_s;
        Self {
            half_life_s,
            ..*self
        }
        .check_retargeting(Target::MAX)?;
        refuse(
            half_life_s > Some(self.spacing_s.saturating_mul(MAX_HALF_LIFE_BLOCKS)),
            "an amended network needs a half_life_s of at most 1,000 times pow.spacing_s",
        )?;
        refuse(
            amended
                .max_gap_s
                .is_some_and(|seconds| seconds < self.min_gap_s()),
            "max_gap_s must be at least 60 and 6 times pow.spacing_s, or it slows a healthy chain",
        )
    }

    fn limit_bits(&self) -> CompactTarget {
        self.limit
    }

    fn timewarp_interval(&self) -> Option<u32> {
        self.timewarp_rule.then_some(self.interval)
    }
}
