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

#[cfg(test)]
mod tests {
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::clock::Clock;
    use crate::outbox::Outbox;
    use crate::registry::{NewPeer, Origin};

    #[test]
    fn only_members_are_forwarded_transactions_and_not_those_of_other_members() {
        let stop = CancellationToken::new();
        let registry = PeerRegistry::<()>::new(Clock::start(|| 0), stop.clone(), 0, Vec::new());
        let [first, second, observer] = std::array::from_fn(|_| {
            let peer = NewPeer {
                url: None,
                address: None,
                origin: Origin::Configured,
                session: None,
            };
            let id = registry.lock().insert(peer, 0, stop.clone());
            registry.update(id, |state| state.is_connected = true);
            id
        });
        registry.set_member_peers(vec![first, second]);
        let wtxids = [1, 2, 3].map(|byte| Wtxid::from_bytes([byte; 32]));
        registry.mark_known(observer, |outbox| outbox.mark_transaction_known(wtxids[1]));
        registry.mark_known(first, |outbox| outbox.mark_transaction_known(wtxids[2]));

        registry.forward_to_members(&wtxids);
        registry.announce(&[], |outbox| outbox.push_transaction(wtxids[0]));

        for (peer, count) in [(first, 2), (second, 2), (observer, 0)] {
            let forwarded = registry.with_outbox(peer, Outbox::take_forwarded);
            assert_eq!(forwarded.as_deref(), Some(&wtxids[..count]));
            let is_due = registry.with_outbox(peer, |outbox| outbox.resume_announcements(0));
            assert_eq!(is_due, Some(peer == observer));
        }
    }
}
