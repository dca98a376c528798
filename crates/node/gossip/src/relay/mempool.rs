//! Announcing what was here before a peer connected: the mempool, and messages that still matter.
//! Otherwise transactions would stay with a node that had no peers when it got them.

use synod_primitives::{PeerId, Wtxid};

use super::Relay;
use crate::backend::{MempoolPosition, NodeBackend};
use crate::outbox::{MAX_ANNOUNCED, MempoolProgress, Outbox};
use crate::registry::PeerState;

/// How many blocks a peer may be behind: one that has to download the chain first could not verify the
/// transactions.
const MAX_BLOCKS_BEHIND: u32 = 6;

/// Returns the progress after a page; one that is not full was the last.
fn progress_after(page: &[(MempoolPosition, Wtxid)]) -> MempoolProgress {
    match page.last() {
        Some((position, _)) if page.len() >= MAX_ANNOUNCED => MempoolProgress::Until(*position),
        _ => MempoolProgress::Complete,
    }
}

impl<N: NodeBackend> Relay<N> {
    /// Starts to announce the mempool to the peers that have caught up with the chain.
    pub(crate) fn start_mempool_announcements(&self) {
        let height = self.node.tip().height.0;
        let is_due = |state: &PeerState, outbox: &Outbox| {
            let theirs = state.handshake.as_ref();
            let has_caught_up =
                theirs.is_some_and(|it| it.height.saturating_add(MAX_BLOCKS_BEHIND) >= height);
            has_caught_up && outbox.mempool == MempoolProgress::NotStarted
        };
        let due = self.registry.select_targets(is_due);
        if due.is_empty() {
            return;
        }
        let messages = self.node.messages_for_new_peers();
        for id in due {
            self.registry.announce_to(id, |outbox| {
                outbox.mempool = if self.announces_only_submitted {
                    MempoolProgress::Complete
                } else {
                    MempoolProgress::Until(MempoolPosition::default())
                };
                for message in &messages {
                    outbox.messages.push(message);
                }
            });
        }
    }

    /// Queues the next page of the mempool for a peer when its queue is short.
    pub(crate) fn queue_mempool_page(&self, id: PeerId) {
        let position = self
            .registry
            .with_outbox(id, |outbox| match outbox.mempool {
                MempoolProgress::Until(position) if outbox.has_room_for_page() => Some(position),
                _ => None,
            });
        let Some(position) = position.flatten() else {
            return;
        };
        let page = self.node.mempool_after(position, MAX_ANNOUNCED);
        self.registry.with_outbox(id, |outbox| {
            for (_, wtxid) in &page {
                outbox.push_transaction(*wtxid);
            }
            outbox.mempool = progress_after(&page);
        });
    }
}
