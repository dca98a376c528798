//! The tasks that sync wallets: all of them in turn (see [`Jobs`]), and immediately those that have an event stream or webhooks.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use synod_service::{ApiError, Check, Shutdown};
use synod_wallet_core::wallet::WalletError;
use synod_wallet_hot::{explorer::ExplorerError, hot::HotError, store::Work};

use super::Wallets;
use crate::{error::HELD, jobs::Jobs};

/// The duration of one long poll for a change.
const CHANGE_WAIT: Duration = Duration::from_secs(10);
/// The pause between two polls, which batches changes in quick succession.
const PAUSE: Duration = Duration::from_millis(50);
/// The pause after which a change is synced again, while a wallet is still busy with an earlier one.
const BUSY_PAUSE: Duration = Duration::from_millis(250);

/// Long-polls the explorer while there are subscribers, and syncs their wallets; `retry` is the pause after a failure.
/// Returns if the explorer has no long polling; the periodic sync covers those wallets.
pub(super) async fn follow(wallets: Arc<Wallets>, retry: Duration, shutdown: Shutdown) {
    let mut syncs = Syncs::new();
    tokio::select! {
        () = shutdown.stopping() => {}
        () = follow_changes(&wallets, retry, &mut syncs) => {}
    }
    syncs.jobs.stop().await;
}

async fn follow_changes(wallets: &Arc<Wallets>, retry: Duration, syncs: &mut Syncs) {
    let explorer = wallets.explorer();
    let wait = CHANGE_WAIT.min(explorer.timeout() / 2);
    let mut shown: Option<String> = None;
    loop {
        tokio::select! {
            () = wallets.wait_for_listener() => {}
            () = wallets.webhooks.wait_for_any() => {}
        }
        let pause;
        (shown, pause) = match explorer.state(shown.as_deref(), wait).await {
            Ok(None) => return,
            Ok(state) if state == shown => (state, PAUSE),
            Ok(state) => match syncs.run(wallets, &subscribed(wallets).await).await {
                // The periodic sync catches up with a wallet that was held.
                _ if syncs.failures().next().is_some() => (None, retry),
                true => (state, PAUSE),
                false => (None, BUSY_PAUSE),
            },
            // The periodic sync reports an unreachable explorer to the health check and the log.
            Err(_) => (None, retry),
        };
        tokio::time::sleep(pause).await;
    }
}

async fn subscribed(wallets: &Wallets) -> Vec<String> {
    let mut subscribed = wallets.open_with_webhooks().await;
    subscribed.extend(wallets.wallets_with_listeners());
    let mut names = Vec::from_iter(subscribed.iter().map(|it| it.hot().name().to_owned()));
    names.sort();
    names.dedup();
    names
}

/// Syncs every open wallet whenever the explorer shows something new, and keeps the checks `explorer` and `sync`.
pub(super) async fn sync_all(
    wallets: Arc<Wallets>,
    pause: Duration,
    checks: [Check; 2],
    shutdown: Shutdown,
) {
    let mut syncs = Syncs::new();
    tokio::select! {
        () = shutdown.stopping() => {}
        () = sync_rounds(&wallets, pause, checks, &mut syncs) => {}
    }
    syncs.jobs.stop().await;
}

async fn sync_rounds(
    wallets: &Arc<Wallets>,
    pause: Duration,
    [upstream, sync]: [Check; 2],
    syncs: &mut Syncs,
) {
    let explorer = wallets.explorer();
    let wait = CHANGE_WAIT.min(explorer.timeout() / 2);
    let mut shown: Option<String> = None;
    let mut renewals = wallets.renewals.requested.subscribe();
    sync.pass();
    if wallets.handovers.is_some() {
        // The first request would start the explorer of this process.
        upstream.pass();
        let _ = wallets.has_opened.subscribe().wait_for(|it| *it).await;
    }
    loop {
        let requested = *renewals.borrow_and_update();
        let is_awaited = requested > *wallets.renewals.served.borrow();
        if is_awaited {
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
                // A wallet that is up to date and has nothing to send makes no requests.
                let names = wallets.names_for(Work::Sync).await;
                let is_done = syncs.run(wallets, &names).await;
                if is_awaited {
                    syncs.jobs.finish().await;
                    syncs.collect();
                }
                syncs.report(&sync);
                state.filter(|_| is_done && syncs.errors.is_empty() && problem.is_none())
            }
            Err(error) => {
                upstream.fail_with("the explorer is unreachable", &error.cause());
                None
            }
        };
        wallets.renewals.served.send_replace(requested);
        // Changes in quick succession are synced together.
        tokio::select! {
            Ok(()) = renewals.changed() => {}
            () = tokio::time::sleep(pause) => {}
        }
    }
}

/// The syncs of one task.
struct Syncs {
    jobs: Jobs<Result<(), ApiError>>,
    /// Why the last sync of a wallet has failed.
    errors: BTreeMap<String, ApiError>,
}

impl Syncs {
    fn new() -> Self {
        Self {
            jobs: Jobs::new(1),
            errors: BTreeMap::new(),
        }
    }

    /// Syncs some wallets; returns whether the sync of each has begun and ended during this call.
    async fn run(&mut self, wallets: &Arc<Wallets>, names: &[String]) -> bool {
        self.collect();
        let was_idle = self.jobs.is_empty();
        for name in names {
            if !self.jobs.has(name) {
                let job = Box::pin(sync(Arc::clone(wallets), name.clone()));
                self.jobs.start(name.clone(), job).await;
            }
        }
        self.jobs.settle().await;
        self.collect();
        self.errors.retain(|name, _| names.contains(name));
        was_idle && self.jobs.is_empty()
    }

    fn collect(&mut self) {
        for (name, result) in self.jobs.take_results() {
            let was_held = self.errors.remove(&name).is_some_and(|it| is_held(&it));
            if let Err(error) = result {
                if !(was_held && is_held(&error)) {
                    tracing::warn!(wallet = name, %error, "sync failed");
                }
                self.errors.insert(name, error);
            }
        }
    }

    /// Returns the errors except those of held wallets, which have their own alert and leave the service ready.
    fn failures(&self) -> impl Iterator<Item = &ApiError> {
        self.errors.values().filter(|it| !is_held(it))
    }

    fn report(&self, check: &Check) {
        let has = |code| self.failures().any(|it| it.problem().code == code);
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
        } else if has(synod_api::problem::code::STORAGE_FULL) {
            check.fail("a wallet cannot be synced, because the disk is full");
        } else if self.failures().any(|it| it.status().is_server_error()) {
            check.fail("a wallet cannot be synced; see the log for the cause");
        } else {
            check.pass();
        }
    }
}

fn is_held(error: &ApiError) -> bool {
    error.problem().code == HELD
}

async fn sync(wallets: Arc<Wallets>, name: String) -> Result<(), ApiError> {
    match wallets.open_for(Work::Sync, &name).await? {
        Some(wallet) if !wallets.is_left_to_step(&wallet) => {
            wallet.refresh_subscribers(wallets.explorer()).await
        }
        _ => Ok(()),
    }
}
