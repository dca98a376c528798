//! The tasks that sync wallets: all of them in turn, and immediately those that have an event stream or webhooks.

use std::{sync::Arc, time::Duration};

use synod_service::{ApiError, Check, Shutdown};
use synod_wallet_core::wallet::WalletError;
use synod_wallet_hot::{explorer::ExplorerError, hot::HotError, store::Work};

use super::{OpenWallet, Wallets};

/// The duration of one long poll for a change.
const CHANGE_WAIT: Duration = Duration::from_secs(10);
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
            Ok(state)
                if sync_open(&wallets, subscribed(&wallets).await, &shutdown)
                    .await
                    .is_ok() =>
            {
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

/// Syncs every open wallet whenever the explorer shows something new, and keeps the checks `explorer` and `sync`.
pub(super) async fn sync_all(
    wallets: Arc<Wallets>,
    pause: Duration,
    [upstream, sync]: [Check; 2],
    shutdown: Shutdown,
) {
    let explorer = wallets.explorer();
    let wait = CHANGE_WAIT.min(explorer.timeout() / 2);
    let mut shown: Option<String> = None;
    let mut renewals = wallets.renewals.requested.subscribe();
    sync.pass();
    while !shutdown.is_stopping() {
        let requested = *renewals.borrow_and_update();
        if requested > *wallets.renewals.served.borrow() {
            shown = None;
        }
        let condition = async {
            let (state, problem) = explorer.condition(shown.as_deref(), wait).await?;
            if state.is_none() {
                // A plain Esplora server has not been asked anything yet.
                explorer.height().await?;
            }
            Ok::<_, ExplorerError>((state, problem))
        };
        let condition = tokio::select! {
            () = shutdown.stopping() => return,
            Ok(()) = renewals.changed() => continue,
            condition = condition => condition,
        };
        // After a problem the next request does not wait, so that its end is noticed.
        shown = match condition {
            Ok((state, problem)) => {
                match &problem {
                    Some(problem) => upstream.fail(format!("the explorer is not ready: {problem}")),
                    None => upstream.pass(),
                }
                let is_done = sync_round(&wallets, &sync, &shutdown).await;
                state.filter(|_| is_done && problem.is_none())
            }
            Err(error) => {
                upstream.fail_with("the explorer is unreachable", &error.cause());
                None
            }
        };
        wallets.renewals.served.send_replace(requested);
        // Changes in quick succession are synced together.
        tokio::select! {
            () = shutdown.stopping() => return,
            Ok(()) = renewals.changed() => {}
            () = tokio::time::sleep(pause) => {}
        }
    }
}

/// Returns whether all wallets were synced. One that is up to date and has nothing to send makes no requests.
async fn sync_round(wallets: &Arc<Wallets>, check: &Check, shutdown: &Shutdown) -> bool {
    let (mut round, mut errors) = (wallets.round(Work::Sync).await, Vec::new());
    while !shutdown.is_stopping()
        && let Some(wallet) = round.next().await
    {
        errors.extend(sync_open(wallets, vec![wallet], shutdown).await.err());
    }
    let has = |code| errors.iter().any(|it| it.problem().code == code);
    if has(HotError::ExplorerBehind(0).code()) {
        check.fail(
            "a wallet, which the log names, waits until the explorer has a final block, or one that has settled a payment; only if the network was restored or \
             recovered without that block, POST /v1/wallets/{name}/rescan",
        );
    } else if has(WalletError::CannotConnect.code()) {
        check.fail(
            "the explorer lacks blocks of a wallet, which the log names; if the network was restored or recovered, \
             POST /v1/wallets/{name}/rescan",
        );
    } else if errors.iter().any(|it| it.status().is_server_error()) {
        check.fail("a wallet cannot be synced; see the log for the cause");
    } else {
        check.pass();
    }
    errors.is_empty()
}

/// Syncs some wallets; returns the last error.
async fn sync_open(
    wallets: &Wallets,
    selected: Vec<Arc<OpenWallet>>,
    shutdown: &Shutdown,
) -> Result<(), ApiError> {
    let mut result = Ok(());
    for wallet in selected {
        if shutdown.is_stopping() {
            break;
        }
        if !wallets.is_left_to_step(&wallet)
            && let Err(error) = wallet.refresh_subscribers(wallets.explorer()).await
        {
            tracing::warn!(wallet = wallet.hot().name(), %error, "sync failed");
            result = Err(error);
        }
    }
    result
}
