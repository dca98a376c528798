//! The task that pays each queue when it is due.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_hot::{hot::Conditions, request::Caller};
use tokio::{
    sync::{Mutex, Notify, mpsc, oneshot},
    time::{Instant, sleep, sleep_until},
};

use super::{Selection, Supervisor, pay_batch};
use crate::{AppState, OpenWallet, error::of_hot, jobs::Jobs, ticker};

/// The longest pause while no queue is due.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// The pause after a batch could not be paid.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The pause between two passes, so that a queue is not checked for each new payout.
const PASS_INTERVAL: Duration = Duration::from_millis(50);
/// The most wallets that pay a batch at a time, not counting slow ones.
const MAX_CONCURRENT_BATCHES: usize = 8;
/// The most batches that a queue pays at the end of a control step; the others follow in the background.
const MAX_BATCHES_PER_STEP: usize = 100;

/// The checks of all queues. Locked during a pass.
struct Checks {
    /// The next check of each queue that is not being checked, by wallet.
    next: BTreeMap<String, Check>,
    jobs: Jobs<Option<Check>>,
}

impl Checks {
    fn collect(&mut self) {
        let results = self.jobs.take_results().into_iter();
        self.next
            .extend(results.filter_map(|(name, check)| Some((name, check?))));
    }
}

/// Collects the wallets whose queues have changed.
#[derive(Debug, Default)]
pub(crate) struct Scheduler {
    changed: Mutex<BTreeSet<String>>,
    notify: Notify,
    /// How often a queue was woken.
    wakes: AtomicU64,
    /// What `wakes` was before the last pass of the supervisor, if that found no queue with work.
    idle_at: Mutex<Option<u64>>,
    /// Takes the requests of [`Self::process_now`], once the task runs.
    requests: OnceLock<mpsc::Sender<oneshot::Sender<()>>>,
}

impl Scheduler {
    /// Has the queue of a wallet checked.
    pub(crate) async fn wake(&self, wallet: String) {
        self.changed.lock().await.insert(wallet);
        self.wakes.fetch_add(1, Ordering::Relaxed);
        self.notify.notify_one();
    }

    /// Has all queues do what is due, and waits for that.
    pub(crate) async fn process_now(&self) {
        let is_idle = *self.idle_at.lock().await == Some(self.wakes.load(Ordering::Relaxed));
        if let Some(requests) = self.requests.get().filter(|_| !is_idle) {
            let (reply, done) = oneshot::channel();
            // Both fail only if the service has stopped.
            let _ = requests.send(reply).await;
            let _ = done.await;
        }
    }
}

/// The next check of a queue.
#[derive(Debug)]
struct Check {
    at: Instant,
    /// A retry is not brought forward by new payouts.
    is_retry: bool,
    /// What the queue could not pay under. Until that changes, no batch is selected.
    refused: Option<Conditions>,
    /// Whether the last check paid a batch, which may have left payouts out.
    has_paid: bool,
}

impl Check {
    fn after(delay: Duration) -> Self {
        Self {
            at: Instant::now() + delay,
            is_retry: false,
            refused: None,
            has_paid: false,
        }
    }

    fn retry(refused: Option<Conditions>) -> Self {
        Self {
            is_retry: true,
            refused,
            ..Self::after(RETRY_DELAY)
        }
    }
}

/// Pays due batches until shutdown. A batch that is interrupted is either stored or still queued.
pub(crate) async fn pay_when_due(state: AppState, supervisor: Supervisor) {
    let supervisor = Mutex::new(supervisor);
    let checks = Mutex::new(Checks {
        next: BTreeMap::new(),
        jobs: Jobs::new(MAX_CONCURRENT_BATCHES),
    });
    tokio::select! {
        () = state.shutdown.stopping() => {}
        () = serve_steps(&state, &supervisor, &checks) => {}
        () = supervise(&state, &supervisor) => {}
        () = check_queues(&state, &checks) => {}
    }
    tokio::join!(
        supervisor.into_inner().stop(),
        checks.into_inner().jobs.stop()
    );
}

/// Serves [`Scheduler::process_now`].
async fn serve_steps(state: &AppState, supervisor: &Mutex<Supervisor>, checks: &Mutex<Checks>) {
    let (requests, mut requested) = mpsc::channel(1);
    state.payouts.requests.get_or_init(|| requests.clone());
    while let Some(reply) = requested.recv().await {
        Box::pin(supervise_once(state, supervisor, true)).await;
        let mut checks = checks.lock().await;
        checks.jobs.finish().await;
        checks.collect();
        // The step may have ended the reason for a retry, or moved the clock.
        for check in checks.next.values_mut() {
            check.at = Instant::now();
        }
        for _ in 0..MAX_BATCHES_PER_STEP {
            start_due(state, &mut checks).await;
            checks.jobs.finish().await;
            checks.collect();
            if !checks.next.values().any(|check| check.has_paid) {
                break;
            }
        }
        drop(checks);
        // The next checks may be earlier than those that the background pass waits for.
        state.payouts.notify.notify_one();
        // The step may have stopped waiting.
        let _ = reply.send(());
    }
}

async fn supervise(state: &AppState, supervisor: &Mutex<Supervisor>) {
    let interval = supervisor.lock().await.interval;
    loop {
        state.wallets.between_steps().await;
        supervise_once(state, supervisor, false).await;
        sleep(interval).await;
    }
}

async fn supervise_once(state: &AppState, supervisor: &Mutex<Supervisor>, is_step: bool) {
    let mut supervisor = supervisor.lock().await;
    let wakes = state.payouts.wakes.load(Ordering::Relaxed);
    let has_work = supervisor.run(state, is_step).await;
    *state.payouts.idle_at.lock().await = (!has_work).then_some(wakes);
}

async fn check_queues(state: &AppState, checks: &Mutex<Checks>) {
    loop {
        state.wallets.between_steps().await;
        let mut locked = checks.lock().await;
        start_due(state, &mut locked).await;
        locked.jobs.settle().await;
        locked.collect();
        drop(locked);
        sleep(PASS_INTERVAL).await;
        let locked = checks.lock().await;
        if !locked.jobs.is_empty() || !state.payouts.changed.lock().await.is_empty() {
            continue;
        }
        let next = locked.next.values().map(|check| check.at).min();
        drop(locked);
        tokio::select! {
            () = state.payouts.notify.notified() => {}
            () = sleep_until(next.unwrap_or(Instant::now() + IDLE_INTERVAL)) => {}
        }
    }
}

/// Starts the checks of the queues that have changed, and of those whose time has come.
async fn start_due(state: &AppState, checks: &mut Checks) {
    checks.collect();
    let Checks { next, jobs } = checks;
    let mut changed = state.payouts.changed.lock().await;
    // A change during a check causes another.
    for name in changed.extract_if(.., |name| !jobs.has(name)) {
        if next.get(&name).is_none_or(|check| !check.is_retry) {
            next.insert(name, Check::after(Duration::ZERO));
        }
    }
    drop(changed);
    let now = Instant::now();
    let due = Vec::from_iter(next.extract_if(.., |_, check| check.at <= now));
    for (name, check) in due {
        let job = Box::pin(check_queue(state.clone(), name.clone(), check));
        jobs.start(name, ticker::scope(Arc::clone(&state.wallets), job))
            .await;
    }
}

/// Pays a wallet's batch if one is due, and returns its next check.
async fn check_queue(state: AppState, name: String, check: Check) -> Option<Check> {
    // The wallet may have been renamed or deleted. The supervisor wakes one that was held once it can be opened.
    let wallet = state.wallets.find(&name).await.ok()?;
    let mut conditions = None;
    let error = match pay_if_due(&state, &wallet, check, &mut conditions).await {
        Ok(next) => return next,
        Err(error) => error,
    };
    let reason = error.problem().detail.as_str();
    tracing::debug!(wallet = name, reason, "payouts delayed");
    if let Err(error) = wallet.hot().payouts().explain_delay(reason).await {
        tracing::warn!(wallet = name, %error, "the status of the payout queue was not stored");
    }
    // Other errors, such as a timeout, can end without any change.
    let is_refusal = error.status() == StatusCode::UNPROCESSABLE_ENTITY;
    Some(Check::retry(conditions.filter(|_| is_refusal)))
}

/// Returns the next check; `None` if batches are made only on request, or nothing is queued. A retry records its `conditions`.
async fn pay_if_due(
    state: &AppState,
    wallet: &OpenWallet,
    check: Check,
    conditions: &mut Option<Conditions>,
) -> Result<Option<Check>, ApiError> {
    let (payouts, explorer) = (wallet.hot().payouts(), state.wallets.explorer());
    let queue = payouts.queue().await.map_err(of_hot)?;
    let Some(due_at) = queue.due_at.filter(|_| !wallet.is_watch_only()) else {
        return Ok(None);
    };
    let delay = Duration::from_secs(due_at.saturating_sub(wallet.hot().now().network));
    let mut next = Check::after(delay);
    if delay.is_zero() {
        wallet.keys()?;
        if check.is_retry {
            wallet.refresh(explorer).await?;
            // Correctness: they are read before the attempt, so that a change during it causes another.
            *conditions = Some(payouts.conditions(queue, explorer).await.map_err(of_hot)?);
            if *conditions == check.refused {
                return Ok(Some(Check::retry(check.refused)));
            }
        }
        let batch = pay_batch(state, wallet, Selection::Queued, &Caller::Operator, None).await?;
        next.has_paid = batch.payment.is_some();
    }
    Ok(Some(next))
}
