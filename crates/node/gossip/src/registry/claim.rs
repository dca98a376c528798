//! The peers that claim to be ahead of this node.

use synod_api::p2p::Handshake;
use synod_primitives::{BlockHash, Height, Work};
use synod_sync::{Claim, Tip};

use super::{PeerRegistry, PeerState};

pub(crate) fn claimed_tip(handshake: &Handshake) -> Tip {
    Tip {
        hash: BlockHash::from_bytes(handshake.best_block_hash.to_internal()),
        height: Height(handshake.height),
        chainwork: Work::from_be_bytes(handshake.chainwork.to_bytes()),
    }
}

/// A reachable outbound peer that claims to be ahead of this node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PeerAhead {
    /// The peer.
    pub state: PeerState,
    /// The height that it claims.
    pub height: u32,
    /// The state of its claim.
    pub claim: Claim,
    /// The time at which to evaluate the claim.
    pub now_ms: u64,
}

impl<S> PeerRegistry<S> {
    /// Waits until a handshake with a configured peer may have begun or ended a sync. For a single task.
    pub async fn sync_changed(&self) {
        self.sync_changed.notified().await;
    }

    pub(crate) fn notify_sync_changed(&self) {
        self.sync_changed.notify_one();
    }

    /// Returns the peers that claim to be ahead of this tip. Inbound peers, which anyone can be, do not count.
    /// One whose download has failed still does, until an attempt to reconnect fails too.
    #[must_use]
    pub fn peers_ahead(&self, own: &Tip) -> Vec<PeerAhead> {
        let (now_ms, peers) = (self.clock.now_ms(), self.lock());
        let chosen = peers
            .states()
            .filter(|state| state.is_reachable() && !state.is_inbound());
        let ahead = chosen.filter_map(|state| {
            let theirs = state.handshake.as_ref()?;
            state.claim.is_ahead(own).then(|| PeerAhead {
                state: state.clone(),
                height: theirs.height,
                claim: state.claim,
                now_ms,
            })
        });
        ahead.collect()
    }
}
