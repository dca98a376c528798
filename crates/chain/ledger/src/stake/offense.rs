//! Which stake backed an offense (ADR 5). This is consensus from rules version 2 on, and policy before.

use synod_primitives::{Height, Transaction};
use synod_seal::{Evidence, Slot, StakeKind, Statement};

use super::error::StakeError;
use super::rules::StakeRules;
use super::spend::{StakeTag, stake_inputs};
use crate::MedianTimes;
use crate::coin::Coin;

/// The times of sealed blocks ascend, so a block's time is the median time past of the fifth block after it.
const MEDIAN_LAG: u32 = 5;

/// An equivocation, as seen from a block that reports it.
pub struct Offense<'a> {
    /// Stake in blocks up to this time backed it.
    cutoff: u32,
    height: Height,
    times: &'a dyn MedianTimes,
    rules: &'a StakeRules,
}

impl<'a> Offense<'a> {
    /// Dates evidence by its later statement, for the block at `height`. Signatures are not verified.
    #[must_use]
    pub fn new(
        evidence: &Evidence,
        height: Height,
        times: &'a dyn MedianTimes,
        rules: &'a StakeRules,
    ) -> Self {
        let cutoff = |statement: &Statement| match statement {
            Statement::Block(sealed) => sealed.header.time.saturating_sub(1),
            Statement::Vote(vote) => {
                // The weights of a vote are taken one epoch before its target.
                let epoch = vote.link.target.epoch.0.saturating_sub(1);
                let slot = Slot(epoch.saturating_mul(rules.epoch_slots.into()));
                rules.slot_time(slot).unwrap_or(u32::MAX)
            }
        };
        Self {
            cutoff: cutoff(&evidence.first).max(cutoff(&evidence.second)),
            height,
            times,
            rules,
        }
    }

    /// Returns whether this offense is at least a quarter of the unbonding period after another, and not after the Unix
    /// time `now`. The margin limits how often an offender can make nodes replace their evidence.
    #[must_use]
    pub fn is_much_later_than(&self, other: &Offense<'_>, now: u64) -> bool {
        let period_s = u64::from(self.rules.unbonding_blocks) * u64::from(self.rules.slot_s);
        let earliest = u64::from(other.cutoff) + period_s.div_ceil(4);
        (earliest..=now).contains(&u64::from(self.cutoff))
    }

    /// Returns whether a stake output that the block at `created` made is liable for the offense.
    ///
    /// Security: unbonding and renewal create new outputs, and must not clear the liability. Such outputs count as
    /// one unbonding period older, so that evidence always has that long to arrive.
    #[must_use]
    pub fn is_backed_by(&self, kind: StakeKind, created: Height) -> bool {
        let may_have_moved = kind == StakeKind::Unbonding || self.rules.has_liquid_votes;
        let period = if may_have_moved {
            self.rules.unbonding_blocks
        } else {
            0
        };
        let bonded = Height(created.0.saturating_sub(period));
        let dated_by = Height(bonded.0.saturating_add(MEDIAN_LAG));
        created < self.height
            && (bonded <= self.rules.bootstrap_height
                || (dated_by < self.height && self.times.median_time_past(dated_by) <= self.cutoff))
    }
}

/// Checks that a transaction in the block at `height` slashes only stake that backed its evidence; returns whether
/// it slashes any. `spent` are the coins of its inputs.
///
/// # Errors
/// [`StakeError::NotLiable`], or a malformed witness.
pub fn check_liability(
    transaction: &Transaction,
    spent: &[Coin],
    height: Height,
    times: &dyn MedianTimes,
    rules: &StakeRules,
) -> Result<bool, StakeError> {
    let mut inputs = stake_inputs(transaction, spent)?;
    inputs.retain(|input| input.tag == StakeTag::Slash);
    for input in &inputs {
        let evidence = Evidence::decode(input.items[0], input.items[1])?;
        let offense = Offense::new(&evidence, height, times, rules);
        if !offense.is_backed_by(input.program.kind, input.height) {
            return Err(StakeError::NotLiable);
        }
    }
    Ok(!inputs.is_empty())
}
