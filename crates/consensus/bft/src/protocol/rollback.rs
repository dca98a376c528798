//! Detects that this member was started from an old copy of its data or from an empty directory,
//! and suspends its voting.
//!
//! The proof is a vote that has this member's signature but is missing from its journal, so a
//! Byzantine member cannot suspend an honest one. The member looks for such votes in certificates,
//! and asks the others for its last vote after each start. It does not vote until a quorum has
//! responded.
//!
//! A member that has lost one vote may have lost later ones that no reachable member has seen. It
//! therefore abstains until a block is decided that was built after its start, going by the block's
//! timestamp: it cannot have voted above that block.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use malachitebft_core_types::VoteType;
use synod_engine::Millis;
use synod_engine_members::Context;
use synod_primitives::Height;
use synod_seal::{SealKey, Signature};

use super::{Tendermint, is_signed};
use crate::context::Vote;
use crate::journal::Position;
use crate::message::{LastVote, kind_code};

/// How far a block's time is assumed to be ahead of this member's clock at most, in seconds. A fast
/// proposer clock, or a median time past in the future, can exceed this and end the abstention
/// early.
const MAX_AHEAD_S: u64 = 1;
/// The longest time between two requests.
const MAX_REQUEST_INTERVAL_MS: u64 = 1_000;

/// The progress of this member's rollback check. Also holds the last vote received from each other
/// member, which that member requests for its own check.
#[derive(Default)]
pub(super) struct RollbackCheck {
    /// The monotonic and the wall clock time at which this node first acted as a member in this
    /// run. The wall clock time is also the nonce of its requests.
    started: Option<(Millis, Millis)>,
    /// The members that were asked on their first message, until a quorum has responded.
    asked: BTreeSet<SealKey>,
    responded: BTreeSet<SealKey>,
    has_quorum: bool,
    /// When the request is repeated.
    pub(super) request_at: Option<Millis>,
    pub(super) is_abstaining: bool,
    /// The last vote of each member.
    last_votes: BTreeMap<SealKey, (Vote, Signature)>,
}

impl RollbackCheck {
    /// Records a vote of any height that was received directly from its voter. The signature is not
    /// checked here: the voter verifies it when the vote is returned.
    pub(super) fn observe(&mut self, vote: &Vote, signature: Signature) {
        let known = self.last_votes.get(&vote.voter.0);
        if known.is_none_or(|(it, _)| position(it) < position(vote)) {
            self.last_votes
                .insert(vote.voter.0, (vote.clone(), signature));
        }
    }

    pub(super) fn retain(&mut self, is_member: impl Fn(&SealKey) -> bool) {
        self.last_votes.retain(|key, _| is_member(key));
    }

    /// Returns whether a quorum has responded, this member included; repeats the request if not.
    fn poll_quorum(&mut self, context: &mut Context<'_>, (since, nonce): (Millis, Millis)) -> bool {
        self.has_quorum |= self.responded.len() + 1 >= context.chain().members().quorum();
        if self.has_quorum {
            self.request_at = None;
        } else if self.request_at.is_none_or(|at| at <= context.now) {
            let waited_ms = context.now.0.saturating_sub(since.0);
            let interval_ms = waited_ms.clamp(context.first_retry_ms(), MAX_REQUEST_INTERVAL_MS);
            self.request_at = Some(context.now.plus(interval_ms));
            context.broadcast(&LastVote::Request(nonce.0).encode());
        }
        self.has_quorum
    }

    /// Requests this member's last vote from another member on that member's first message.
    fn request_last_vote_once(&mut self, context: &mut Context<'_>, from: SealKey) {
        let Some((_, nonce)) = self.started.filter(|_| !self.has_quorum) else {
            return;
        };
        if self.asked.insert(from) {
            context.send(from, &LastVote::Request(nonce.0).encode());
        }
    }
}

fn position(vote: &Vote) -> Position {
    let place = vote.round.as_u32().map(|it| (it, kind_code(vote.kind)));
    (Height(vote.height.0), place)
}

impl Tendermint {
    /// Returns this node's key if it is a member and may vote on the next block.
    pub(super) fn voting_key(&mut self, context: &mut Context<'_>) -> Option<SealKey> {
        let Some(own) = context.signer().map(synod_engine::MemberSigner::key) else {
            (self.rollback.is_abstaining, self.rollback.request_at) = (false, None);
            return None;
        };
        if let Some((height, round)) = context.chain().last_signed(&own) {
            self.check_signed(
                context,
                (height, Some((round, kind_code(VoteType::Precommit)))),
            );
        }
        let started = *self
            .rollback
            .started
            .get_or_insert((context.now, context.wall));
        let tip = context.chain().tip().height;
        let is_tip_new =
            context.chain().last_time() > started.1.seconds().saturating_add(MAX_AHEAD_S);
        self.rollback.is_abstaining = self
            .journal
            .lost()
            .is_some_and(|lost| lost > tip || !is_tip_new);
        let has_quorum = self.rollback.poll_quorum(context, started);
        let may_vote =
            has_quorum && !self.rollback.is_abstaining && self.journal.height() <= tip.next();
        may_vote.then_some(own)
    }

    fn check_signed(&mut self, context: &mut Context<'_>, vote: Position) {
        if let Some(record) = self.journal.check_signed(vote) {
            context.persist([record]);
        }
    }

    /// Handles a request for a last vote, or a response; returns whether the payload was one of them.
    pub(super) fn receive_last_vote(
        &mut self,
        context: &mut Context<'_>,
        (from, own): (SealKey, SealKey),
        payload: &Bytes,
    ) -> bool {
        self.rollback.request_last_vote_once(context, from);
        match LastVote::decode(own, payload) {
            Some(LastVote::Request(nonce)) => {
                let vote = self.rollback.last_votes.get(&from).cloned();
                context.send(from, &LastVote::Response(nonce, vote).encode());
            }
            Some(LastVote::Response(nonce, vote)) => {
                let chain_id = context.chain().settings().chain_id;
                if let Some((vote, _)) =
                    vote.filter(|(it, signature)| is_signed(it, signature, &chain_id))
                {
                    self.check_signed(context, position(&vote));
                }
                let is_current = self.rollback.started.is_some_and(|(_, it)| it.0 == nonce);
                if is_current && !self.rollback.has_quorum {
                    self.rollback.responded.insert(from);
                }
            }
            None => return false,
        }
        true
    }
}
