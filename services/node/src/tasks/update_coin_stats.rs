//! Keeps the statistics of all coins up to date, so that requests for them return at once.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::chain::TipChanges;
use crate::state::AppState;

/// How long the tip has to stay before its coins are counted: a bulk import moves it all the time.
const QUIET_TIME: Duration = Duration::from_millis(250);
/// The shortest time between two saves.
const SAVE_INTERVAL: Duration = Duration::from_secs(300);

/// Updates the statistics after new blocks until shutdown, then saves them.
pub(super) async fn run(state: AppState) {
    let mut changes = state.chain.tip_changes();
    let mut saved = Instant::now();
    loop {
        let synced = changes.borrow_and_update().count;
        if let Err(error) = state
            .coin_stats
            .sync_if_cheap(state.chain.view().height)
            .await
        {
            tracing::warn!(%error, "the coin statistics were not updated");
        }
        if saved.elapsed() >= SAVE_INTERVAL {
            save(&state).await;
            saved = Instant::now();
        }
        tokio::select! {
            () = state.shutdown.stopping() => break,
            is_open = quiet_tip(&mut changes, synced) => if !is_open { break },
        }
    }
    save(&state).await;
}

/// Waits until the tip has changed since `synced` and then stayed for a while; returns false when
/// the chain thread has ended.
async fn quiet_tip(changes: &mut watch::Receiver<TipChanges>, synced: u64) -> bool {
    let mut is_open = changes.wait_for(|it| it.count != synced).await.is_ok();
    while is_open {
        is_open = changes.wait_for(|it| !it.has_more_blocks).await.is_ok();
        let seen = changes.borrow_and_update().count;
        let moves = |it: &TipChanges| it.count != seen || it.has_more_blocks;
        match timeout(QUIET_TIME, changes.wait_for(moves)).await {
            Ok(moved) => is_open = moved.is_ok(),
            Err(_) => break,
        }
    }
    is_open
}

async fn save(state: &AppState) {
    if let Err(error) = state.coin_stats.save().await {
        tracing::warn!(%error, "the coin statistics were not saved");
    }
}
