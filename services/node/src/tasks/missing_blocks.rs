//! Reports "not ready" while no peer has the blocks that this node needs: a new node that knows
//! only pruned peers can never sync.

use std::time::Duration;

use synod_gossip::PeerNetwork;
use synod_service::{Check, Shutdown};
use tokio::time::{MissedTickBehavior, interval};

use crate::peers::GossipAdapter;
use crate::state::AppState;

/// How often the peers are checked.
const INTERVAL: Duration = Duration::from_secs(1);

/// Returns a warning for the operator if every peer with more blocks has pruned the next one.
pub(crate) fn warning(peers: &PeerNetwork<GossipAdapter>) -> Option<String> {
    let height = peers.downloads().next_block_if_pruned_everywhere()?;
    Some(format!(
        "This node needs the block at height {height}, which all peers that are ahead of it have \
         pruned: add a peer that keeps all blocks, or start from a snapshot"
    ))
}

/// Updates the readiness check `blocks` until shutdown.
pub(super) async fn run(state: AppState, check: Check, shutdown: Shutdown) {
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = shutdown.stopping() => return,
            _ = ticks.tick() => {}
        }
        match warning(&state.peers) {
            Some(warning) => check.fail(warning),
            None => check.pass(),
        }
    }
}
