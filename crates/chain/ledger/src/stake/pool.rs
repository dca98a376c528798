//! The rules that keep the reward pool from creating coins (ADR 36). None of them reads whom the pool owes.

use synod_primitives::{Block, Height};
use synod_seal::PoolRecord;

use super::error::SealRuleError;
use super::history::StakeView;
use super::rules::StakeRules;

impl StakeRules {
    /// Returns whether the block at `height` credits its reward to the pool.
    #[must_use]
    pub fn has_pool(&self, height: Height) -> bool {
        self.terms.at(height).reward_interval_blocks.is_some()
    }

    /// Returns the pool record of the block at `height`; `None` where rewards do not accrue, whatever its outputs look like.
    #[must_use]
    pub fn pool_record(&self, block: &Block, height: Height) -> Option<PoolRecord> {
        let coinbase = block
            .transactions()
            .first()
            .filter(|_| self.has_pool(height))?;
        PoolRecord::find(coinbase.outputs())
    }
}

/// Checks that a block continues the balance that its parent's coinbase left.
///
/// # Errors
/// It states another one.
pub fn check_reward_pool(
    block: &Block,
    height: Height,
    view: &dyn StakeView,
    rules: &StakeRules,
) -> Result<(), SealRuleError> {
    let left_sat = view.stake_table().map(|table| table.pool().balance_sat());
    match rules.pool_record(block, height) {
        Some(record) if Some(record.before_sat) != left_sat => Err(SealRuleError::Pool),
        _ => Ok(()),
    }
}
