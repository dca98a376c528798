//! Slashing: the penalty for proven equivocation.

use std::collections::BTreeMap;

use synod_primitives::{Amount, Height, OutPoint, Transaction};
use synod_seal::{DelegateHash, Evidence, StakeKind, StakeMove, StakeProgram};

use super::error::StakeError;
use super::rules::{REGISTRATION_INDEX, StakeRules, is_registration};
use super::spend::{StakeInput, created_stake, sum_by};

/// `OP_RETURN`: an output that starts with it is burned.
pub(super) const OP_RETURN: u8 = 0x6a;

/// Into what a slashed output is divided, in satoshis.
pub(super) struct Shares {
    /// Burned: the penalty without the reward.
    pub(super) burned: i128,
    /// What the reporter may keep.
    pub(super) reward: i128,
    /// What is left to the owner.
    pub(super) rest: i128,
}

/// Divides an output. The penalty is rounded up and the reward down, so that no satoshi appears.
pub(super) fn shares(amount: Amount, rules: &StakeRules) -> Shares {
    let whole = i128::from(amount.sat());
    let penalty = (whole * i128::from(rules.slash_percent) + 99) / 100;
    let reward = penalty / i128::from(rules.reporter_divisor.max(1));
    Shares {
        burned: penalty - reward,
        reward,
        rest: whole - penalty,
    }
}

/// A stake output that a report slashes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LiableStake {
    /// The output.
    pub outpoint: OutPoint,
    /// Its owner and present delegate.
    pub program: StakeProgram,
    /// Its amount.
    pub amount: Amount,
    /// The height of its block. Only that of an unbonding output matters.
    pub created: Height,
}

impl LiableStake {
    /// Returns the program of what is left when the block at `height` slashes it for an offense of `offender`.
    pub(super) fn remainder(
        &self,
        offender: Option<DelegateHash>,
        height: Height,
        rules: &StakeRules,
    ) -> StakeProgram {
        let program = self.program;
        if !rules.slashes_in_place(height) {
            return program.slashed();
        }
        if program.kind == StakeKind::Unbonding {
            let delegate = DelegateHash::of_release(rules.release(program, self.created));
            return StakeProgram {
                delegate,
                ..program
            };
        }
        // A registration needs an anchor that only its owner can choose, and less than the minimum would earn nothing.
        let stays = offender != Some(program.delegate)
            && !is_registration(&self.outpoint)
            && shares(self.amount, rules).rest >= i128::from(rules.min_delegation.sat());
        if stays { program } else { program.slashed() }
    }
}

/// A slashing transaction whose outputs burn and keep what they have to; reward and fee are the remainder.
pub(super) struct Slashing {
    /// The outputs that stay bonded, each with its input.
    pub(super) successors: Vec<StakeMove>,
}

impl Slashing {
    /// Checks the outputs of a transaction in the block at `height` against its stake inputs.
    pub(super) fn check(
        transaction: &Transaction,
        inputs: &[StakeInput<'_>],
        height: Height,
        rules: &StakeRules,
    ) -> Result<Self, StakeError> {
        let (mut burn, mut bonded) = (0_i128, Vec::new());
        let mut unbonding: BTreeMap<StakeProgram, i128> = BTreeMap::new();
        for input in inputs {
            if !input.amount.is_in_range() {
                return Err(StakeError::Range);
            }
            let offender = Evidence::decode(input.items[0], input.items[1])
                .ok()
                .and_then(|evidence| evidence.accused())
                .map(|key| key.delegate_hash());
            let stake = LiableStake {
                outpoint: input.outpoint,
                program: input.program,
                amount: input.amount,
                created: input.height,
            };
            let shares = shares(input.amount, rules);
            burn += shares.burned;
            let remainder = stake.remainder(offender, height, rules);
            match remainder.kind {
                StakeKind::Unbonding => *unbonding.entry(remainder).or_default() += shares.rest,
                StakeKind::Bonded => bonded.push((stake, shares.rest, offender)),
            }
        }
        check_sums(transaction, burn, &unbonding)?;
        let successors = find_successors(transaction, &bonded, rules).ok_or(StakeError::Rest)?;
        Ok(Self { successors })
    }
}

fn check_sums(
    transaction: &Transaction,
    burn: i128,
    unbonding: &BTreeMap<StakeProgram, i128>,
) -> Result<(), StakeError> {
    let burned = transaction
        .outputs()
        .iter()
        .filter(|output| output.script_pubkey.as_bytes().first() == Some(&OP_RETURN));
    let burned: i128 = burned.map(|output| i128::from(output.value.sat())).sum();
    if burned < burn {
        return Err(StakeError::Burn);
    }
    let kept = sum_by(created_stake(transaction))?;
    let is_kept = |(program, least): (&StakeProgram, &i128)| {
        let kept = kept
            .get(program)
            .map_or(0, |amount| i128::from(amount.sat()));
        kept >= *least
    };
    if unbonding.iter().all(is_kept) {
        Ok(())
    } else {
        Err(StakeError::Rest)
    }
}

/// Gives each input that stays bonded the next output with its program and exactly its rest; `None` if one has none.
///
/// Security: anyone can build a report. It must not split the rest below the minimum, merge two histories, make a
/// registration of it, or add coins that would inherit its age.
fn find_successors(
    transaction: &Transaction,
    bonded: &[(LiableStake, i128, Option<DelegateHash>)],
    rules: &StakeRules,
) -> Option<Vec<StakeMove>> {
    let mut outputs = (0..)
        .zip(transaction.outputs())
        .filter(|(vout, _)| *vout != REGISTRATION_INDEX);
    let successors = bonded.iter().map(|(stake, rest, offender)| {
        let script = stake.program.script();
        let (vout, output) = outputs.find(|(_, output)| {
            output.script_pubkey == script && i128::from(output.value.sat()) == *rest
        })?;
        let backing =
            rules.unmoved_backing(&stake.outpoint, stake.program, stake.amount, stake.created);
        Some(StakeMove {
            outpoint: transaction.outpoint(vout),
            program: stake.program,
            amount: output.value,
            is_registration: false,
            sources: Vec::from_iter(backing.map(|backing| (stake.outpoint, backing))),
            continues: Some(stake.outpoint),
            slashed_for: *offender,
        })
    });
    successors.collect()
}
