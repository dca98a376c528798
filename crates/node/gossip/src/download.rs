//! Downloading missing blocks from several peers at once, and importing them into the node.
//!
//! Sessions request blocks from the peers that this node connects to. Requests cannot be sent to
//! inbound peers: they push their headers, and learn from the replies which blocks to push.

mod import;
mod push_reply;
mod pushed;
mod queue;
pub mod scheduler;

use std::sync::Arc;

use synod_api::p2p::Handshake;

use crate::backend::NodeBackend;
use crate::registry::{PeerRegistry, claimed_tip};

pub use push_reply::PushReply;
pub(crate) use queue::DownloadQueue;

/// Downloads missing blocks.
pub struct BlockDownloads<N: NodeBackend> {
    node: N,
    registry: Arc<PeerRegistry<N::HeaderSync>>,
    queue: Arc<DownloadQueue>,
}

impl<N: NodeBackend> BlockDownloads<N> {
    pub(crate) fn new(
        node: N,
        registry: Arc<PeerRegistry<N::HeaderSync>>,
        queue: Arc<DownloadQueue>,
    ) -> Self {
        Self {
            node,
            registry,
            queue,
        }
    }

    pub(crate) fn queue(&self) -> &DownloadQueue {
        &self.queue
    }

    /// Returns the height of the next block that this node needs, if all peers that are ahead have
    /// pruned it.
    #[must_use]
    pub fn next_block_if_pruned_everywhere(&self) -> Option<u32> {
        let tip = self.node.tip();
        let next = tip.height.next().0;
        let ranking = self.node.ranking();
        let mut ahead = self.registry.trusted_handshakes();
        ahead.retain(|it| ranking.is_ahead(&claimed_tip(it), &tip));
        let has_next = |it: &Handshake| it.prune_height.is_none_or(|lowest| lowest <= next);
        (!ahead.is_empty() && !ahead.iter().any(has_next)).then_some(next)
    }
}
