//! What the rest of a node knows of an engine.

use synod_primitives::CompactTarget;

use super::StakeSettings;
use crate::{Consensus, SpecError};

/// The `bits` of every block under an engine other than proof of work: regtest's limit.
pub const SEALED_BITS: CompactTarget = CompactTarget(0x207f_ffff);

/// The number of blocks after which BIP94's timewarp rule looks at one, in Bitcoin Core's regtest.
pub const REGTEST_TIMEWARP_INTERVAL: u32 = 144;

/// What holds for an engine whatever its settings are.
#[derive(PartialEq, Eq, Debug)]
pub struct EngineKind {
    /// The name that spec files use; a part of the chain id.
    pub name: &'static str,
    /// Who adds blocks and when they are final, in one line for command lines.
    pub summary: &'static str,
    /// Validators or members seal blocks; else miners search for them.
    pub is_sealed: bool,
    /// Holders of coins elect named candidates. Their votes are never slashed and can be withdrawn
    /// at any time, and a round has one slot for each delegate.
    pub has_elections: bool,
    /// Validators vote on a checkpoint once an epoch, beside their blocks.
    pub has_checkpoint_votes: bool,
    /// The setting that says how many slots an epoch or round has; empty without slots.
    pub epoch_setting: &'static str,
    /// Members that the chain spec lists decide on each block, which is final then.
    pub has_members: bool,
    /// Those who add blocks may lie, as long as they are few; else one that lies can break the chain.
    pub tolerates_lies: bool,
}

impl EngineKind {
    /// Finds an engine by the name that spec files use.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        Self::ALL.iter().copied().find(|kind| kind.name == name)
    }

    /// Returns the engines whose blocks validators seal.
    pub fn sealed() -> impl Iterator<Item = &'static Self> {
        Self::ALL.iter().copied().filter(|kind| kind.is_sealed)
    }

    /// Returns the engines whose validators hold stake.
    pub fn staked() -> impl Iterator<Item = &'static Self> {
        Self::sealed().filter(|kind| !kind.has_members)
    }

    /// Returns the engines whose known members decide.
    pub fn with_members() -> impl Iterator<Item = &'static Self> {
        Self::ALL.iter().copied().filter(|kind| kind.has_members)
    }

    /// Lists the names of engines, each after a prefix, as a sentence has them: `pow, pos and dpos`.
    #[must_use]
    pub fn list(kinds: impl Iterator<Item = &'static Self>, prefix: &str) -> String {
        let names: Vec<_> = kinds.map(|kind| format!("{prefix}{}", kind.name)).collect();
        match names.split_last() {
            Some((last, [])) => last.clone(),
            Some((last, others)) => format!("{} and {last}", others.join(", ")),
            None => String::new(),
        }
    }
}

/// The slots of an engine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Slots {
    /// Seconds of a slot.
    pub slot_s: u32,
    /// Slots of an epoch or round.
    pub per_epoch: u32,
}

/// The settings of an engine, as the rest of a node sees them. The defaults are those of an engine
/// whose blocks are sealed, without slots and without stake.
pub trait EngineSettings {
    /// Returns what holds whatever the settings are.
    fn kind(&self) -> &'static EngineKind;

    /// Checks the settings by themselves and against the other parameters.
    ///
    /// # Errors
    /// The first value that is outside its range or contradicts another.
    fn check(&self, consensus: &Consensus) -> Result<(), SpecError>;

    /// Returns all settings in the order in which the chain id has them, which is frozen.
    fn encode(&self) -> Vec<u64>;

    /// Returns the slots; `None` where blocks come at any time.
    fn slots(&self) -> Option<Slots> {
        None
    }

    /// Returns the settings of bonds; `None` without stake.
    fn stake(&self) -> Option<&StakeSettings> {
        None
    }

    /// Returns the least satoshis of a bonded output that counts although it registers nobody;
    /// `None` without stake.
    fn min_delegation_sat(&self) -> Option<u64> {
        self.stake().map(|it| it.min_bond_sat)
    }

    /// Returns the easiest target that `bits` may state.
    fn limit_bits(&self) -> CompactTarget {
        SEALED_BITS
    }

    /// Returns the number of blocks after which BIP94's timewarp rule looks at one; `None` where it
    /// is not in force.
    ///
    /// Sealed blocks keep regtest's, so that Bitcoin Core in regtest accepts them.
    fn timewarp_interval(&self) -> Option<u32> {
        Some(REGTEST_TIMEWARP_INTERVAL)
    }
}
