//! Handles votes and evidence from peers and validators.

use bytes::Bytes;
use synod_engine::{Input, Millis};
use synod_gossip::Verdict;
use synod_node_core::{Node, StorageError};
use synod_primitives::PeerId;
use synod_seal::{Evidence, SealKey, Vote};

use super::StakeState;
use super::messages::{Incoming, Outgoing, decode_message, encode_evidence};
use crate::chain::{ChainHandle, Unavailable};
use crate::clock;

/// A message after the checks that do not need the chain.
enum Checked {
    Engine(Bytes),
    Evidence(SealKey, Box<Evidence>),
    /// The rest of a long message is still to come.
    Incomplete,
    Invalid,
}

/// Handles consensus messages from a peer.
pub(crate) async fn handle_messages(
    chain: &ChainHandle,
    stake: &StakeState,
    from: PeerId,
    messages: Vec<Bytes>,
) -> Vec<Verdict> {
    let checked = messages.iter().map(|it| check(stake, from, it));
    let checked: Vec<Checked> = checked.collect();
    let verdicts = checked.iter().map(|it| match it {
        Checked::Invalid => Verdict::Misbehavior,
        _ => Verdict::Accepted,
    });
    let verdicts: Vec<Verdict> = verdicts.collect();
    if stake.slots.is_none() {
        return handle_member_messages(chain, from, checked, verdicts);
    }
    let shared = stake.clone();
    let done = chain.run(move |node, _| {
        for message in checked {
            match message {
                Checked::Engine(bytes) => {
                    node.notify_engine(Millis(clock::now_ms()), Input::Message { from, bytes })?;
                }
                Checked::Evidence(key, evidence) => {
                    shared.report_evidence(node, key, &evidence);
                }
                Checked::Incomplete | Checked::Invalid => {}
            }
        }
        Ok(())
    });
    match done.await {
        Ok(()) => verdicts,
        Err(_) => vec![Verdict::Unavailable; verdicts.len()],
    }
}

/// Forwards messages between members in order. The sender does not wait for the result of
/// them: responses are separate messages.
fn handle_member_messages(
    chain: &ChainHandle,
    from: PeerId,
    checked: Vec<Checked>,
    verdicts: Vec<Verdict>,
) -> Vec<Verdict> {
    let is_for_engine = |it: &Checked| matches!(it, Checked::Engine(_));
    if !checked.iter().any(is_for_engine) {
        return verdicts;
    }
    let queued = chain.post(move |node, _| {
        for message in checked {
            if let Checked::Engine(bytes) = message {
                node.notify_engine(Millis(clock::now_ms()), Input::Message { from, bytes })?;
            }
        }
        Ok(())
    });
    match queued {
        Ok(()) => verdicts,
        Err(_) => vec![Verdict::Unavailable; verdicts.len()],
    }
}

fn check(stake: &StakeState, from: PeerId, message: &Bytes) -> Checked {
    match decode_message(message) {
        _ if !stake.has_messages => Checked::Invalid,
        Some(Incoming::Part(part)) if stake.slots.is_none() => {
            let complete = stake.peer_messages.incomplete.add(from, &part);
            complete.map_or(Checked::Incomplete, Checked::Engine)
        }
        Some(Incoming::Part(_)) => Checked::Invalid,
        Some(Incoming::Evidence(_)) if stake.slots.is_none() => Checked::Invalid,
        Some(Incoming::Engine(bytes)) => Checked::Engine(bytes),
        Some(Incoming::Evidence(evidence)) => match stake.evidence.offender_key(&evidence) {
            Some(key) => Checked::Evidence(key, evidence),
            None => Checked::Invalid,
        },
        None => Checked::Invalid,
    }
}

/// The result of submitting evidence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum EvidenceOutcome {
    /// It is the first against this key.
    New,
    /// There is evidence against this key already.
    Known,
    /// The key has no stake to lose.
    NoStake,
    /// The pool is full.
    Full,
}

impl StakeState {
    /// Adds valid evidence to the pool and sends it to peers, if the key has stake to lose.
    ///
    /// Security: keys are free and bonds are not, so untrusted peers cannot fill the pool.
    pub(crate) fn report_evidence(
        &self,
        node: &Node,
        key: SealKey,
        evidence: &Evidence,
    ) -> EvidenceOutcome {
        if let Some(known) = self.evidence.find(&key) {
            if self.evidence.supersede(node, &known, evidence) {
                self.send(Outgoing::Broadcast(encode_evidence(evidence)));
            }
            return EvidenceOutcome::Known;
        }
        if !self.evidence.has_stake(node, &key.delegate_hash()) {
            return EvidenceOutcome::NoStake;
        }
        if !self.evidence.add(key, evidence) {
            return EvidenceOutcome::Full;
        }
        tracing::warn!(key = %synod_api::HashHex::from_bytes(key.0), "equivocation: a validator signed contradicting statements");
        self.send(Outgoing::Broadcast(encode_evidence(evidence)));
        EvidenceOutcome::New
    }

    /// Queues a message for peers; drops it when the queue is full, which the protocol allows.
    pub(super) fn send(&self, outgoing: Outgoing) {
        if self.outgoing.try_send(outgoing).is_err() {
            tracing::debug!("a consensus message was dropped: the queue is full");
        }
    }
}

/// Submits valid evidence.
pub(crate) async fn handle_evidence(
    chain: &ChainHandle,
    stake: &StakeState,
    key: SealKey,
    evidence: Evidence,
) -> Result<EvidenceOutcome, Unavailable> {
    let shared = stake.clone();
    chain
        .run(move |node, _| Ok(shared.report_evidence(node, key, &evidence)))
        .await
}

/// Submits a vote of a validator; returns whether the engine has it now.
///
/// The engine accepts votes that it requested. One that another node requested is submitted like a
/// message from a peer.
pub(crate) async fn handle_vote(chain: &ChainHandle, vote: Vote) -> Result<bool, Unavailable> {
    chain
        .run(move |node, _| submit_vote_to_engine(node, vote))
        .await
}

fn submit_vote_to_engine(node: &mut Node, vote: Vote) -> Result<bool, StorageError> {
    let now = Millis(clock::now_ms());
    node.notify_engine(now, Input::Voted(vote))?;
    if !node.chain().engine().has_vote(&vote)
        && let Some(bytes) = node.chain().engine().vote_message(&vote)
    {
        node.notify_engine(
            now,
            Input::Message {
                from: PeerId::LOCAL,
                bytes,
            },
        )?;
    }
    Ok(node.chain().engine().has_vote(&vote))
}
