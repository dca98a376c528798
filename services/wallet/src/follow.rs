//! The task that immediately syncs wallets with an open event stream.

use std::{sync::Arc, time::Duration};

use synod_service::Shutdown;

use super::{CHANGE_WAIT, Wallets, sync_open};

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
            wallets.wait_for_listener().await;
            explorer.state(shown.as_deref(), wait).await
        };
        let state = tokio::select! {
            () = shutdown.stopping() => return,
            state = news => state,
        };
        let pause = match state {
            Ok(None) => return,
            Ok(state) if state == shown => PAUSE,
            Ok(state) if sync_open(wallets.wallets_with_listeners(), explorer, &shutdown).await => {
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
