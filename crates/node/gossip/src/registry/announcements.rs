//! The outboxes of the peers.

use synod_primitives::PeerId;

use super::PeerRegistry;
use super::peer::PeerState;
use crate::outbox::Outbox;

impl<S> PeerRegistry<S> {
    /// Queues an announcement for every connected node but those of some peers, and wakes the tasks that send it.
    pub(crate) fn announce(&self, except: &[PeerId], push: impl Fn(&mut Outbox)) {
        let now = self.clock.now_ms();
        let mut peers = self.lock();
        for id in peers.announcement_targets() {
            let is_member = peers.is_outbound_member(id);
            if let Some(peer) = peers.by_id.get_mut(&id)
                && !peer.is_among(except)
            {
                if is_member {
                    peer.outbox.defer_announcements(now);
                }
                push(&mut peer.outbox);
                peer.wake();
            }
        }
    }

    /// Returns the connections on which a consensus message reaches every node but those of some peers.
    pub(crate) fn message_targets(&self, except: &[PeerId]) -> Vec<PeerId> {
        let peers = self.lock();
        let mut targets = peers.announcement_targets();
        targets.retain(|id| {
            peers
                .by_id
                .get(id)
                .is_some_and(|peer| !peer.is_among(except))
        });
        for id in &mut targets {
            if peers.is_outbound_member(*id) {
                *id = peers.fastest_connection(*id);
            }
        }
        targets
    }

    /// Queues something for one peer, and wakes the task that sends it.
    pub(crate) fn announce_to(&self, id: PeerId, push: impl FnOnce(&mut Outbox)) {
        if let Some(peer) = self.lock().by_id.get_mut(&id) {
            push(&mut peer.outbox);
            peer.wake();
        }
    }

    /// Returns the connection on which a message reaches a peer's node soonest.
    pub(crate) fn fastest_connection(&self, id: PeerId) -> PeerId {
        self.lock().fastest_connection(id)
    }

    /// Returns those peers that announcements go to and that meet a condition.
    pub(crate) fn select_targets(
        &self,
        is_selected: impl Fn(&PeerState, &Outbox) -> bool,
    ) -> Vec<PeerId> {
        let peers = self.lock();
        let mut targets = peers.announcement_targets();
        targets.retain(|id| {
            let peer = peers.by_id.get(id);
            peer.is_some_and(|it| is_selected(&it.state, &it.outbox))
        });
        targets
    }

    /// Accesses the outbox of a peer.
    pub(crate) fn with_outbox<T>(
        &self,
        id: PeerId,
        access: impl FnOnce(&mut Outbox) -> T,
    ) -> Option<T> {
        let mut peers = self.lock();
        peers.by_id.get_mut(&id).map(|it| access(&mut it.outbox))
    }

    /// Marks what a peer has, in the outboxes of all connections with its node.
    pub(crate) fn mark_known(&self, peer: PeerId, mark: impl Fn(&mut Outbox)) {
        let mut peers = self.lock();
        let other = peers.by_id.get(&peer).and_then(|it| it.other_connection);
        for id in [Some(peer), other].into_iter().flatten() {
            if let Some(peer) = peers.by_id.get_mut(&id) {
                mark(&mut peer.outbox);
            }
        }
    }
}
