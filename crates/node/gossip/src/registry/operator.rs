//! The operator's view and control of connections.

use synod_api::node::connection::PeerConnection;
use synod_primitives::PeerId;

use super::{Origin, PeerRegistry, PeerState};
use crate::client::Traffic;
use crate::net::PeerUrl;

impl<S> PeerRegistry<S> {
    /// Returns the peers with an open connection, oldest first. That of an inbound peer is its announcement stream.
    #[must_use]
    pub fn connections(&self) -> Vec<PeerState> {
        let peers = self.lock();
        let all = peers.by_id.values();
        let open = all.filter(|peer| peer.has_stream || peer.client.is_some());
        open.map(|peer| peer.state.clone()).collect()
    }

    /// Adds to the description of a connection when it began, and when the peer last sent something new.
    pub fn describe_times(&self, peer: &PeerState, connection: &mut PeerConnection) {
        let (now_s, now_ms) = (self.clock.unix_s(), self.clock.now_ms());
        let unix = |at_ms: u64| now_s.saturating_sub(now_ms.saturating_sub(at_ms) / 1000);
        connection.added_at = Some(unix(peer.added_ms));
        connection.last_block_at = peer.last_block_ms.map(unix);
        connection.last_transaction_at = peer.last_transaction_ms.map(unix);
    }

    /// Returns the bytes exchanged with all peers since the start.
    #[must_use]
    pub fn total_traffic(&self) -> Traffic {
        let (peers, total) = (self.lock(), Traffic::default());
        total.include(&peers.past_traffic);
        for peer in peers.states() {
            total.include(&peer.traffic);
        }
        total
    }

    /// Finds the configured peer at a URL.
    #[must_use]
    pub fn find_configured(&self, url: &PeerUrl) -> Option<PeerState> {
        let peers = self.lock();
        let mut configured = peers.states().filter(|peer| peer.is_configured());
        configured
            .find(|peer| peer.url.as_ref() == Some(url))
            .cloned()
    }

    /// Stops dialing a configured peer. An open connection stays.
    pub fn stop_dialing(&self, id: PeerId) {
        let is_connected = self.update(id, |state| {
            state.origin = Origin::Once;
            state.is_connected
        });
        if is_connected == Some(false) {
            self.drop_peer(id);
        }
    }

    /// Repeats the handshake with all outbound peers, which measures their round trips.
    pub fn ping(&self) {
        for peer in self.lock().by_id.values_mut() {
            if peer.client.is_some() {
                peer.state.is_ping_requested = true;
                peer.wake();
            }
        }
    }

    /// Returns whether a ping was requested since the last call.
    pub(crate) fn take_ping(&self, id: PeerId) -> bool {
        self.update(id, |state| std::mem::take(&mut state.is_ping_requested)) == Some(true)
    }
}
