//! Proposed blocks: who may propose, and the ledger's verdict before the driver hears of them.

use malachitebft_core_driver::Input;
use malachitebft_core_types::{Round, Validity};
use synod_engine_members::Context;
use synod_primitives::Block;
use synod_seal::SealKey;

use super::{Candidate, MAX_BLOCKS, Tendermint, signed};
use crate::context::{BlockHeight, BlockId, Member, Proposal};

/// How far a block's time may be ahead of this member's clock, in seconds.
const MAX_CLOCK_DIFFERENCE_S: u64 = 10;

impl Tendermint {
    pub(super) fn receive_proposal(
        &mut self,
        context: &mut Context<'_>,
        (from, round, voted_in): (&SealKey, u32, Round),
        block: Block,
    ) {
        let Some(height) = self.height() else { return };
        let is_entitled = context.chain().members().proposer(height, round) == Some(*from);
        if !is_entitled || !self.may_count(from, round) {
            return;
        }
        let proposal = Proposal {
            height: BlockHeight(height.0),
            round: Round::new(round),
            block: BlockId(block.hash()),
            voted_in,
            proposer: Member(*from),
        };
        let hash = block.hash();
        if let Some(candidate) = self.candidates.get_mut(&hash) {
            match candidate.is_valid {
                Some(is_valid) => self.accept_proposal(context, proposal, is_valid),
                None => candidate.waiting.push(proposal),
            }
            return;
        }
        if self.candidates.len() >= MAX_BLOCKS {
            return;
        }
        let latest = context.now.seconds().saturating_add(MAX_CLOCK_DIFFERENCE_S);
        let is_early = u64::from(block.header().time) > latest;
        self.candidates.insert(
            hash,
            Candidate {
                block: block.clone(),
                is_valid: is_early.then_some(false),
                waiting: vec![proposal.clone()],
            },
        );
        if is_early {
            self.accept_proposal(context, proposal, false);
        } else {
            context.test_block(block);
        }
    }

    pub(super) fn accept_proposal(
        &mut self,
        context: &mut Context<'_>,
        proposal: Proposal,
        is_valid: bool,
    ) {
        let validity = Validity::from_bool(is_valid);
        self.process(context, Input::Proposal(signed(proposal), validity));
    }
}
