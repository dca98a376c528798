//! Reads the stake operations of a transaction.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use synod_primitives::{Block, Transaction, TxIn, TxOut, Witness};
use synod_seal::{DelegateHash, Evidence, OwnerHash, StakeKind, StakeProgram, find_seal};
use utoipa::ToSchema;

use super::REGISTRATION;
use crate::explore::TxView;
use crate::store::TxNumber;

/// The last witness item of a stake input. The ledger requires the same one in all stake inputs of a transaction.
pub mod tag {
    /// Starts the unbonding period.
    pub const UNBOND: &[u8] = &[0];
    /// Moves stake to another validator.
    pub const REDELEGATE: &[u8] = &[1];
    /// Follows evidence.
    pub const SLASH: &[u8] = &[2];
    /// Spends released stake.
    pub const WITHDRAW: &[u8] = &[3];
    /// Replaces a registration.
    pub const RENEW: &[u8] = &[4];
}

/// A stake operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StakeEventKind {
    /// Released stake, votes or rewards were spent.
    Withdraw,
    /// A validator was registered.
    Bond,
    /// Stake was delegated.
    Delegate,
    /// A registration was replaced.
    Renew,
    /// Stake left for another validator.
    RedelegateOut,
    /// Stake came from another validator.
    RedelegateIn,
    /// Stake began to unbond.
    Unbond,
    /// Stake was slashed.
    Slash,
}

impl StakeEventKind {
    /// Returns its name in JSON and in the database.
    pub fn name(self) -> &'static str {
        match self {
            Self::Withdraw => "withdraw",
            Self::Bond => "bond",
            Self::Delegate => "delegate",
            Self::Renew => "renew",
            Self::RedelegateOut => "redelegate_out",
            Self::RedelegateIn => "redelegate_in",
            Self::Unbond => "unbond",
            Self::Slash => "slash",
        }
    }
}

/// Satoshis by operation, owner and validator.
pub(crate) type Operations = BTreeMap<(StakeEventKind, OwnerHash, DelegateHash), i64>;

/// An input that spends stake.
pub(crate) struct StakeInput<'t> {
    pub(crate) witness: &'t Witness,
    pub(crate) program: StakeProgram,
    pub(crate) amount_sat: i64,
}

/// Returns the key that the evidence in a slashing's witness accuses.
pub fn accused(witness: &Witness) -> Option<DelegateHash> {
    let mut items = witness.iter();
    let evidence = Evidence::decode(items.next()?, items.next()?).ok()?;
    Some(evidence.accused()?.delegate_hash())
}

pub(crate) fn program(output: &TxOut) -> Option<StakeProgram> {
    StakeProgram::of_script(output.script_pubkey.as_bytes())
}

/// Iterates over the index, program and satoshis of each stake output.
pub(crate) fn stake_outputs(
    transaction: &Transaction,
) -> impl Iterator<Item = (u32, StakeProgram, i64)> {
    (0..)
        .zip(transaction.outputs())
        .filter_map(|(vout, output)| Some((vout, program(output)?, output.value.sat())))
}

/// Returns whether the witness has the form that stake requires, which spares looking up other inputs.
pub(crate) fn may_spend_stake(input: &TxIn) -> bool {
    input.witness.len() == 3 && input.witness.last().is_some_and(|item| item.len() == 1)
}

/// Returns whether a coinbase is neither mined nor sealed by a member.
pub(crate) fn may_have_stake(coinbase: &Transaction) -> bool {
    find_seal(coinbase).is_ok_and(|seal| !seal.mode.has_members())
}

/// Selects the transactions of a block that the stake tables need.
pub(crate) fn stake_transactions(block: &Block, height: u32) -> Vec<(TxNumber, Transaction)> {
    if !block.transactions().first().is_some_and(may_have_stake) {
        return Vec::new();
    }
    (0..)
        .zip(block.transactions())
        .filter(|(_, transaction)| {
            transaction.is_coinbase()
                || transaction.inputs().iter().any(may_spend_stake)
                || stake_outputs(transaction).next().is_some()
        })
        .map(|(position, transaction)| (TxNumber::new(height, position), transaction.clone()))
        .collect()
}

/// Lists the kind, validator and satoshis of a transaction's operations, as the histories of stake have them.
pub fn operations_of(view: &TxView) -> Vec<(StakeEventKind, DelegateHash, i64)> {
    let spent = view.transaction.inputs().iter().zip(&view.prevouts);
    let inputs: Vec<StakeInput<'_>> = spent
        .filter_map(|(input, prevout)| {
            let prevout = prevout.as_ref()?;
            Some(StakeInput {
                witness: &input.witness,
                program: program(prevout)?,
                amount_sat: prevout.value.sat(),
            })
        })
        .collect();
    let sums = operations(&view.transaction, &inputs).into_iter();
    sums.map(|((kind, _, delegate), sat)| (kind, delegate, sat))
        .collect()
}

/// Sums up what a transaction does with stake. Rewards are no operations.
pub(crate) fn operations(transaction: &Transaction, inputs: &[StakeInput<'_>]) -> Operations {
    let path = inputs.first().and_then(|input| input.witness.last());
    let mut sums = match path {
        Some(tag::SLASH) => losses(transaction, inputs),
        _ => Operations::new(),
    };
    let mut add = |kind, stake: StakeProgram, sat: i64| {
        let delegate = Some(stake.delegate).filter(DelegateHash::is_key);
        *sums
            .entry((kind, stake.owner, delegate.unwrap_or_default()))
            .or_default() += sat;
    };
    // What goes back to the same validator has not moved.
    let mut returnable: BTreeMap<StakeProgram, i64> = BTreeMap::new();
    for input in inputs {
        *returnable.entry(input.program).or_default() += input.amount_sat;
    }
    for (vout, stake, mut sat) in stake_outputs(transaction) {
        let kind = match (stake.kind, path) {
            (StakeKind::Unbonding, Some(tag::UNBOND)) => StakeEventKind::Unbond,
            (StakeKind::Unbonding, _) => continue,
            (_, Some(tag::SLASH)) if stays_bonded(stake, inputs) => continue,
            (_, Some(tag::RENEW)) if vout == REGISTRATION => StakeEventKind::Renew,
            _ if vout == REGISTRATION => StakeEventKind::Bond,
            (_, Some(tag::REDELEGATE)) => StakeEventKind::RedelegateIn,
            _ => StakeEventKind::Delegate,
        };
        if !matches!(path, Some(tag::RENEW | tag::SLASH))
            && let Some(left) = returnable.get_mut(&stake)
        {
            let returned = sat.min(*left);
            *left -= returned;
            sat -= returned;
        }
        add(kind, stake, sat);
    }
    for (stake, sat) in returnable {
        match path {
            Some(tag::WITHDRAW) => add(StakeEventKind::Withdraw, stake, sat),
            Some(tag::REDELEGATE) => add(StakeEventKind::RedelegateOut, stake, sat),
            _ => {}
        }
    }
    sums.retain(|(kind, ..), sat| *sat > 0 || *kind == StakeEventKind::Slash);
    sums
}

/// Returns whether an output of a slashing is the rest of stake that had moved away from the offender.
fn stays_bonded(stake: StakeProgram, inputs: &[StakeInput<'_>]) -> bool {
    stake.kind == StakeKind::Bonded
        && inputs
            .iter()
            .any(|input| input.program == stake && accused(input.witness) != Some(stake.delegate))
}

/// Returns what each owner lost. Redelegated stake is slashed for a key that its script no longer names.
fn losses(transaction: &Transaction, inputs: &[StakeInput<'_>]) -> Operations {
    let mut losses = Operations::new();
    let mut given: BTreeMap<OwnerHash, i64> = BTreeMap::new();
    for input in inputs {
        let owner = input.program.owner;
        let offender = accused(input.witness).unwrap_or(input.program.delegate);
        *losses
            .entry((StakeEventKind::Slash, owner, offender))
            .or_default() += input.amount_sat;
        *given.entry(owner).or_default() += input.amount_sat;
    }
    for ((_, owner, _), sat) in &mut losses {
        let remainder: i128 = stake_outputs(transaction)
            .filter(|(_, stake, _)| {
                let is_rest = !stake.delegate.is_key() || stays_bonded(*stake, inputs);
                stake.owner == *owner && is_rest
            })
            .map(|(.., kept)| i128::from(kept))
            .sum();
        // An owner's remainders are added up, even for several offenders.
        let kept = remainder * i128::from(*sat) / i128::from(given[owner].max(1));
        *sat -= i64::try_from(kept).unwrap_or(i64::MAX).min(*sat);
    }
    losses
}
