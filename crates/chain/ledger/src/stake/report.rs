//! Builds the transaction that reports evidence.

use std::collections::BTreeMap;

use synod_primitives::{Amount, Block, Height, Script, Transaction, TxIn, TxOut, Witness};
use synod_seal::{DelegateHash, Evidence, StakeKind, StakeProgram};

use super::rules::StakeRules;
use super::slash::{LiableStake, OP_RETURN, shares};
use super::spend::{StakeTag, read_witness};

/// The most stake outputs that one report slashes: each carries the evidence once more.
pub const MAX_SLASHED_INPUTS: usize = 8;

/// The most evidence that is verified in a block before it is connected.
const MAX_EVIDENCE_CHECKS: usize = 128;

/// The version of a report.
const VERSION: i32 = 2;

/// Returns the keys that a block's reports have valid evidence against. It needs no coins, so it works on any branch.
#[must_use]
pub fn proven_offenders(block: &Block, rules: &StakeRules) -> Vec<DelegateHash> {
    let (mut offenders, mut checks) = (Vec::new(), 0..MAX_EVIDENCE_CHECKS);
    for input in block.transactions().iter().flat_map(Transaction::inputs) {
        if let Ok(([first, second], StakeTag::Slash)) = read_witness(&input.witness)
            && let Ok(evidence) = Evidence::decode(first, second)
            && let Some(accused) = evidence.accused().map(|key| key.delegate_hash())
            && !offenders.contains(&accused)
            && checks.next().is_some()
            && evidence.check(&rules.chain_id).is_ok()
        {
            offenders.push(accused);
        }
    }
    offenders
}

/// Makes the transaction that slashes stake outputs in the block at `height` and pays the reward to
/// `reward`; it pays no fee. Of more than [`MAX_SLASHED_INPUTS`] outputs the first are slashed.
///
/// `None` where nothing is to be slashed, or the sum is past the money range.
#[must_use]
pub fn report_transaction(
    stake: &[LiableStake],
    evidence: &Evidence,
    reward: Script,
    height: Height,
    rules: &StakeRules,
) -> Option<Transaction> {
    let stake = &stake[..stake.len().min(MAX_SLASHED_INPUTS)];
    let statements = [evidence.first.encode(), evidence.second.encode()];
    let tag = vec![StakeTag::Slash.byte()];
    let [first, second] = statements;
    let witness = Witness::from_items(&[first, second, tag]);
    let mut inputs = Vec::new();
    let (mut burned, mut paid) = (0_i128, 0_i128);
    let mut rest: BTreeMap<StakeProgram, i128> = BTreeMap::new();
    let mut outputs = Vec::new();
    let offender = evidence.accused().map(|key| key.delegate_hash());
    for liable in stake {
        let shares = shares(liable.amount, rules);
        burned += shares.burned;
        paid += shares.reward;
        let remainder = liable.remainder(offender, height, rules);
        match remainder.kind {
            StakeKind::Bonded => outputs.push((remainder.script(), shares.rest)),
            StakeKind::Unbonding => *rest.entry(remainder).or_default() += shares.rest,
        }
        inputs.push(TxIn {
            prevout: liable.outpoint,
            script_sig: Script::default(),
            sequence: u32::MAX,
            witness: witness.clone(),
        });
    }
    if inputs.is_empty() {
        return None;
    }
    let rest = rest.into_iter();
    let rest = rest.map(|(program, amount)| (program.script(), amount));
    // A bonded output at index 1 would be a registration, so the burn, which is never zero, takes that place.
    outputs.insert(outputs.len().min(1), (Script::new(vec![OP_RETURN]), burned));
    let outputs = outputs
        .into_iter()
        .chain(rest)
        .chain(std::iter::once((reward, paid)));
    let outputs = outputs.filter(|(_, amount)| *amount > 0);
    let outputs = outputs.map(|(script_pubkey, amount)| {
        let value = i64::try_from(amount).ok().map(Amount::from_sat)?;
        let output = TxOut {
            value,
            script_pubkey,
        };
        value.is_in_range().then_some(output)
    });
    let outputs: Option<Vec<TxOut>> = outputs.collect();
    Some(Transaction::new(VERSION, inputs, outputs?, 0))
}
