//! Announces waiting transactions again, on a network without fees.
//!
//! During a flood the leader can refuse a transaction that another node has accepted. Only a fee could replace it, so it would
//! stay in that node's mempool until it expires, and could keep that node's minimum fee rate raised.

use std::time::Duration;

use synod_gossip::outbox::MAX_ANNOUNCED;
use synod_mempool::Entry;
use synod_primitives::Wtxid;
use synod_service::Shutdown;

use crate::clock;
use crate::locks::read;
use crate::state::AppState;

/// The seconds between two rounds, and the least that a transaction has waited.
const INTERVAL_S: u64 = 5;

/// Runs until shutdown; on a network with fees it ends at once.
pub(super) async fn run(state: AppState, shutdown: Shutdown) {
    if !read(state.chain.mempool()).policy().has_no_fees() {
        return;
    }
    loop {
        tokio::select! {
            () = shutdown.stopping() => return,
            () = tokio::time::sleep(Duration::from_secs(INTERVAL_S)) => {}
        }
        let waiting = oldest_waiting(&state);
        if !waiting.is_empty() {
            state.peers.relay().announce_again(&waiting);
        }
    }
}

fn oldest_waiting(state: &AppState) -> Vec<Wtxid> {
    let (mempool, now) = (read(state.chain.mempool()), clock::now());
    let oldest = mempool.entries(None).take(MAX_ANNOUNCED);
    oldest
        .take_while(|entry| entry.arrival().time + INTERVAL_S <= now)
        .map(Entry::wtxid)
        .collect()
}
