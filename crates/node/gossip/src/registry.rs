//! The registry of peers: who they are, how they behave, and what is still to be announced to them.
//!
//! One lock guards all peers. While it is held nothing waits and no other lock is taken.

mod announcements;
mod claim;
pub mod clocks;
mod connections;
pub mod eviction;
mod inbound;
mod members;
mod operator;
mod peer;
mod peers;
pub(crate) mod penalty;
mod scoring;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use synod_api::p2p::Handshake;
use synod_primitives::PeerId;
use synod_time::{Quota, TokenBucket};
use tokio_util::sync::CancellationToken;

use crate::address_book::Wanted;
use crate::client::PeerClient;
use crate::clock::Clock;
use crate::net::PeerUrl;
use crate::outbox::MempoolProgress;
use peer::NewPeer;
use peers::Peers;

pub use claim::PeerAhead;
pub(crate) use claim::claimed_tip;
pub use peer::{AcceptedPeer, Origin, PeerHandle, PeerState};
pub use peers::{MAX_INBOUND, MAX_PEERS};

/// How many peers of the address book a node connects to (Core:
/// `MAX_OUTBOUND_FULL_RELAY_CONNECTIONS`).
const MAX_AUTOMATIC: usize = 8;
/// Up to how many of them a node settles for a network group in which it has a peer already, as on a LAN.
///
/// Security: the other slots stay free for other groups, also while none of those is reachable (P08).
const MAX_AUTOMATIC_PER_GROUP: usize = 4;
/// How many log lines peers may cause at once.
const LOG_BURST: u32 = 50;
/// The milliseconds after which they may cause one more: 720 an hour.
const LOG_INTERVAL_MS: u64 = 5_000;

/// Why a peer was not added.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AddPeerError {
    /// There are too many.
    #[error("the limit of {MAX_PEERS} peers is reached")]
    TooMany,
    /// It misbehaved, or the operator removed it.
    #[error("the peer misbehaved or was removed before")]
    Banned,
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopping,
}

/// A peer that this node connects to.
pub(crate) enum Outbound {
    /// It is new and needs a session.
    New(PeerHandle),
    /// It was there already.
    Existing(PeerId),
}

/// Follows what happens to peers.
pub(crate) trait RegistryObserver: Send + Sync {
    /// The peer is gone: what it was to deliver is requested from others.
    fn peer_gone(&self, _peer: PeerId) {}

    /// The URL must not be connected to.
    fn url_banned(&self, _url: &PeerUrl) {}
}

/// All peers of a node.
pub struct PeerRegistry<S> {
    clock: Clock,
    stop: CancellationToken,
    eviction_salt: u64,
    peers: Mutex<Peers<S>>,
    observers: Vec<Arc<dyn RegistryObserver>>,
    log_limit: Mutex<TokenBucket>,
    sync_changed: tokio::sync::Notify,
}

impl<S> PeerRegistry<S> {
    /// Starts without peers; `stop` ends the tasks of all of them.
    pub(crate) fn new(
        clock: Clock,
        stop: CancellationToken,
        eviction_salt: u64,
        observers: Vec<Arc<dyn RegistryObserver>>,
    ) -> Self {
        Self {
            clock,
            stop,
            eviction_salt,
            peers: Mutex::default(),
            observers,
            sync_changed: tokio::sync::Notify::new(),
            log_limit: Mutex::new(TokenBucket::new(Quota::one_per(
                Duration::from_millis(LOG_INTERVAL_MS),
                LOG_BURST,
            ))),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Peers<S>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a peer may cause another log line now.
    ///
    /// Security: peers that connect, misbehave and are replaced by others must not fill the disk.
    pub(crate) fn may_log(&self) -> bool {
        let now = self.clock.now_ms();
        let mut limit = self
            .log_limit
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        limit.take(Duration::from_millis(now)).is_ok()
    }

    /// Adds a peer that this node connects to. One that the operator adds is no longer banned.
    pub(crate) fn add_outbound(
        &self,
        url: &PeerUrl,
        origin: Origin,
    ) -> Result<Outbound, AddPeerError> {
        if self.stop.is_cancelled() {
            return Err(AddPeerError::Stopping);
        }
        let mut peers = self.lock();
        let mut known = peers.by_id.values_mut();
        if let Some(peer) = known.find(|it| it.state.url.as_ref() == Some(url)) {
            if origin.is_manual() && !peer.state.is_configured() {
                peer.state.origin = origin;
            }
            return Ok(Outbound::Existing(peer.state.id));
        }
        if origin.is_manual() {
            peers.unban(url);
        } else if peers.is_banned(url) {
            return Err(AddPeerError::Banned);
        }
        if peers.by_id.len() >= MAX_PEERS {
            return Err(AddPeerError::TooMany);
        }
        let new = NewPeer {
            url: Some(url.clone()),
            address: None,
            origin,
            session: None,
        };
        let id = peers.insert(new, self.clock.now_ms(), self.stop.child_token());
        let handle = peers.by_id.get(&id).map(peer::Peer::handle);
        Ok(handle.map_or(Outbound::Existing(id), Outbound::New))
    }

    /// Removes a peer for the operator; returns whether it was there. Its URL is banned until the operator
    /// adds it again.
    pub fn remove(&self, id: PeerId) -> bool {
        let mut peers = self.lock();
        let state = peers.by_id.get(&id).map(|it| &it.state);
        let url = state.and_then(|it| it.url.clone().or_else(|| it.listen_url()));
        let was_there = peers.remove(id);
        if let Some(url) = &url {
            peers.removed_urls.insert(url.clone());
        }
        drop(peers);
        if let Some(url) = &url {
            self.notify_banned(url);
        }
        self.release_requests(id);
        was_there
    }

    /// Drops a peer that is of no use now.
    pub(crate) fn drop_peer(&self, id: PeerId) {
        self.lock().remove(id);
        self.release_requests(id);
    }

    /// Releases the requests to a peer, so that other peers can serve them.
    pub(crate) fn release_requests(&self, id: PeerId) {
        for observer in &self.observers {
            observer.peer_gone(id);
        }
    }

    fn notify_banned(&self, url: &PeerUrl) {
        for observer in &self.observers {
            observer.url_banned(url);
        }
    }

    /// Returns whether the peer at the URL was dropped, by the operator or for misbehaviour.
    pub(crate) fn is_banned(&self, url: &PeerUrl) -> bool {
        self.lock().is_banned(url)
    }

    /// Returns the state of all peers, oldest first.
    #[must_use]
    pub fn list(&self) -> Vec<PeerState> {
        self.lock().states().cloned().collect()
    }

    /// Returns the number of connected nodes.
    #[must_use]
    pub fn connected_count(&self) -> usize {
        let peers = self.lock();
        let connected = peers.states().filter(|it| it.is_connected);
        // A node with a connection in both directions counts once.
        let nodes = connected.filter_map(|it| Some(it.handshake.as_ref()?.node_id.to_bytes()));
        nodes.collect::<BTreeSet<_>>().len()
    }

    /// Returns the handshakes of the connected peers that this node chose, unless they have failed to prove their
    /// work without having pruned.
    pub(crate) fn trusted_handshakes(&self) -> Vec<Handshake> {
        let peers = self.lock();
        let chosen = peers
            .states()
            .filter(|it| it.is_connected && !it.is_inbound())
            .filter(|it| {
                !it.claim.is_refuted()
                    || it
                        .handshake
                        .as_ref()
                        .is_some_and(|theirs| theirs.prune_height.is_some())
            });
        chosen.filter_map(|it| it.handshake.clone()).collect()
    }

    /// Returns which address the next outbound peer should have; `None` when there are enough peers of the address book.
    pub(crate) fn wanted_address(&self) -> Option<Wanted> {
        let peers = self.lock();
        let count = peers.count(Origin::Automatic);
        (count < MAX_AUTOMATIC).then(|| Wanted {
            peers: peers.states().filter_map(|it| it.url.clone()).collect(),
            may_share_group: count < MAX_AUTOMATIC_PER_GROUP,
            only_new: false,
        })
    }

    /// Returns a client for requests beside the session, for example for blocks in the background;
    /// `None` when there is no session with the peer, or it is inbound.
    #[must_use]
    pub fn client(&self, id: PeerId) -> Option<PeerClient> {
        self.lock().by_id.get(&id)?.client.clone()
    }

    pub(crate) fn set_client(&self, id: PeerId, client: &PeerClient) {
        let mut peers = self.lock();
        if let Some(peer) = peers.by_id.get_mut(&id) {
            peer.client = Some(client.clone());
        }
        // Correctness: the peer may have connected to this node before its own response arrived.
        peers.link_connections();
    }

    pub(crate) fn clear_client(&self, id: PeerId) {
        let mut peers = self.lock();
        if let Some(peer) = peers.by_id.get_mut(&id) {
            peer.client = None;
            // Announcements may have been lost with the connection: the next one starts over.
            peer.outbox.mempool = MempoolProgress::NotStarted;
            peer.outbox.messages.forget_known();
        }
        peers.link_connections();
    }

    /// Reads the state of a peer.
    pub(crate) fn read<T>(&self, id: PeerId, read: impl FnOnce(&PeerState) -> T) -> Option<T> {
        self.lock().by_id.get(&id).map(|it| read(&it.state))
    }

    /// Changes the state of a peer.
    pub(crate) fn update<T>(
        &self,
        id: PeerId,
        change: impl FnOnce(&mut PeerState) -> T,
    ) -> Option<T> {
        let mut peers = self.lock();
        peers.by_id.get_mut(&id).map(|it| change(&mut it.state))
    }
}
