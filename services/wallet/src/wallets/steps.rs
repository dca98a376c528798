//! What a control step of `synod up` waits for, so that a test gets the same result each time.
//!
//! Background work that sends transactions pauses during a step: it would otherwise reach some block of the step or none,
//! by chance. The step does that work at its end.

use std::sync::atomic::{AtomicBool, Ordering};

use synod_wallet_hot::store::Work;
use tokio::sync::watch;

use super::{OpenWallet, Wallets};

/// A step that runs, until this is dropped.
#[derive(Debug)]
pub struct StepGuard(watch::Sender<bool>);

impl Drop for StepGuard {
    fn drop(&mut self) {
        self.0.send_replace(false);
    }
}

/// Whether a wallet has payments that the network lacks. Speed: a step need not lock the others.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// As of the last count.
    exists: AtomicBool,
    is_counted: AtomicBool,
}

impl Backlog {
    /// Has the next step count again, if the sync can have changed the result.
    pub(super) fn note_sync(&self, has_payment_work: bool) {
        if has_payment_work || self.exists.load(Ordering::Relaxed) {
            self.is_counted.store(false, Ordering::Relaxed);
        }
    }
}

/// Counts the requests to renew the readiness checks.
#[derive(Debug, Default)]
pub(crate) struct Renewals {
    pub(crate) requested: watch::Sender<u64>,
    /// What `requested` was at the start of the last complete round of the periodic sync.
    pub(crate) served: watch::Sender<u64>,
}

impl Wallets {
    /// Pauses payouts, and the background syncs that could send a payment again. One step runs at a time.
    pub fn begin_step(&self) -> StepGuard {
        self.is_in_step.send_replace(true);
        StepGuard(self.is_in_step.clone())
    }

    /// Syncs all wallets that are open or follow the chain, so that they notice lost payments, and date what has arrived.
    pub async fn refresh_all(&self) {
        let mut round = match self.complete_round(Work::Sync).await {
            Ok(round) => round,
            Err(_) => self.round(Work::Sync).await,
        };
        while let Some(wallet) = round.next().await {
            self.refresh_for_step(&wallet).await;
        }
    }

    /// Submits the payments that the wallets know the network to lack.
    pub async fn resend_payments(&self) {
        let mut left_before = usize::MAX;
        loop {
            let (mut round, mut senders, mut left) = (self.round(Work::Sync).await, 0, 0);
            while let Some(wallet) = round.next().await {
                if wallet.has_backlog().await {
                    self.refresh_for_step(&wallet).await;
                    senders += 1;
                    left += wallet.count_backlog().await;
                }
            }
            // A payment may spend one that a later wallet of this round has just sent.
            if senders < 2 || left == 0 || left >= left_before {
                return;
            }
            left_before = left;
        }
    }

    /// Pays the batches that are due, and makes the fee bumps, retries, cancellations and sweeps of the payout queues.
    pub async fn process_payouts(&self) {
        self.payouts.process_now().await;
    }

    /// Syncs the wallets that have an event log or webhooks, so that these have all changes up to now.
    pub async fn publish_events(&self) {
        let mut round = self.round(Work::Sync).await;
        while let Some(wallet) = round.next().await {
            if wallet.is_observed()
                && let Err(error) = wallet.refresh_subscribers(self.explorer()).await
            {
                tracing::debug!(wallet = wallet.hot().name(), %error, "events delayed");
            }
        }
    }

    /// Waits until `/health/ready` reflects the explorer as it is now. The periodic sync would notice only after its pause.
    pub async fn renew_readiness(&self) {
        let Renewals { requested, served } = &self.renewals;
        requested.send_modify(|count| *count += 1);
        let wanted = *requested.borrow();
        // It fails only when the sender is gone, and that is borrowed here.
        let _ = served.subscribe().wait_for(|count| *count >= wanted).await;
    }

    /// Waits until no step runs.
    pub(crate) async fn between_steps(&self) {
        let mut steps = self.is_in_step.subscribe();
        // It fails only when the sender is gone, and that is borrowed here.
        let _ = steps.wait_for(|is_in_step| !is_in_step).await;
    }

    /// Returns whether a step runs that will sync this wallet at its end.
    pub(crate) fn is_left_to_step(&self, wallet: &OpenWallet) -> bool {
        *self.is_in_step.borrow() && wallet.backlog.exists.load(Ordering::Relaxed)
    }

    async fn refresh_for_step(&self, wallet: &OpenWallet) {
        if let Err(error) = wallet.refresh(self.explorer()).await {
            tracing::debug!(wallet = wallet.hot().name(), %error, "a step did not sync the wallet");
        }
    }
}

impl OpenWallet {
    async fn has_backlog(&self) -> bool {
        if !self.backlog.is_counted.load(Ordering::Relaxed)
            || self.needs_sync.load(Ordering::Relaxed)
        {
            self.count_backlog().await;
        }
        self.backlog.exists.load(Ordering::Relaxed)
    }

    async fn count_backlog(&self) -> usize {
        self.backlog.is_counted.store(true, Ordering::Relaxed);
        let count = self.hot.read_recent(|wallet| wallet.undelivered().len());
        // A wallet that cannot be read cannot send either.
        let count = count.await.unwrap_or(0);
        self.backlog.exists.store(count > 0, Ordering::Relaxed);
        count
    }
}
