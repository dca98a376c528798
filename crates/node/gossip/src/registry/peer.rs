//! The state of one peer.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use synod_api::hex::NodeIdHex;
use synod_api::p2p::Handshake;
use synod_primitives::{BlockHash, PeerId};
use synod_sync::{Claim, Tip};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::client::{PeerClient, Traffic};
use crate::member::MemberId;
use crate::net::{PeerUrl, UrlPolicy};
use crate::outbox::Outbox;

/// Why there is a connection with a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// The operator added it: it is neither evicted nor dropped for misbehaviour.
    Configured,
    /// Like `Configured`, but it is dropped when the connection ends.
    Once,
    /// This node chose it from the address book.
    Automatic,
    /// This node connects once, to learn whether the address works.
    Feeler,
    /// The peer connected to this node.
    Inbound,
}

impl Origin {
    /// Returns whether the operator named the peer.
    #[must_use]
    pub fn is_manual(self) -> bool {
        matches!(self, Self::Configured | Self::Once)
    }
}

/// The state of a peer.
#[derive(Clone, Debug)]
pub struct PeerState {
    /// Its number.
    pub id: PeerId,
    /// The URL that this node connects to; `None` for an inbound peer.
    pub url: Option<PeerUrl>,
    /// The address that an inbound peer connected from; `None` for others.
    pub address: Option<IpAddr>,
    /// Why there is a connection.
    pub origin: Origin,
    /// Whether the last exchange succeeded.
    pub is_connected: bool,
    /// Which member it is, in a permissioned network.
    pub member: Option<MemberId>,
    /// Its latest handshake.
    pub handshake: Option<Handshake>,
    /// The amendments of its chain spec, if it is an outbound peer.
    pub amendments: std::collections::BTreeSet<synod_api::node::AmendedTerm>,
    /// What it relays and seals, if it is an outbound peer that states it.
    pub settings: Option<synod_api::p2p::SharedSettings>,
    /// Its height when the connection began.
    pub starting_height: Option<u32>,
    /// The bytes of all its handshakes.
    pub handshake_bytes: u64,
    /// The duration of the latest handshake that this node began.
    pub round_trip: Option<Duration>,
    /// Whether the operator has requested a handshake before the next one is due.
    pub(super) is_ping_requested: bool,
    /// When it last sent something, in seconds since 1970.
    pub last_seen: Option<u64>,
    /// How far its clock was ahead of this node's at its latest handshake, in seconds.
    pub clock_offset_s: Option<i64>,
    /// Its claim to be ahead of this node.
    pub(crate) claim: Claim,
    /// Whether its URL may be that of the proxy of `synod net delay`.
    pub(crate) may_be_proxy: bool,
    /// Whether the last failure came after a handshake, so that the peer is probably still there.
    pub(crate) was_reached: bool,
    /// The shortest duration of a handshake, in milliseconds.
    pub latency_ms: Option<u64>,
    /// Its misbehaviour score; it is dropped at 100.
    pub misbehavior: u32,
    /// The latest error.
    pub last_error: Option<String>,
    /// Why this node refused its latest headers or block, if it did.
    pub refusal: Option<String>,
    /// The bytes exchanged with it.
    pub traffic: Arc<Traffic>,
    /// The latest error that was logged for the operator.
    pub(crate) logged_error: Option<String>,
    /// When it was added, in milliseconds.
    pub(super) added_ms: u64,
    /// When it last sent something, in milliseconds.
    pub(super) last_contact_ms: u64,
    /// When it last sent a new block, in milliseconds.
    pub(super) last_block_ms: Option<u64>,
    /// When it last sent a new transaction, in milliseconds.
    pub(super) last_transaction_ms: Option<u64>,
}

impl PeerState {
    pub(crate) fn record_handshake(&mut self, theirs: Handshake) {
        let bytes = serde_json::to_vec(&theirs).map_or(0, |json| json.len());
        if self.is_inbound() {
            // The client counts responses itself.
            self.traffic.receive(bytes);
        }
        self.handshake_bytes += bytes as u64;
        if !self.is_connected || self.starting_height.is_none() {
            self.starting_height = Some(theirs.height);
        }
        self.handshake = Some(theirs);
    }

    /// Returns whether the operator added the peer.
    #[must_use]
    pub fn is_configured(&self) -> bool {
        self.origin == Origin::Configured
    }

    /// Returns whether the latest handshake succeeded, even if the connection has failed since.
    #[must_use]
    pub fn is_reachable(&self) -> bool {
        self.is_connected || self.was_reached
    }

    /// Returns the tip of its latest handshake.
    #[must_use]
    pub fn tip(&self) -> Option<Tip> {
        self.handshake.as_ref().map(super::claimed_tip)
    }

    /// Returns the listening URL that the peer advertises.
    #[must_use]
    pub fn listen_url(&self) -> Option<PeerUrl> {
        let url = self.handshake.as_ref()?.listen_url.as_deref()?;
        PeerUrl::parse(url, UrlPolicy::Operator).ok()
    }

    /// Returns whether an inbound peer claims to be the node of this outbound peer.
    ///
    /// Security: only behind a proxy of `synod up` is a node believed to listen elsewhere than where it was dialed. Any
    /// other peer could name a third node's URL, and have the votes for that node sent through itself.
    pub(super) fn is_claimed_by(&self, inbound: &Self) -> bool {
        let claimed = inbound.listen_url();
        let is_behind_proxy = || self.may_be_proxy && claimed == self.listen_url();
        inbound.is_inbound() && claimed.is_some() && (claimed == self.url || is_behind_proxy())
    }

    /// Returns whether the peer connected to this node.
    #[must_use]
    pub fn is_inbound(&self) -> bool {
        self.origin == Origin::Inbound
    }
}

/// An inbound peer whose handshake was accepted.
#[derive(Clone, Debug)]
pub struct AcceptedPeer {
    /// Its number.
    pub id: PeerId,
    /// The secret that identifies it from now on.
    pub session: NodeIdHex,
}

/// What the task that serves one peer needs.
#[derive(Clone, Debug)]
pub struct PeerHandle {
    /// The peer.
    pub id: PeerId,
    /// Wakes the task when there is something to send.
    pub wake: Arc<Notify>,
    /// Ends the task.
    pub stop: CancellationToken,
    /// Counts the bytes.
    pub traffic: Arc<Traffic>,
}

/// A peer that is to be added.
pub(super) struct NewPeer {
    pub(super) url: Option<PeerUrl>,
    pub(super) address: Option<IpAddr>,
    pub(super) origin: Origin,
    pub(super) session: Option<NodeIdHex>,
}

/// A peer with everything that belongs to its connection.
pub(super) struct Peer<S> {
    pub(super) state: PeerState,
    /// What is still to be announced to it.
    pub(super) outbox: Outbox,
    wake: Arc<Notify>,
    stop: CancellationToken,
    /// The secret that identifies an inbound peer.
    pub(super) session: Option<NodeIdHex>,
    /// How far the headers that an inbound peer pushes have been checked.
    pub(super) header_sync: Option<S>,
    /// The best header that an inbound peer has pushed.
    pub(super) best_pushed: Option<BlockHash>,
    /// Whether an inbound peer reads its announcement stream.
    pub(super) has_stream: bool,
    /// The sequence number of the latest request of a member that changed something; 0 before the
    /// first.
    pub(super) last_sequence: u64,
    /// Sends requests to a peer that this node has a session with.
    pub(super) client: Option<PeerClient>,
    /// The second connection with the same node, if there provably is one.
    pub(super) other_connection: Option<PeerId>,
}

impl<S> Peer<S> {
    pub(super) fn new(id: PeerId, new: NewPeer, now_ms: u64, stop: CancellationToken) -> Self {
        let state = PeerState {
            id,
            url: new.url,
            address: new.address,
            origin: new.origin,
            is_connected: false,
            member: None,
            handshake: None,
            amendments: std::collections::BTreeSet::new(),
            settings: None,
            starting_height: None,
            handshake_bytes: 0,
            round_trip: None,
            is_ping_requested: false,
            last_seen: None,
            clock_offset_s: None,
            claim: Claim::default(),
            may_be_proxy: false,
            was_reached: false,
            latency_ms: None,
            misbehavior: 0,
            last_error: None,
            refusal: None,
            traffic: Arc::default(),
            logged_error: None,
            added_ms: now_ms,
            last_contact_ms: now_ms,
            last_block_ms: None,
            last_transaction_ms: None,
        };
        Self {
            state,
            outbox: Outbox::default(),
            wake: Arc::default(),
            stop,
            session: new.session,
            header_sync: None,
            best_pushed: None,
            has_stream: false,
            last_sequence: 0,
            client: None,
            other_connection: None,
        }
    }

    pub(super) fn handle(&self) -> PeerHandle {
        PeerHandle {
            id: self.state.id,
            wake: Arc::clone(&self.wake),
            stop: self.stop.clone(),
            traffic: Arc::clone(&self.state.traffic),
        }
    }

    /// Returns whether either connection with its node is listed.
    pub(super) fn is_among(&self, peers: &[PeerId]) -> bool {
        peers
            .iter()
            .any(|id| *id == self.state.id || Some(*id) == self.other_connection)
    }

    /// Wakes the task that sends the outbox.
    pub(super) fn wake(&self) {
        self.wake.notify_one();
    }

    /// Ends the tasks of the peer.
    pub(super) fn stop(&self) {
        self.stop.cancel();
        self.wake.notify_one();
    }
}
