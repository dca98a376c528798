//! Settings that all engines with stake share.

use crate::check::{is_outside, refuse};
use crate::{SpecError, Term, Terms};

const DAY_S: u32 = 86_400;
/// The most seconds of a slot.
pub const MAX_SLOT_S: u32 = DAY_S;
/// The most blocks that stake takes to unbond.
const MAX_UNBONDING_BLOCKS: u32 = 10_000_000;
/// Satoshis of 21 million coins.
const MAX_MONEY_SAT: u64 = 2_100_000_000_000_000;

/// What holds for bonds under every engine with stake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StakeSettings {
    /// The version of the stake rules, 1 to [`StakeSettings::LATEST_RULES`].
    pub rules_version: u32,
    /// Whether the spec states that version. One that does not has version 1, and cannot begin a chain.
    pub is_version_stated: bool,
    /// The height from which a chain of version 1 or 2 has the amendment of version 3. It is outside the chain id.
    pub amendment_height: Option<u32>,
    /// The least amount of a bond that registers a validator or candidate, in satoshis.
    pub min_bond_sat: u64,
    /// Blocks after which unbonding stake can be withdrawn.
    pub unbonding_blocks: u32,
    /// How much of a guilty bond is lost, in hundredths.
    pub slash_percent: u32,
    /// Who shows evidence gets the penalty divided by this.
    pub reporter_divisor: u32,
    /// The greatest fee of a transaction that moves bonds, in satoshis. Security: a bond that
    /// could be paid out as a fee would not bind.
    pub fee_cap_sat: u64,
}

impl StakeSettings {
    /// The rules version for new networks.
    pub const LATEST_RULES: u32 = 3;

    /// Returns the terms that the rules version gives.
    #[must_use]
    pub fn founding_terms(&self) -> Terms {
        let is_second = self.rules_version >= 2;
        Terms {
            has_handover: is_second,
            has_caretakers: is_second,
            renews_keys: is_second,
            shares_rewards: is_second,
            limits_liability: is_second,
            has_stake_history: self.rules_version >= 3,
            ..Terms::default()
        }
    }

    /// Returns the recommended terms that both stake engines have, as far as the rules version allows them.
    pub fn recommended_terms(&self, slot_s: u32) -> impl Iterator<Item = Term> {
        let terms = self.founding_terms();
        let daily = Term::RewardInterval(DAY_S / slot_s.max(1));
        let history = (!terms.has_stake_history).then_some(Term::StakeHistory);
        history
            .into_iter()
            .chain(terms.shares_rewards.then_some(daily))
            .chain(terms.has_handover.then_some(Term::OrderlyTurnover))
            .chain([Term::SlashingInPlace])
    }

    /// Returns the rules version for spec files.
    #[must_use]
    pub fn stated_rules_version(&self) -> Option<u32> {
        self.is_version_stated.then_some(self.rules_version)
    }

    /// Returns the rules version for the chain id, which omits version 1 because that predates the setting.
    #[must_use]
    pub fn explicit_rules_version(&self) -> Option<u32> {
        (self.rules_version != 1).then_some(self.rules_version)
    }

    /// Checks the settings against their ranges and each other.
    ///
    /// # Errors
    /// The first value that is wrong.
    pub fn check(&self) -> Result<(), SpecError> {
        refuse(
            is_outside(self.rules_version, 1, Self::LATEST_RULES),
            "rules_version must be 1 to 3; a later version needs a newer release",
        )?;
        refuse(
            self.rules_version >= 3 && self.amendment_height.is_some(),
            "rules_version 3 includes the amendment; remove amendment_height",
        )?;
        refuse(
            self.min_bond_sat == 0 || self.min_bond_sat > MAX_MONEY_SAT,
            "min_bond_sat must be at least 1 and at most 21 million coins",
        )?;
        refuse(
            is_outside(self.unbonding_blocks, 1, MAX_UNBONDING_BLOCKS),
            "unbonding_blocks must be 1 to 10,000,000",
        )?;
        refuse(
            is_outside(self.slash_percent, 1, 100),
            "slash_percent must be 1 to 100",
        )?;
        // Security: a reward near the penalty would let the guilty launder it by their own hand.
        refuse(
            self.reporter_divisor < 2,
            "reporter_divisor must be at least 2",
        )?;
        refuse(
            self.fee_cap_sat >= self.min_bond_sat,
            "fee_cap_sat must be less than min_bond_sat",
        )
    }
}
