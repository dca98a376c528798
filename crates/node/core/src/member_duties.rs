//! Builds, seals, validates and stores the blocks that a permissioned consensus engine requests.

use std::sync::Arc;

use synod_engine::{Input, MemberOverview, MemberSigner, Millis, Output, Proposal};
use synod_engine_members::{FaultModel, MemberSet};
use synod_primitives::{Block, BlockHash, Height, Script};
use synod_seal::{MemberChange, SealError, Signature, UnsealedHeader};
use synod_storage::{Durability, StorageError};

use crate::node::{Node, read};
use crate::prepared::PreparedBlock;
use crate::verdict::{Blame, Refusal};

/// The outcome of one of the engine's requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DutyOutcome {
    /// The node has done it.
    Done,
    /// The caller must route it to peers or to another component.
    ForOthers(Output),
    /// A proposed block is not valid here: this member votes against it.
    ProposalRefused(BlockHash, Refusal),
    /// The members have decided on a block that is not valid; it is skipped.
    DecisionRefused(BlockHash, Refusal),
    /// A block could not be sealed, which is a bug.
    NotSealed(SealError),
}

/// A node of a permissioned network: a member or a follower.
#[derive(Clone, Debug, Default)]
pub struct MemberDuties {
    /// Signs for the node; `None` for one that only follows.
    signer: Option<MemberSigner>,
    /// The payout scripts with their starting heights, in ascending order.
    payouts: Vec<(Height, Script)>,
    /// The mempool state last reported to the engine, and the tip at that time. At a new tip the
    /// engine assumes that no transactions are pending.
    told: Option<(BlockHash, bool)>,
    /// The minimum round-trip time between members that timeouts assume, in milliseconds.
    min_round_trip_ms: u64,
}

impl MemberDuties {
    /// Creates a member's duties. Each block pays the last of `payouts` that starts at or below its height.
    #[must_use]
    pub fn new(signer: MemberSigner, payouts: Vec<(Height, Script)>) -> Self {
        Self {
            signer: Some(signer),
            payouts,
            ..Self::default()
        }
    }

    /// Sets the minimum round-trip time between members that timeouts assume, in milliseconds.
    #[must_use]
    pub fn with_min_round_trip(self, min_round_trip_ms: u64) -> Self {
        Self {
            min_round_trip_ms,
            ..self
        }
    }

    /// Passes this node's member key to the engine; once, after the start.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn start(&self, node: &mut Node, now: Millis) -> Result<(), StorageError> {
        node.notify_engine(now, Input::MinRoundTrip(self.min_round_trip_ms))?;
        match &self.signer {
            Some(signer) => node.notify_engine(now, Input::Member(signer.clone())),
            None => Ok(()),
        }
    }

    /// Notifies the engine whether transactions are waiting, if that has changed.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn look_at_mempool(&mut self, node: &mut Node, now: Millis) -> Result<(), StorageError> {
        let has_some = !read(&node.mempool).is_empty();
        let tip = node.view().hash;
        let told = self.told.replace((tip, has_some));
        let is_known = told.is_some_and(|(at, had_some)| at == tip && had_some);
        if is_known == has_some {
            return Ok(());
        }
        node.notify_engine(now, Input::Transactions(has_some))
    }

    /// Executes the engine's requests.
    ///
    /// # Errors
    /// Storage failed; the node must then be opened again.
    pub fn process(
        &self,
        node: &mut Node,
        now: Millis,
        output: Output,
    ) -> Result<DutyOutcome, StorageError> {
        match output {
            Output::BuildBlock(proposal) => self.build(node, now, &proposal),
            Output::TestBlock(block) => {
                let hash = block.hash();
                let tested = node.test_block(&block, now.seconds())?;
                let is_valid = tested.is_ok();
                node.notify_engine(now, Input::Tested { hash, is_valid })?;
                Ok(tested.map_or_else(
                    |refusal| DutyOutcome::ProposalRefused(hash, refusal),
                    |()| DutyOutcome::Done,
                ))
            }
            Output::CheckBlock(block) => Self::store(node, now, *block),
            for_others => Ok(DutyOutcome::ForOthers(for_others)),
        }
    }

    fn build(
        &self,
        node: &mut Node,
        now: Millis,
        proposal: &Proposal,
    ) -> Result<DutyOutcome, StorageError> {
        let height = node.view().height.next();
        let payout = self.payouts.iter().rfind(|(from, _)| *from <= height);
        let (Some(signer), Some((_, payout))) = (&self.signer, payout) else {
            return Ok(DutyOutcome::Done);
        };
        let Some(unsealed) = node.proposal(proposal, payout.clone(), Vec::new()) else {
            return Ok(DutyOutcome::Done);
        };
        let chain_id = node.chain().rules().chain_id_output.unwrap_or_default();
        let sign = |digest| -> Signature { signer.sign(digest) };
        let sealed = UnsealedHeader::of_block(&unsealed.block, &proposal.seal).and_then(|it| {
            let signature = sign(it.digest(&chain_id));
            it.seal_block(&unsealed.block, signature)
        });
        let block = match sealed {
            Ok(block) => Box::new(block),
            Err(error) => return Ok(DutyOutcome::NotSealed(error)),
        };
        let request = proposal.request;
        node.notify_engine(now, Input::Template { request, block })?;
        Ok(DutyOutcome::Done)
    }

    fn store(node: &mut Node, now: Millis, block: Block) -> Result<DutyOutcome, StorageError> {
        let hash = block.hash();
        let mut decided = std::iter::once(PreparedBlock::made(Arc::new(block)));
        let verdicts = node.submit_prepared(&mut decided, now.seconds(), Durability::Synced)?;
        let refusal = verdicts.into_iter().next().and_then(Result::err);
        let is_broken = |it: &Refusal| matches!(it.blame, Blame::Invalid | Blame::Malformed);
        let Some(refusal) = refusal.filter(is_broken) else {
            return Ok(DutyOutcome::Done);
        };
        node.notify_engine(now, Input::Rejected(hash))?;
        Ok(DutyOutcome::DecisionRefused(hash, refusal))
    }
}

/// Returns how many members a quorum would lack after a change, counting this node and those that
/// it has received a message from `since` an [`Input::Probe`]. Zero for a change that is impossible
/// or decided already.
#[must_use]
pub fn missing_for_quorum(
    overview: &MemberOverview,
    change: &MemberChange,
    since: Millis,
) -> usize {
    let faults = if overview.tolerates_lies {
        FaultModel::Byzantine
    } else {
        FaultModel::Crash
    };
    let members = overview.members.iter();
    let after = MemberSet::new(members.clone().map(|it| it.key), faults).after(change);
    let Some(after) = after.filter(|_| change.number == overview.changes) else {
        return 0;
    };
    let live = members.filter(|it| it.is_self || it.last_heard >= Some(since));
    let joining = overview
        .candidate
        .filter(|(key, at)| change.joins == Some(*key) && *at >= since);
    let live = live.map(|it| it.key).chain(joining.map(|(key, _)| key));
    after
        .quorum()
        .saturating_sub(live.filter(|it| after.contains(it)).count())
}
