//! The peers behind the lock of the registry, and the bans.

use std::collections::BTreeMap;
use std::net::IpAddr;

use synod_api::hex::NodeIdHex;
use synod_primitives::PeerId;
use tokio_util::sync::CancellationToken;

use super::eviction::{self, Candidate};
use super::peer::{NewPeer, Origin, Peer, PeerState};
use crate::bounded_set::BoundedSet;
use crate::client::Traffic;
use crate::net::{HostPrefix, NetGroup, PeerUrl};

/// The most peers (Core: 125 connections).
pub const MAX_PEERS: usize = 125;
/// The most inbound peers; the rest is reserved for peers that this node chooses.
pub const MAX_INBOUND: usize = 114;
/// The most inbound peers from one host prefix; loopback has no such limit.
const MAX_INBOUND_PER_HOST: usize = 8;
/// How long an inbound peer may be silent, in milliseconds; peers repeat their handshake every ten
/// seconds.
const INBOUND_TIMEOUT_MS: u64 = 60_000;

pub(super) struct Peers<S> {
    pub(super) by_id: BTreeMap<PeerId, Peer<S>>,
    /// URLs of peers that misbehaved.
    pub(super) discouraged_urls: BoundedSet<PeerUrl>,
    /// Hosts of inbound peers that misbehaved.
    pub(super) discouraged_hosts: BoundedSet<HostPrefix>,
    /// URLs of peers that the operator removed.
    pub(super) removed_urls: BoundedSet<PeerUrl>,
    /// The peers that the signed messages of other members come from.
    pub(super) members: Vec<PeerId>,
    /// The bytes exchanged with peers that are gone.
    pub(super) past_traffic: Traffic,
    /// The last peer that was dropped with a refused chain.
    pub(super) last_refused: Option<PeerState>,
    next_id: PeerId,
}

impl<S> Default for Peers<S> {
    fn default() -> Self {
        Self {
            by_id: BTreeMap::new(),
            discouraged_urls: BoundedSet::default(),
            discouraged_hosts: BoundedSet::default(),
            removed_urls: BoundedSet::default(),
            members: Vec::new(),
            past_traffic: Traffic::default(),
            last_refused: None,
            next_id: PeerId(0),
        }
    }
}

impl<S> Peers<S> {
    pub(super) fn states(&self) -> impl Iterator<Item = &PeerState> {
        self.by_id.values().map(|it| &it.state)
    }

    pub(super) fn count(&self, origin: Origin) -> usize {
        self.states().filter(|it| it.origin == origin).count()
    }

    pub(super) fn find_session(&mut self, session: NodeIdHex) -> Option<&mut Peer<S>> {
        self.by_id
            .values_mut()
            .find(|it| it.session == Some(session))
    }

    pub(super) fn is_banned(&self, url: &PeerUrl) -> bool {
        self.discouraged_urls.contains(url) || self.removed_urls.contains(url)
    }

    pub(super) fn unban(&mut self, url: &PeerUrl) {
        self.discouraged_urls.remove(url);
        self.removed_urls.remove(url);
    }

    pub(super) fn insert(&mut self, new: NewPeer, now_ms: u64, stop: CancellationToken) -> PeerId {
        let id = self.next_id;
        self.next_id = PeerId(id.0 + 1);
        self.by_id.insert(id, Peer::new(id, new, now_ms, stop));
        id
    }

    /// Removes a peer and ends its tasks; returns whether it was there.
    pub(super) fn remove(&mut self, id: PeerId) -> bool {
        let peer = self.by_id.remove(&id);
        if let Some(peer) = &peer {
            peer.stop();
            self.past_traffic.include(&peer.state.traffic);
        }
        peer.is_some()
    }

    /// Removes the inbound peers that were silent for too long.
    pub(super) fn remove_silent(&mut self, now_ms: u64) -> Vec<PeerId> {
        let is_silent = |it: &&PeerState| {
            it.is_inbound() && now_ms.saturating_sub(it.last_contact_ms) > INBOUND_TIMEOUT_MS
        };
        let silent: Vec<PeerId> = self.states().filter(is_silent).map(|it| it.id).collect();
        for id in &silent {
            self.remove(*id);
        }
        silent
    }

    /// Returns whether a peer from this address may connect, apart from the limit on all of them.
    pub(super) fn admits(&self, address: IpAddr) -> bool {
        let host = HostPrefix::of(address);
        if self.discouraged_hosts.contains(&host) {
            return false;
        }
        let is_same_host =
            |it: &&PeerState| it.address.is_some_and(|it| HostPrefix::of(it) == host);
        address.to_canonical().is_loopback()
            || self.states().filter(is_same_host).count() < MAX_INBOUND_PER_HOST
    }

    /// Frees a slot for an inbound peer, if necessary by evicting one, which is returned.
    ///
    /// # Errors
    /// All peers are protected.
    pub(super) fn make_room(&mut self, salt: u64) -> Result<Option<PeerId>, NoRoom> {
        let inbound = self.count(Origin::Inbound);
        if inbound < MAX_INBOUND && self.by_id.len() < MAX_PEERS {
            return Ok(None);
        }
        let candidates = self.states().filter(|it| it.is_inbound()).filter_map(|it| {
            Some(Candidate {
                id: it.id,
                group: NetGroup::of(it.address?),
                connected_at: it.added_ms,
                latency_ms: it.latency_ms,
                last_transaction: it.last_transaction_ms,
                last_block: it.last_block_ms,
            })
        });
        let victim = eviction::select_victim(candidates.collect(), salt).ok_or(NoRoom)?;
        self.remove(victim);
        Ok(Some(victim))
    }
}

/// All inbound peers are protected from eviction.
pub(super) struct NoRoom;
