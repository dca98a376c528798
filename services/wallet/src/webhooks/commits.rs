//! The task that queues a wallet's messages as soon as the service has changed its database, by whichever route or task.

use std::{sync::Arc, time::Duration};

use synod_service::Shutdown;
use tokio::time::{Instant, sleep, timeout};

use crate::{OpenWallet, Wallets, jobs::Jobs};

/// The longest pause after a round. Commits in quick succession share the next one.
const MAX_PAUSE: Duration = Duration::from_millis(50);
/// How often a wallet is looked at while its last round has not ended.
const BUSY_POLL: Duration = Duration::from_millis(100);

/// Announces commits until shutdown.
pub(crate) async fn announce(wallets: Arc<Wallets>, shutdown: Shutdown) {
    let mut jobs = Jobs::new(1);
    tokio::select! {
        () = shutdown.stopping() => {}
        () = run_rounds(&wallets, &mut jobs) => {}
    }
    jobs.stop().await;
}

async fn run_rounds(wallets: &Arc<Wallets>, jobs: &mut Jobs<()>) {
    loop {
        let committed = wallets.webhooks.committed.notified();
        if jobs.is_empty() {
            committed.await;
        } else {
            let _ = timeout(BUSY_POLL, committed).await;
        }
        let began = Instant::now();
        jobs.take_results();
        for wallet in wallets.open_with_webhooks().await {
            let name = wallet.hot().name().to_owned();
            if !jobs.has(&name) && wallet.hot().webhooks().take_change() {
                jobs.start(name, Box::pin(announce_one(Arc::clone(wallets), wallet)))
                    .await;
            }
        }
        jobs.settle().await;
        sleep(began.elapsed().min(MAX_PAUSE)).await;
    }
}

async fn announce_one(wallets: Arc<Wallets>, wallet: Arc<OpenWallet>) {
    if !wallets.is_left_to_step(&wallet)
        && let Err(error) = wallet.announce_commits(wallets.explorer()).await
    {
        // The periodic sync reports the failure, and tries again. The commits of this attempt must not cause another.
        wallet.hot().webhooks().take_change();
        tracing::debug!(wallet = wallet.hot().name(), %error, "events delayed");
    }
}
