//! The interface through which a protocol reads the chain, sends messages and persists state.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use synod_engine::{
    FinalBlock, FinalityConflict, MemberSigner, Millis, Output, Proposal, Record, RecordKey,
    RequestId,
};
use synod_primitives::{Block, Height};
use synod_seal::{Certificate, Seal, SealKey, Sections, Slot};

use crate::approvals::Approvals;
use crate::chain::MemberChain;
use crate::member_set::FaultModel;
use crate::message::{Message, SignedMessage};
use crate::peers::Peers;
use crate::rollback::WriteCounts;

/// How far the time of a leader's block may be ahead of the clocks of a quorum.
const MAX_LEAD_MS: u64 = 60_000;
/// How long after a member's last message its peer connection is used to reach it. After that,
/// messages for the member are broadcast.
const ROUTE_MS: u64 = 2_000;
/// The time before the first request after a start is repeated; it doubles with each retry.
const FIRST_RETRY_MS: u64 = 100;
/// The same where blocks come on request. Those members start together in one process, before their
/// connections exist, and a test waits for them.
const FIRST_TEST_RETRY_MS: u64 = 20;
/// How many hashes of recent messages are kept to detect duplicates.
const MAX_RECENT_MESSAGES: usize = 1_024;

/// The engine's state apart from the chain and the protocol: the signer, peers, approvals and
/// pending outputs.
#[derive(Default)]
pub(crate) struct LocalState {
    pub(crate) signer: Option<MemberSigner>,
    pub(crate) outputs: Vec<Output>,
    pub(crate) approvals: Approvals,
    /// Since when the mempool has had transactions for the next block.
    pub(crate) transactions_since: Option<Millis>,
    /// Whether this member proposes no empty blocks while the network is idle.
    pub(crate) skips_idle_blocks: bool,
    pub(crate) peers: Peers,
    pub(crate) writes: WriteCounts,
    /// The prospective member named in the last probe.
    pub(crate) candidate: Option<SealKey>,
    pub(crate) conflict: Option<FinalityConflict>,
    recent: BTreeSet<[u8; 32]>,
    recent_in_order: VecDeque<[u8; 32]>,
    last_request: u64,
}

impl LocalState {
    /// Returns whether a message with this hash has arrived recently.
    pub(crate) fn is_duplicate(&self, digest: &[u8; 32]) -> bool {
        self.recent.contains(digest)
    }

    /// Records the hash of a new message, and forgets the oldest one if there are too many.
    pub(crate) fn remember(&mut self, digest: [u8; 32]) {
        self.recent.insert(digest);
        self.recent_in_order.push_back(digest);
        if self.recent_in_order.len() > MAX_RECENT_MESSAGES
            && let Some(oldest) = self.recent_in_order.pop_front()
        {
            self.recent.remove(&oldest);
        }
    }

    /// Discards the write counts and approvals of the former members; returns the records to persist.
    ///
    /// Correctness: a recovery that replaces another has the same change number, so pruning would keep the approvals.
    pub(crate) fn reset_for_recovery(&mut self) -> [Record; 2] {
        self.writes.reset();
        self.approvals = Approvals::default();
        [self.writes.record(), self.approvals.record()]
    }

    /// Returns when the next empty block is due, if ever.
    pub(crate) fn idle_until(&self, chain: &MemberChain) -> Option<Millis> {
        (!self.skips_idle_blocks).then(|| chain.idle_until())
    }

    /// Returns the time before the first request after a start is repeated.
    pub(crate) fn first_retry_ms(&self) -> u64 {
        match self.skips_idle_blocks {
            true => FIRST_TEST_RETRY_MS,
            false => FIRST_RETRY_MS,
        }
    }

    pub(crate) fn own_key(&self) -> Option<SealKey> {
        self.signer.as_ref().map(MemberSigner::key)
    }

    pub(crate) fn held_items(&self) -> usize {
        self.recent.len() + self.peers.len() + self.approvals.len()
    }

    /// Returns whether `request` is the id of the latest request to build a block.
    pub(crate) fn is_response(&self, request: RequestId) -> bool {
        request.0 == self.last_request
    }
}

/// A protocol's access to the time, the chain, the network and storage while it handles one input.
pub struct Context<'a> {
    /// The monotonic time, for timeouts.
    pub now: Millis,
    /// The wall clock, for the times of blocks.
    pub wall: Millis,
    pub(crate) chain: &'a mut MemberChain,
    pub(crate) local: &'a mut LocalState,
}

impl Context<'_> {
    /// Returns the chain of decided blocks.
    #[must_use]
    pub fn chain(&self) -> &MemberChain {
        self.chain
    }

    /// Returns this node's signer, if its key is in the current member set and voting has started.
    #[must_use]
    pub fn signer(&self) -> Option<&MemberSigner> {
        let signer = self.local.signer.as_ref();
        let members = self.chain.members();
        signer.filter(|it| self.chain.is_started() && members.contains(&it.key()))
    }

    /// Returns whether a block is needed: transactions are waiting, a membership change is
    /// approved, or an empty block is due.
    #[must_use]
    pub fn has_work(&self) -> bool {
        self.local.transactions_since.is_some()
            || self.idle_until().is_some_and(|it| it <= self.now)
            || self.local.approvals.ready(self.chain).is_some()
    }

    /// Returns when the next empty block is due, if ever.
    #[must_use]
    pub fn idle_until(&self) -> Option<Millis> {
        self.local.idle_until(self.chain)
    }

    /// Returns the milliseconds before the first request after a start is repeated.
    #[must_use]
    pub fn first_retry_ms(&self) -> u64 {
        self.local.first_retry_ms()
    }

    /// Returns the milliseconds of a round trip to a quorum, as measured or configured.
    #[must_use]
    pub fn round_trip_ms(&self) -> u64 {
        self.local
            .peers
            .round_trip_ms(self.chain.members(), self.now)
    }

    /// Returns the time for the header of the next block.
    ///
    /// Correctness: a Raft or Paxos leader cannot retract a log entry, and followers reject a block
    /// that is too far in their future. So the leader uses its own clock only up to a minute beyond
    /// the clocks of a quorum.
    ///
    /// # Errors
    /// No block may be proposed yet; the error is the monotonic time at which to retry.
    pub fn next_time(&self) -> Result<u32, Millis> {
        let members = self.chain.members();
        let limit = match members.faults() {
            FaultModel::Crash => self.local.peers.quorum_clock(members),
            FaultModel::Byzantine => None,
        };
        let wall = limit.map_or(self.wall, |it| self.wall.min(it.plus(MAX_LEAD_MS)));
        self.chain.next_time(self.now, wall)
    }

    /// Sends a signed message to a member.
    pub fn send(&mut self, to: SealKey, payload: &[u8]) {
        let Some(signer) = &self.local.signer else {
            return;
        };
        let chain_id = &self.chain.settings().chain_id;
        let bytes = SignedMessage::seal(signer, chain_id, Some(to), (self.wall, payload));
        let route = self.local.peers.find(&to);
        let route = route.filter(|it| self.now <= it.at.plus(ROUTE_MS));
        self.local.outputs.push(match route {
            Some(heard) => Output::Send {
                to: heard.peer,
                bytes,
            },
            None => Output::Broadcast(bytes),
        });
    }

    /// Sends a signed message to all members.
    pub fn broadcast(&mut self, payload: &[u8]) {
        if let Some(signer) = &self.local.signer {
            let chain_id = &self.chain.settings().chain_id;
            let bytes = SignedMessage::seal(signer, chain_id, None, (self.wall, payload));
            self.local.outputs.push(Output::Broadcast(bytes));
        }
    }

    /// Persists records durably and atomically; an empty value removes one. All later outputs wait
    /// until then.
    pub fn persist(&mut self, records: impl IntoIterator<Item = (RecordKey, Bytes)>) {
        let records = records.into_iter();
        self.local.outputs.push(Output::Persist {
            records: records.map(|(key, value)| Record { key, value }).collect(),
            barrier: true,
        });
    }

    /// Asks the node to build the next block and seal it with this member's key. Returns `false` if
    /// this node is not a member or may not propose yet.
    pub fn build_block(&mut self, slot: u64, round: u32) -> bool {
        let (Some(signer), Ok(time)) = (self.signer(), self.next_time()) else {
            return false;
        };
        let (key, parent) = (signer.key(), self.chain.tip());
        let certificate = self.chain.certificate(&parent).cloned();
        let change = self.local.approvals.ready(self.chain);
        self.local.last_request += 1;
        let proposal = Proposal {
            request: RequestId(self.local.last_request),
            parent: parent.hash,
            time,
            seal: Seal {
                mode: self.chain.settings().mode,
                slot: Slot(slot),
                round,
                previously_sealed: Height::GENESIS,
                prevoted: Height::GENESIS,
                reveal: self.chain.settings().reveal_at(parent.height.next()),
                key,
                signature: [0; 64],
                sections: Sections::of_members(certificate, change),
            },
        };
        self.local
            .outputs
            .push(Output::BuildBlock(Box::new(proposal)));
        true
    }

    /// Requests validation of a block on the tip.
    pub fn test_block(&mut self, block: Block) {
        self.local.outputs.push(Output::TestBlock(Box::new(block)));
    }

    /// Marks a block as decided, and asks the node to store and connect it.
    pub fn decide(&mut self, height: Height, block: Block) {
        self.chain.mark_decided(height, block.hash());
        self.local.outputs.push(Output::CheckBlock(Box::new(block)));
    }

    /// Accepts a member's claim that a block is decided, so that the block is connected once it is
    /// stored. The claim is not verified, so this is only for crash-tolerant protocols.
    pub(crate) fn learn_decided(&mut self, block: FinalBlock) {
        if self.chain.mark_reported(block) {
            self.local.outputs.push(Output::Connect(block.hash));
        }
    }

    /// Sends a member the certificate of a height, if this node has it.
    pub fn send_certificate(&mut self, to: &SealKey, height: Height) {
        let certificate = self.chain.certificates.get(&height);
        if let (Some(certificate), Some(heard)) = (certificate, self.local.peers.find(to)) {
            let (to, bytes) = (heard.peer, Message::of_certificate(certificate));
            self.local.outputs.push(Output::Send { to, bytes });
        }
    }

    /// Sends all peers the certificate of a height, if this node has it.
    pub fn broadcast_certificate(&mut self, height: Height) {
        if let Some(certificate) = self.chain.certificates.get(&height) {
            let bytes = Message::of_certificate(certificate);
            self.local.outputs.push(Output::Broadcast(bytes));
        }
    }

    /// Accepts a full or partial certificate. Once the certificate is complete, it is sent to all
    /// peers that are not members, and to the members too if `is_for_members` is set.
    pub fn certify(&mut self, certificate: &Certificate, is_for_members: bool) {
        let Some(complete) = self.chain.accept(certificate) else {
            return;
        };
        let bytes = Message::of_certificate(&complete);
        let greeting = Output::Greeting(bytes.clone());
        let sent = if is_for_members {
            Output::Broadcast(bytes)
        } else {
            let except = self.local.peers.routes(self.chain.members());
            Output::Relay { except, bytes }
        };
        let outputs = [sent, greeting, Output::Connect(complete.hash)];
        self.local.outputs.extend(outputs);
    }

    /// Signs that the tip is decided, and sends the signature to `collector`, which assembles and
    /// distributes the certificate. Without a known collector the signature is broadcast.
    pub(crate) fn sign_decision(&mut self, collector: Option<SealKey>) {
        let Some(signer) = &self.local.signer else {
            return;
        };
        let FinalBlock { height, hash } = self.chain.tip();
        let digest = Certificate::digest(&self.chain.settings().chain_id, height, 0, &hash);
        let part = Certificate {
            height,
            hash,
            round: 0,
            signatures: vec![(signer.key(), signer.sign(digest))],
        };
        let is_collector = collector == Some(signer.key());
        if !is_collector {
            let bytes = Message::of_certificate(&part);
            let route = collector.and_then(|it| self.local.peers.find(&it));
            self.local.outputs.push(match route {
                Some(heard) => Output::Send {
                    to: heard.peer,
                    bytes,
                },
                None => Output::Broadcast(bytes),
            });
        }
        self.certify(&part, is_collector);
    }
}
