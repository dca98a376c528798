//! Which stake backed an offense: by its history under the amendment (ADR 28), and by its age before (ADR 5).

use synod_primitives::{Height, Transaction};
use synod_seal::{Backing, DelegateHash, Evidence, Slot, StakeKind, Statement};

use super::error::StakeError;
use super::history::StakeView;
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
    /// Delegations that left up to this time gave it no weight.
    weighed_from: u32,
    accused: Option<DelegateHash>,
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
        let epoch_start = |epoch: u64| {
            let slot = Slot(epoch.saturating_mul(rules.epoch_slots.into()));
            rules.slot_time(slot).unwrap_or(u32::MAX)
        };
        let [first, second] =
            [&evidence.first, &evidence.second].map(|statement| match statement {
                Statement::Block(sealed) => {
                    let before = sealed.header.time.saturating_sub(1);
                    let epoch =
                        before.saturating_sub(rules.start_time) / rules.slot_s / rules.epoch_slots;
                    epoch_start(epoch.saturating_sub(1).into())..before
                }
                Statement::Vote(vote) => {
                    // The outgoing set is from two epochs before the source, the newest weights from one before the target.
                    epoch_start(vote.link.source.epoch.0.saturating_sub(2))
                        ..epoch_start(vote.link.target.epoch.0.saturating_sub(1))
                }
            });
        Self {
            cutoff: first.end.max(second.end),
            weighed_from: first.start.min(second.start),
            accused: evidence.accused().map(|key| key.delegate_hash()),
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

    /// Returns whether stake with this backing is liable for the offense.
    #[must_use]
    pub fn overlaps(&self, backing: &Backing, view: &dyn StakeView) -> bool {
        let is_by = |block: Height, time: u32| {
            block <= self.rules.bootstrap_height
                || view.block_time(block).is_some_and(|sealed| sealed <= time)
        };
        self.accused == Some(backing.delegate)
            && !backing.has_expired(self.height, self.rules.unbonding_blocks)
            && is_by(backing.from, self.cutoff)
            && (backing.is_registration
                || backing
                    .left
                    .is_none_or(|left| !is_by(left, self.weighed_from)))
    }

    /// Returns whether a stake output that the block at `created` made is liable under rules version 2.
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
