//! Nodes with two connections: one that they opened, and one that this node opened.
//!
//! Without further knowledge each would get every announcement twice. So a node shows in its
//! handshake the *marks* of the sessions that it may have here: hashes of their secrets. Only the
//! two nodes know a secret, so no other node can show its mark.

use std::collections::BTreeSet;

use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_api::p2p::MAX_MARKS;
use synod_primitives::{PeerId, sha256};

use super::PeerRegistry;
use super::peer::Peer;
use super::peers::Peers;
use crate::client::PeerClient;
use crate::net::PeerUrl;

/// The prefix of a secret when its mark is computed.
const TAG: &[u8] = b"synod-session";

/// Returns the mark of a session.
fn mark_of(session: NodeIdHex) -> HashHex {
    HashHex::from_bytes(sha256(&[TAG, &session.to_bytes()].concat()))
}

impl<S> Peers<S> {
    /// Links each inbound connection with the outbound one to the same node. The inbound peer has to
    /// listen at the URL of the outbound one, and to show the mark of this node's session there.
    ///
    /// Security: the mark alone is not enough. A man in the middle could relay two nodes' messages
    /// under an address of its own, and each would mistake it for the other.
    pub(super) fn link_connections(&mut self) {
        let mut pairs = Vec::new();
        for outbound in self.by_id.values().filter(|it| !it.state.is_inbound()) {
            let session = outbound.client.as_ref().and_then(PeerClient::session);
            let Some(mark) = session.map(mark_of) else {
                continue;
            };
            let is_same_node = |it: &&Peer<S>| {
                let theirs = it.state.handshake.as_ref();
                theirs.is_some_and(|it| it.marks.contains(&mark))
                    && outbound.state.is_claimed_by(&it.state)
            };
            // Correctness: a node that has reconnected leaves its old session behind until that times out.
            let sessions = self.by_id.values().filter(is_same_node);
            let inbound = sessions.max_by_key(|it| (it.has_stream, it.state.id));
            pairs.extend(inbound.map(|it| (it.state.id, outbound.state.id)));
        }
        for peer in self.by_id.values_mut() {
            peer.other_connection = None;
        }
        for (inbound, outbound) in pairs {
            for (id, other) in [(inbound, outbound), (outbound, inbound)] {
                if let Some(peer) = self.by_id.get_mut(&id) {
                    peer.other_connection = Some(other);
                }
            }
        }
    }

    /// Returns the stream of a peer's node, if it reads one: a request would wait for the response to the request
    /// before it.
    pub(super) fn fastest_connection(&self, id: PeerId) -> PeerId {
        let other = self.by_id.get(&id).and_then(|peer| peer.other_connection);
        let has_stream = |id: &PeerId| self.by_id.get(id).is_some_and(|peer| peer.has_stream);
        other.filter(has_stream).unwrap_or(id)
    }

    /// Returns the peers that announcements go to: one connection with each node, as far as that is
    /// known.
    ///
    /// Security: an inbound peer that names the URL of an outbound one gets no announcements itself; it
    /// cannot keep them from the other.
    pub(super) fn announcement_targets(&self) -> Vec<PeerId> {
        let is_connected = |it: &&Peer<S>| !it.state.is_inbound() && it.state.is_connected;
        let outbound: Vec<&Peer<S>> = self.by_id.values().filter(is_connected).collect();
        let urls: BTreeSet<&PeerUrl> = outbound
            .iter()
            .filter_map(|it| it.state.url.as_ref())
            .collect();
        let has_outbound = |it: &Peer<S>| {
            let url = it.state.listen_url();
            let is_linked = |other: &&Peer<S>| it.other_connection == Some(other.state.id);
            url.is_some_and(|url| urls.contains(&url)) || outbound.iter().any(is_linked)
        };
        let inbound = self.by_id.values().filter(|it| it.state.is_inbound());
        let inbound = inbound.filter(|it| it.has_stream && !has_outbound(it));
        let targets = outbound.iter().copied().chain(inbound);
        targets.map(|it| it.state.id).collect()
    }
}

impl<S> PeerRegistry<S> {
    /// Returns the marks of the sessions that an outbound peer may have with this node, newest
    /// first: those of inbound peers that advertise its URL.
    pub(crate) fn session_marks(&self, id: PeerId) -> Vec<HashHex> {
        let peers = self.lock();
        let Some(outbound) = peers.by_id.get(&id) else {
            return Vec::new();
        };
        let inbound = peers.by_id.values().rev();
        let same_url = inbound.filter(|it| outbound.state.is_claimed_by(&it.state));
        let sessions = same_url.filter_map(|it| it.session);
        sessions.take(MAX_MARKS).map(mark_of).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::clock::Clock;
    use crate::net::UrlPolicy;
    use crate::registry::{NewPeer, Origin};

    #[test]
    fn messages_follow_a_node_to_its_new_session() {
        let stop = CancellationToken::new();
        let registry = PeerRegistry::<()>::new(Clock::start(|| 0), stop.clone(), 0, Vec::new());
        let listen_url = "http://127.0.0.1:9330";
        let url = PeerUrl::parse(listen_url, UrlPolicy::Operator).expect("a URL");
        let peer = NewPeer {
            url: Some(url.clone()),
            address: None,
            origin: Origin::Configured,
            session: None,
        };
        let outbound = registry.lock().insert(peer, 0, stop);
        let session = NodeIdHex::from_bytes([9; 16]);
        let client = PeerClient::new(
            PeerClient::http(url.host(), &[]),
            url.clone(),
            std::sync::Arc::default(),
        );
        registry.set_client(outbound, &client.with_session(session));
        let zero = "00".repeat(32);
        let handshake = json!({
            "protocol_version": 1, "chain_id": zero, "network": "regtest", "agent": "test",
            "node_id": "ab".repeat(16), "height": 0, "best_block_hash": zero, "chainwork": zero,
            "time": 0, "listen_url": listen_url, "marks": [mark_of(session)],
        });

        // The first stream breaks unnoticed, and the second is closed.
        for secret in [1, 2, 3] {
            let theirs = serde_json::from_value(handshake.clone()).expect("a handshake");
            let fresh = NodeIdHex::from_bytes([secret; 16]);
            let accepted = registry.accept_inbound([127, 0, 0, 1].into(), theirs, None, fresh);
            let inbound = accepted.expect("a free slot").id;
            registry.open_stream(inbound).expect("a new stream");
            assert_eq!(registry.lock().fastest_connection(outbound), inbound);
            if secret == 2 {
                registry.close_stream(inbound);
            }
        }
    }
}
