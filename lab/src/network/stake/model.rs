//! An independent model of who was bonded when. It reads only blocks, and shares no logic with the ledger's history.
//!
//! An output's *lineage* is the outputs that held its coins before, and itself. It is liable if one of them was bonded
//! to the offender at the end of a slot that gave the offense weight.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use synod_ledger::StakeRules;
use synod_primitives::{Block, Height, OutPoint, TxIn, TxOut};
use synod_seal::{DelegateHash, Evidence, StakeKind, StakeProgram, Statement};

/// A stake output of the chain, spent or not.
pub(super) struct Holding {
    pub(super) output: TxOut,
    pub(super) height: Height,
    pub(super) is_spent: bool,
    program: StakeProgram,
    slot: u64,
    /// The simulator's transactions spend at most one stake output, as their first input.
    parent: OutPoint,
    /// The offender, if it is what a slashing has left.
    slashed_for: Option<DelegateHash>,
}

/// All stake outputs of one chain.
pub(super) struct StakeModel<'a> {
    pub(super) holdings: BTreeMap<OutPoint, Holding>,
    next_height: Height,
    rules: &'a StakeRules,
}

impl<'a> StakeModel<'a> {
    /// Reads a chain from block 1 on.
    pub(super) fn new(blocks: &[&Block], rules: &'a StakeRules) -> Self {
        let mut model = Self {
            holdings: BTreeMap::new(),
            next_height: Height(1),
            rules,
        };
        for block in blocks {
            model.add(block);
        }
        model
    }

    fn add(&mut self, block: &Block) {
        let (height, slot) = (self.next_height, self.slot_at(block.header().time));
        for transaction in block.transactions() {
            let parent = transaction.inputs()[0].prevout;
            let slashed_for = accused(&transaction.inputs()[0]);
            if let Some(spent) = self.holdings.get_mut(&parent) {
                spent.is_spent = true;
            }
            for (vout, output) in (0..).zip(transaction.outputs()) {
                if let Some(program) = StakeProgram::of_script(output.script_pubkey.as_bytes())
                    && program.delegate.is_key()
                    // Less than the minimum backs no key. It can only be the fee allowance of a complete unbonding.
                    && (program.kind == StakeKind::Unbonding || output.value >= self.rules.min_delegation)
                {
                    let holding = Holding {
                        output: output.clone(),
                        height,
                        is_spent: false,
                        program,
                        slot,
                        parent,
                        slashed_for,
                    };
                    self.holdings.insert(transaction.outpoint(vout), holding);
                }
            }
        }
        self.next_height = height.next();
    }

    /// Returns whether the next block should be able to slash an output.
    pub(super) fn is_liable(
        &self,
        mut outpoint: OutPoint,
        offender: DelegateHash,
        evidence: &Evidence,
    ) -> bool {
        let [first, second] =
            [&evidence.first, &evidence.second].map(|statement| self.weighing_slots(statement));
        let (earliest, latest) = (
            *first.start().min(second.start()),
            *first.end().max(second.end()),
        );
        // The output with which the coins left the offender.
        let mut exit: Option<&Holding> = None;
        while let Some(holding) = self.holdings.get(&outpoint) {
            if holding.slashed_for == Some(offender) {
                return false;
            }
            let is_bond = outpoint.vout == 1;
            if holding.program.kind == StakeKind::Unbonding || holding.program.delegate != offender
            {
                exit = Some(holding);
            } else if holding.slot <= latest
                && (is_bond || !self.rules.has_liquid_votes)
                && exit.is_none_or(|exit| {
                    self.next_height.0 < exit.height.0 + self.rules.unbonding_blocks
                        && (is_bond || exit.slot > earliest)
                })
            {
                return true;
            }
            outpoint = holding.parent;
        }
        false
    }

    fn weighing_slots(&self, statement: &Statement) -> RangeInclusive<u64> {
        let length = u64::from(self.rules.epoch_slots);
        match statement {
            Statement::Block(sealed) => {
                let slot = self.slot_at(sealed.header.time);
                slot.div_ceil(length).saturating_sub(2) * length..=slot - 1
            }
            Statement::Vote(vote) => {
                let (source, target) = (vote.link.source.epoch.0, vote.link.target.epoch.0);
                source.saturating_sub(2) * length..=target.saturating_sub(1) * length
            }
        }
    }

    fn slot_at(&self, time: u32) -> u64 {
        (time.saturating_sub(self.rules.start_time) / self.rules.slot_s).into()
    }
}

/// Returns the key against which an input shows evidence.
fn accused(input: &TxIn) -> Option<DelegateHash> {
    let mut items = input.witness.iter();
    let evidence = Evidence::decode(items.next()?, items.next()?).ok()?;
    Some(evidence.accused()?.delegate_hash())
}
