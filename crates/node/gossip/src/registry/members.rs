//! The peers that are fellow members of a permissioned network.
//!
//! Members get blocks from the consensus protocol, and transactions directly from the member that a client gave
//! them to. Announcements between members only repair losses, so they are deferred.

use synod_primitives::{PeerId, Wtxid};

use super::PeerRegistry;
use super::peers::Peers;

impl<S> Peers<S> {
    /// Returns whether this node has opened the connection, and a member is at its other end.
    pub(super) fn is_outbound_member(&self, id: PeerId) -> bool {
        self.by_id
            .get(&id)
            .is_some_and(|peer| !peer.state.is_inbound() && peer.is_among(&self.members))
    }
}

impl<S> PeerRegistry<S> {
    pub(crate) fn set_member_peers(&self, members: Vec<PeerId>) {
        self.lock().members = members;
    }

    pub(crate) fn has_member_peers(&self) -> bool {
        !self.lock().members.is_empty()
    }

    /// Queues transactions to be sent to the members unannounced, except those that came from a member.
    pub(crate) fn forward_to_members(&self, wtxids: &[Wtxid]) {
        let mut peers = self.lock();
        if peers.members.is_empty() {
            return;
        }
        let mut fresh = wtxids.to_vec();
        for member in peers.members.iter().filter_map(|id| peers.by_id.get(id)) {
            fresh.retain(|wtxid| !member.outbox.knows_transaction(wtxid));
        }
        for id in peers.announcement_targets() {
            if peers.is_outbound_member(id)
                && let Some(peer) = peers.by_id.get_mut(&id)
            {
                peer.outbox.forward(&fresh);
                peer.wake();
            }
        }
    }
}
