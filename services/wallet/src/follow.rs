//! The task that immediately syncs the open wallets that have an event stream or webhooks.

use std::{sync::Arc, time::Duration};

use synod_service::Shutdown;

use super::{CHANGE_WAIT, OpenWallet, Wallets, sync_open};

/// The pause between two polls, which batches changes in quick succession.
const PAUSE: Duration = Duration::from_millis(50);

/// Long-polls the explorer while there are subscribers, and syncs their wallets; `retry` is the pause after a failure.
/// Returns if the explorer has no long polling; the periodic sync covers those wallets.
pub(super) async fn follow(wallets: Arc<Wallets>, retry: Duration, shutdown: Shutdown) {
    let explorer = wallets.explorer();
    let wait = CHANGE_WAIT.min(explorer.timeout() / 2);
    let mut shown: Option<String> = None;
    while !shutdown.is_stopping() {
        let news = async {
            tokio::select! {
                () = wallets.wait_for_listener() => {}
                () = wallets.webhooks.wait_for_any() => {}
            }
            explorer.state(shown.as_deref(), wait).await
        };
        let state = tokio::select! {
            () = shutdown.stopping() => return,
            state = news => state,
        };
        let pause = match state {
            Ok(None) => return,
            Ok(state) if state == shown => PAUSE,
            Ok(state) if sync_open(subscribed(&wallets).await, explorer, &shutdown).await => {
                shown = state;
                PAUSE
            }
            // The periodic sync reports an unreachable explorer to the health check and the log.
            Ok(_) | Err(_) => {
                shown = None;
                retry
            }
        };
        tokio::select! {
            () = shutdown.stopping() => return,
            () = tokio::time::sleep(pause) => {}
        }
    }
}

async fn subscribed(wallets: &Wallets) -> Vec<Arc<OpenWallet>> {
    let mut subscribed = wallets.open_with_webhooks().await;
    subscribed.extend(wallets.wallets_with_listeners());
    subscribed.sort_by_key(Arc::as_ptr);
    subscribed.dedup_by_key(|wallet| Arc::as_ptr(wallet));
    subscribed
}
