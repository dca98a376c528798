//! The rules that depend on the history of stake (ADR 28). They are consensus under the amendment, and policy before.

use synod_primitives::{Amount, Height, OutPoint, TxIn};
use synod_seal::{Backing, Evidence, StakeKind, StakeProgram, StakeTable};

use super::error::StakeError;
use super::offense::Offense;
use super::rules::{StakeRules, is_registration};
use super::spend::{StakeTag, program_of, read_witness};
use crate::MedianTimes;
use crate::coin::Coin;

/// The chain below the block that is validated.
pub trait StakeView: MedianTimes {
    /// Returns the stake at the parent block.
    fn stake_table(&self) -> Option<&StakeTable>;

    /// Returns the time of a block; `None` above the parent.
    fn block_time(&self, height: Height) -> Option<u32>;
}

/// Returns whether [`check_stake_history`] can fail for an input.
#[must_use]
pub fn needs_stake_history(input: &TxIn) -> bool {
    matches!(
        read_witness(&input.witness),
        Ok((_, StakeTag::Slash | StakeTag::Redelegate))
    )
}

/// Checks that an input of the block at `height` slashes only liable stake, and does not redelegate too early.
///
/// # Errors
/// The rule that is broken.
pub fn check_stake_history(
    input: &TxIn,
    coin: &Coin,
    height: Height,
    view: &dyn StakeView,
    rules: &StakeRules,
) -> Result<(), StakeError> {
    let Some(program) = program_of(coin) else {
        return Ok(());
    };
    let backings: Vec<Backing> = match view
        .stake_table()
        .and_then(|table| table.moved(&input.prevout))
    {
        Some(stake) => stake.backings.iter().copied().collect(),
        None => rules
            .unmoved_backing(&input.prevout, program, coin.value, coin.height)
            .into_iter()
            .collect(),
    };
    match read_witness(&input.witness)? {
        ([first, second], StakeTag::Slash) => {
            let offense = Offense::new(&Evidence::decode(first, second)?, height, view, rules);
            let is_liable = backings
                .iter()
                .any(|backing| offense.overlaps(backing, view));
            is_liable.then_some(()).ok_or(StakeError::NotLiable)
        }
        (_, StakeTag::Redelegate) => {
            // Security: since bonded outputs cannot be merged, this limits each to two backings.
            let is_settled = backings.iter().all(|backing| {
                backing.left.is_none() || backing.has_expired(height, rules.unbonding_blocks)
            });
            is_settled.then_some(()).ok_or(StakeError::Redelegation)
        }
        _ => Ok(()),
    }
}

impl StakeRules {
    /// Returns the backing of an output without a history, which the block at `created` made.
    ///
    /// Before the amendment, unbonding and renewal left no history, so their outputs count as one unbonding period older.
    #[must_use]
    pub fn unmoved_backing(
        &self,
        outpoint: &OutPoint,
        program: StakeProgram,
        amount: Amount,
        created: Height,
    ) -> Option<Backing> {
        let is_bonded = program.kind == StakeKind::Bonded;
        let may_have_moved = !self.has_history(created) && (!is_bonded || self.has_liquid_votes);
        let has_backed = if is_bonded {
            self.is_slashable(outpoint) && self.counts(outpoint, amount)
        } else {
            may_have_moved
        };
        let age = if may_have_moved {
            self.unbonding_blocks
        } else {
            0
        };
        has_backed.then(|| Backing {
            delegate: program.delegate,
            from: Height(created.0.saturating_sub(age)),
            left: (!is_bonded).then_some(created),
            is_registration: self.has_liquid_votes || (is_bonded && is_registration(outpoint)),
        })
    }
}
