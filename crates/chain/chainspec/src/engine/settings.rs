//! The settings of an engine, as the rest of a node sees them.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use synod_primitives::CompactTarget;

use super::{EngineKind, StakeSettings};
use crate::{Consensus, SpecError, Term, Terms};

/// The `bits` of every block under an engine other than proof of work: regtest's limit.
pub const SEALED_BITS: CompactTarget = CompactTarget(0x207f_ffff);

/// The number of blocks after which BIP94's timewarp rule looks at one, in Bitcoin Core's regtest.
pub const REGTEST_TIMEWARP_INTERVAL: u32 = 144;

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
pub trait EngineSettings: Any + Debug + Send + Sync {
    /// Returns what holds whatever the settings are.
    fn kind(&self) -> &'static EngineKind;

    /// Checks the settings by themselves and against the other parameters.
    ///
    /// # Errors
    /// The first value that is outside its range or contradicts another.
    fn check(&self, consensus: &Consensus) -> Result<(), SpecError>;

    /// Checks what only a new chain has to satisfy, because earlier releases have stored chains without it.
    ///
    /// # Errors
    /// Why a chain with these settings would halt.
    fn check_new_chain(&self) -> Result<(), SpecError> {
        Ok(())
    }

    /// Returns all settings in the order in which the chain id has them, which is frozen.
    fn encode(&self) -> Vec<u64>;

    /// Returns the lines of its table in a spec file: see `EngineTable::format`.
    fn format(&self) -> String;

    /// Returns the keys of the members that a permissioned network begins with.
    fn founding_members(&self) -> &[[u8; 32]] {
        &[]
    }

    /// Returns the terms before any amendment.
    fn founding_terms(&self) -> Terms {
        Terms::default()
    }

    /// Returns the amendments that a network with these settings and these terms should have.
    fn recommended_terms(&self, _terms: &Terms) -> Vec<Term> {
        Vec::new()
    }

    /// Checks the terms that result from an amendment.
    ///
    /// # Errors
    /// A value is outside its range.
    fn check_terms(&self, _amended: &Terms) -> Result<(), SpecError> {
        Ok(())
    }

    /// Returns the slots; `None` where blocks come at any time.
    fn slots(&self) -> Option<Slots> {
        None
    }

    /// Returns the expected seconds between the blocks of an idle network; `None` where the miners decide that.
    fn block_interval_s(&self) -> Option<u32> {
        let retarget = self.retarget().filter(|_| self.hardest_bits().is_none());
        let slot_s = self.slots().map(|it| it.slot_s);
        slot_s.or(retarget.map(|(_, spacing_s)| spacing_s))
    }

    /// Returns the settings of bonds; `None` without stake.
    fn stake(&self) -> Option<&StakeSettings> {
        None
    }

    /// Returns the least satoshis of a bonded output that counts although it is not a registration;
    /// `None` without stake.
    fn min_delegation_sat(&self) -> Option<u64> {
        self.stake().map(|it| it.min_bond_sat)
    }

    /// Returns the easiest target that `bits` may state.
    fn limit_bits(&self) -> CompactTarget {
        SEALED_BITS
    }

    /// Returns the hardest target that retargeting may reach, if there is one.
    fn hardest_bits(&self) -> Option<CompactTarget> {
        None
    }

    /// Returns the blocks between difficulty adjustments and the target seconds between blocks;
    /// `None` where the difficulty is constant.
    fn retarget(&self) -> Option<(u32, u32)> {
        None
    }

    /// Returns the number of blocks after which BIP94's timewarp rule looks at one; `None` where it
    /// is not in force.
    ///
    /// Sealed blocks keep regtest's, so that Bitcoin Core in regtest accepts them.
    fn timewarp_interval(&self) -> Option<u32> {
        Some(REGTEST_TIMEWARP_INTERVAL)
    }

    /// Returns whether a block's time may equal the median time past, which in Bitcoin it must exceed.
    fn allow_time_at_median(&self) -> bool {
        false
    }
}

/// The engine of a chain, and its settings.
#[derive(Clone, Debug)]
pub struct EngineSpec(Arc<dyn EngineSettings>);

impl EngineSpec {
    /// Wraps the settings of an engine.
    #[must_use]
    pub fn new(settings: impl EngineSettings) -> Self {
        Self(Arc::new(settings))
    }

    /// Returns the settings, as far as others than the engine have to know them.
    #[must_use]
    pub fn settings(&self) -> &dyn EngineSettings {
        &*self.0
    }

    /// Returns the settings as the engine's own type; `None` under another engine.
    #[must_use]
    pub fn downcast<T: EngineSettings>(&self) -> Option<&T> {
        let settings: &dyn Any = self.settings();
        settings.downcast_ref()
    }

    /// Returns what holds for the engine whatever its settings are.
    #[must_use]
    pub fn kind(&self) -> &'static EngineKind {
        self.0.kind()
    }

    /// Returns the name that spec files use.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.kind().name
    }

    /// Returns the seconds of a slot; `None` without slots.
    #[must_use]
    pub fn slot_s(&self) -> Option<u32> {
        self.0.slots().map(|it| it.slot_s)
    }
}

impl PartialEq for EngineSpec {
    fn eq(&self, other: &Self) -> bool {
        self.kind() == other.kind() && self.0.encode() == other.0.encode()
    }
}

impl Eq for EngineSpec {}
