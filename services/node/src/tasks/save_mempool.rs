//! Saves the mempool at intervals.

use std::time::Duration;

use synod_service::Shutdown;
use tokio::time::{MissedTickBehavior, interval};

use crate::chain::ChainHandle;
use crate::locks::read;
use crate::mempool_store::MempoolStore;

/// Saves the mempool whenever it has changed, until shutdown.
pub(super) async fn run(
    chain: ChainHandle,
    store: MempoolStore,
    every: Duration,
    shutdown: Shutdown,
) {
    let mut ticks = interval(every);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut saved_size = None;
    loop {
        tokio::select! {
            () = shutdown.stopping() => return,
            _ = ticks.tick() => {}
            () = store.save_is_urgent() => {}
        }
        let (generation, size) = {
            let mempool = read(chain.mempool());
            let size = (mempool.len(), mempool.fee_deltas().len());
            (mempool.generation(), size)
        };
        // Every addition is in the journal, and without one a removal changes the size.
        let has_changed = saved_size != Some(size) || !store.is_journal_empty();
        if has_changed && store.save(&chain).await {
            saved_size = (read(chain.mempool()).generation() == generation).then_some(size);
        }
    }
}
