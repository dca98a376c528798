//! The rules that a new network begins with (ADR 49).

use synod_primitives::Height;

use crate::{ChainSpec, SpecError, Term};

/// When a new stake network pays its rewards, unless a term says otherwise.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rewards {
    /// They accrue, and are paid once a day.
    Daily,
    /// Each block pays its own.
    EachBlock,
}

impl ChainSpec {
    /// Among the terms of a new network, the word that leaves out all which are not named.
    pub const NO_TERMS: &'static str = "none";

    /// Returns the spec of a new network: from block 1 on it has the `named` terms, and all recommended ones.
    ///
    /// # Errors
    /// As [`ChainSpec::amended`].
    pub fn founded(self, named: &[String], rewards: Rewards) -> Result<Self, SpecError> {
        let (none, named): (Vec<_>, Vec<_>) = named
            .iter()
            .cloned()
            .partition(|text| text.trim() == Self::NO_TERMS);
        let asked = self.amended(Height(1), &named)?;
        if !none.is_empty() {
            return Ok(asked);
        }
        let mut spec = asked
            .clone()
            .amended(Height(1), &["recommended".to_owned()])?;
        if rewards == Rewards::EachBlock {
            spec.amendments.retain(|it| {
                !matches!(it.term, Term::RewardInterval(_)) || asked.amendments.contains(it)
            });
        }
        Ok(spec)
    }

    /// Checks that a node without a chain does not get version 1 of the stake rules by omission.
    ///
    /// # Errors
    /// [`SpecError::NoRulesVersion`].
    pub fn check_rules_version(&self) -> Result<(), SpecError> {
        let engine = &self.consensus.engine;
        let stake = engine.settings().stake();
        if stake.is_none_or(|stake| stake.is_version_stated) {
            return Ok(());
        }
        let (settings, terms) = if engine.kind().has_elections {
            (
                "rules_version = 3\njail_needs_quorum = true\n",
                "jail_outliers_only = true\norderly_turnover = true\nhandover_needs_votes = true\nslashing_in_place = true",
            )
        } else {
            (
                "rules_version = 3\n",
                "misses_use_age = true\norderly_turnover = true\nslashing_in_place = true",
            )
        };
        Err(SpecError::NoRulesVersion {
            engine: engine.name(),
            settings,
            terms,
        })
    }
}
