//! Unbonding, renewal and redelegation under the amendment: which outputs succeed which inputs (ADR 28).

use std::collections::BTreeMap;

use synod_primitives::{Amount, OutPoint, Transaction};
use synod_seal::{DelegateHash, OwnerHash, StakeKind, StakeMove, StakeProgram};

use super::error::StakeError;
use super::rules::{StakeRules, is_registration};
use super::spend::{StakeInput, StakeTag};

/// The inputs of one owner and key, or in a redelegation of one owner, and the outputs that they fill.
#[derive(Default)]
struct Flow<'a> {
    inputs: Vec<&'a StakeInput<'a>>,
    has_registration: bool,
    outputs: Vec<(OutPoint, StakeProgram, Amount)>,
}

/// A transaction that moves locked stake.
pub(super) struct Moves<'a> {
    tag: StakeTag,
    flows: BTreeMap<(OwnerHash, Option<DelegateHash>), Flow<'a>>,
    rules: &'a StakeRules,
}

impl<'a> Moves<'a> {
    /// Matches outputs to the stake inputs, which have one tag; `None` if they do not move locked stake.
    pub(super) fn new(
        transaction: &Transaction,
        inputs: &'a [StakeInput<'a>],
        rules: &'a StakeRules,
    ) -> Option<Self> {
        let tag = inputs.first()?.tag;
        let keeps_key = match tag {
            StakeTag::Unbond | StakeTag::Renew => true,
            StakeTag::Redelegate if !rules.has_liquid_votes => false,
            _ => return None,
        };
        let key = |program: StakeProgram| (program.owner, keeps_key.then_some(program.delegate));
        let mut flows: BTreeMap<_, Flow<'a>> = BTreeMap::new();
        for input in inputs {
            let flow = flows.entry(key(input.program)).or_default();
            flow.inputs.push(input);
            flow.has_registration |= is_registration(&input.outpoint);
        }
        for (vout, output) in (0..).zip(transaction.outputs()) {
            if let Some(program) = StakeProgram::of_script(output.script_pubkey.as_bytes())
                && let Some(flow) = flows.get_mut(&key(program))
            {
                let outpoint = transaction.outpoint(vout);
                // Security: a successor is locked and can be slashed, so no decoy can absorb a liability.
                let succeeds = match program.kind {
                    StakeKind::Unbonding => tag == StakeTag::Unbond,
                    StakeKind::Bonded if flow.has_registration => is_registration(&outpoint),
                    StakeKind::Bonded => {
                        rules.is_slashable(&outpoint) && rules.counts(&outpoint, output.value)
                    }
                };
                if succeeds {
                    flow.outputs.push((outpoint, program, output.value));
                }
            }
        }
        Some(Self { tag, flows, rules })
    }

    /// Checks that the successors keep the stake.
    pub(super) fn check(&self) -> Result<(), StakeError> {
        let mut lost_sat = 0;
        for flow in self.flows.values() {
            let given: i128 = flow
                .inputs
                .iter()
                .map(|input| i128::from(input.amount.sat()))
                .sum();
            let kept: i128 = flow
                .outputs
                .iter()
                .map(|(.., amount)| i128::from(amount.sat()))
                .sum();
            let has = |kind| {
                flow.outputs
                    .iter()
                    .any(|(_, program, _)| program.kind == kind)
            };
            let stays = self.tag != StakeTag::Unbond || has(StakeKind::Bonded);
            // Security: signatures do not cover the tag, so a renewal must not also be a valid unbonding.
            if self.tag == StakeTag::Unbond && stays && !has(StakeKind::Unbonding) {
                return Err(StakeError::Tag);
            }
            if (stays && kept < given) || flow.outputs.len() > flow.inputs.len() + 1 {
                return Err(StakeError::Move);
            }
            // Security: a merged output would have the former keys of all its inputs, and every split would copy them.
            if !self.rules.has_liquid_votes && flow.has_merged_bond(self.rules) {
                return Err(StakeError::Move);
            }
            lost_sat += (given - kept).max(0);
        }
        if lost_sat > i128::from(self.rules.fee_cap.sat()) {
            return Err(StakeError::Value);
        }
        Ok(())
    }

    /// Returns the successors, each with the inputs that fill it.
    pub(super) fn successors(&self) -> Vec<StakeMove> {
        self.flows
            .values()
            .flat_map(|flow| flow.fill(self.rules))
            .collect()
    }
}

impl Flow<'_> {
    fn has_merged_bond(&self, rules: &StakeRules) -> bool {
        self.fill(rules)
            .iter()
            .any(|step| step.program.kind == StakeKind::Bonded && step.sources.len() > 1)
    }

    fn fill(&self, rules: &StakeRules) -> Vec<StakeMove> {
        let mut inputs = self
            .inputs
            .iter()
            .map(|input| (input, input.amount.sat()))
            .peekable();
        let mut moves = Vec::new();
        for &(outpoint, program, amount) in &self.outputs {
            let (mut sources, mut continues, mut missing_sat) = (Vec::new(), None, amount.sat());
            while missing_sat > 0
                && let Some((input, left_sat)) = inputs.peek_mut()
            {
                let taken_sat = missing_sat.min(*left_sat);
                let backing = rules.unmoved_backing(
                    &input.outpoint,
                    input.program,
                    input.amount,
                    input.height,
                );
                sources.extend(backing.map(|backing| (input.outpoint, backing)));
                if taken_sat == amount.sat() && input.program == program {
                    continues = Some(input.outpoint);
                }
                missing_sat -= taken_sat;
                *left_sat -= taken_sat;
                if *left_sat == 0 {
                    inputs.next();
                }
            }
            moves.push(StakeMove {
                outpoint,
                program,
                amount,
                is_registration: program.kind == StakeKind::Bonded && is_registration(&outpoint),
                sources,
                continues,
                slashed_for: None,
            });
        }
        moves
    }
}
