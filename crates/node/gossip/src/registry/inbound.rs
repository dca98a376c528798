//! Inbound peers: admission, sessions, and the order of a member's requests.

use std::net::IpAddr;

use synod_api::hex::NodeIdHex;
use synod_api::p2p::Handshake;
use synod_primitives::{BlockHash, PeerId};

use super::PeerRegistry;
use super::peer::{AcceptedPeer, NewPeer, Origin, PeerHandle};
use super::peers::Peers;
use crate::member::{MemberError, MemberId, VerifiedRequest};
use crate::outbox::Outbox;

impl<S> PeerRegistry<S> {
    /// Accepts the handshake of a peer that connected from `address`. A peer that is known by the
    /// session `known` keeps it, another one gets the session `fresh`. Returns `None` when no slot
    /// is free, or the address misbehaved.
    pub(crate) fn accept_inbound(
        &self,
        address: IpAddr,
        theirs: Handshake,
        known: Option<NodeIdHex>,
        fresh: NodeIdHex,
    ) -> Option<AcceptedPeer> {
        let mut peers = self.lock();
        let mut removed = Vec::new();
        let existing = known.and_then(|session| {
            let id = peers.find_session(session)?.state.id;
            Some(AcceptedPeer { id, session })
        });
        let accepted = existing.or_else(|| self.admit(&mut peers, address, fresh, &mut removed));
        if let Some(accepted) = &accepted {
            if let Some(peer) = peers.by_id.get_mut(&accepted.id) {
                peer.state.is_connected = true;
                peer.state.record_handshake(theirs);
            }
            peers.link_connections();
        }
        drop(peers);
        for id in removed {
            self.release_requests(id);
        }
        let accepted = accepted?;
        self.record_contact(accepted.id);
        self.record_clock(accepted.id);
        Some(accepted)
    }

    /// Drops the inbound peers that have sent no request for too long, which ends their streams.
    pub(crate) fn drop_silent(&self) {
        let silent = self.lock().remove_silent(self.clock.now_ms());
        for id in silent {
            self.release_requests(id);
        }
    }

    /// Adds an inbound peer, if a slot is free; an evicted one goes to `removed`.
    fn admit(
        &self,
        peers: &mut Peers<S>,
        address: IpAddr,
        session: NodeIdHex,
        removed: &mut Vec<PeerId>,
    ) -> Option<AcceptedPeer> {
        if !peers.admits(address) {
            return None;
        }
        removed.extend(peers.make_room(self.eviction_salt).ok()?);
        let new = NewPeer {
            url: None,
            address: Some(address),
            origin: Origin::Inbound,
            session: Some(session),
        };
        let id = peers.insert(new, self.clock.now_ms(), self.stop.child_token());
        Some(AcceptedPeer { id, session })
    }

    /// Finds the inbound peer with a session, and records that it is alive.
    pub fn find_session(&self, session: NodeIdHex) -> Option<PeerId> {
        let id = self.lock().find_session(session).map(|it| it.state.id)?;
        self.record_contact(id);
        Some(id)
    }

    /// Returns whether there is a connection with a node, in either direction.
    pub(crate) fn is_connected_to(&self, node: NodeIdHex) -> bool {
        let peers = self.lock();
        let connected = peers.by_id.values().filter(|it| it.state.is_connected);
        connected
            .filter_map(|it| it.state.handshake.as_ref())
            .any(|it| it.node_id == node)
    }

    /// Sets which member a peer is.
    pub fn set_member(&self, id: PeerId, member: MemberId) {
        self.update(id, |state| state.member = Some(member));
    }

    /// Checks a signed request against the session that it names. Requests that change something have
    /// to arrive in the order in which they were signed.
    ///
    /// # Errors
    /// The session belongs to another member, or a later request was processed before.
    pub fn check_member_order(
        &self,
        session: NodeIdHex,
        request: &VerifiedRequest,
        changes_state: bool,
    ) -> Result<(), MemberError> {
        let mut peers = self.lock();
        // Requests that need a session refuse an unknown one themselves.
        let Some(peer) = peers.find_session(session) else {
            return Ok(());
        };
        if peer.state.member != Some(request.from) {
            return Err(MemberError::OtherSession);
        }
        if changes_state {
            if request.sequence <= peer.last_sequence {
                return Err(MemberError::Reordered);
            }
            peer.last_sequence = request.sequence;
        }
        Ok(())
    }

    /// Counts the bytes of a request of an inbound peer and of its response.
    pub fn count_traffic(&self, id: PeerId, received: usize, sent: usize) {
        self.update(id, |state| {
            state.traffic.receive(received);
            state.traffic.send(sent);
        });
    }

    /// Marks the announcement stream of a peer as open; returns `None` when it was open already.
    pub(crate) fn open_stream(&self, id: PeerId) -> Option<PeerHandle> {
        let mut peers = self.lock();
        let peer = peers.by_id.get_mut(&id)?;
        if peer.has_stream {
            return None;
        }
        peer.has_stream = true;
        let handle = peer.handle();
        peers.link_connections();
        Some(handle)
    }

    /// Marks the announcement stream of a peer as closed. A node ends its stream only with its connection.
    pub(crate) fn close_stream(&self, id: PeerId) {
        if let Some(peer) = self.lock().by_id.get_mut(&id) {
            peer.has_stream = false;
            peer.state.is_connected = false;
            peer.outbox = Outbox::default();
        }
    }

    /// Returns the best header that a peer has pushed.
    pub(crate) fn best_pushed(&self, id: PeerId) -> Option<BlockHash> {
        self.lock().by_id.get(&id)?.best_pushed
    }

    /// Stores how far the headers that a peer pushes have been checked.
    pub(crate) fn set_header_sync(&self, id: PeerId, sync: S, best: Option<BlockHash>) {
        if let Some(peer) = self.lock().by_id.get_mut(&id) {
            peer.header_sync = Some(sync);
            peer.best_pushed = best.or(peer.best_pushed);
        }
    }
}

impl<S: Default> PeerRegistry<S> {
    /// Takes how far the headers that a peer pushes have been checked.
    pub(crate) fn take_header_sync(&self, id: PeerId) -> S {
        let mut peers = self.lock();
        let peer = peers.by_id.get_mut(&id);
        peer.and_then(|it| it.header_sync.take())
            .unwrap_or_default()
    }
}
