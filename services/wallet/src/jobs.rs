//! A background task gives each wallet's work a task of its own, so that a slow wallet delays no other.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use tokio::{
    task::{Id, JoinError, JoinSet},
    time::{Instant, timeout, timeout_at},
};

/// After this time a job is slow: it goes on, but is no longer waited for.
const SLOW: Duration = Duration::from_secs(1);
/// The most jobs at a time, slow ones included. A wallet that stays held fails at once, and so takes no place.
const MAX_RUNNING: usize = 32;
/// How long jobs may go on at shutdown. Every operation of a wallet can be dropped.
const GRACE: Duration = Duration::from_secs(2);

/// The jobs of one background task, at most one for each wallet. Dropping it ends them.
pub(crate) struct Jobs<T> {
    /// The most jobs at a time that are not slow.
    width: usize,
    tasks: JoinSet<T>,
    /// The wallet of each task, and when the task counts as slow.
    running: HashMap<Id, (String, Instant)>,
    finished: BTreeMap<String, T>,
}

impl<T: Send + 'static> Jobs<T> {
    pub(crate) fn new(width: usize) -> Self {
        Self {
            width,
            tasks: JoinSet::new(),
            running: HashMap::new(),
            finished: BTreeMap::new(),
        }
    }

    /// Returns whether a wallet has a job whose result was not taken yet.
    pub(crate) fn has(&self, wallet: &str) -> bool {
        self.finished.contains_key(wallet) || self.running.values().any(|it| it.0 == wallet)
    }

    /// Returns whether all results were taken.
    pub(crate) fn is_empty(&self) -> bool {
        self.running.is_empty() && self.finished.is_empty()
    }

    /// Starts the job of a wallet that has none, once there is a place for it.
    pub(crate) async fn start(
        &mut self,
        wallet: String,
        job: impl Future<Output = T> + Send + 'static,
    ) {
        self.wait_for_fewer(self.width).await;
        if self.running.len() >= MAX_RUNNING
            && let Some(result) = self.tasks.join_next_with_id().await
        {
            self.record(result);
        }
        let id = self.tasks.spawn(job).id();
        self.running.insert(id, (wallet, Instant::now() + SLOW));
    }

    /// Waits for the jobs that are not slow.
    pub(crate) async fn settle(&mut self) {
        self.wait_for_fewer(1).await;
    }

    /// Waits for all jobs.
    pub(crate) async fn finish(&mut self) {
        while let Some(result) = self.tasks.join_next_with_id().await {
            self.record(result);
        }
    }

    /// Ends all jobs at shutdown. When this returns, they no longer use their wallets.
    pub(crate) async fn stop(mut self) {
        let _ = timeout(GRACE, self.finish()).await;
        self.tasks.shutdown().await;
    }

    /// Takes the results of the jobs that have ended, by wallet.
    pub(crate) fn take_results(&mut self) -> BTreeMap<String, T> {
        while let Some(result) = self.tasks.try_join_next_with_id() {
            self.record(result);
        }
        std::mem::take(&mut self.finished)
    }

    /// Waits until fewer than `count` jobs run that are not slow.
    async fn wait_for_fewer(&mut self, count: usize) {
        loop {
            let now = Instant::now();
            let slow_at = self.running.values().map(|it| it.1);
            let recent = Vec::from_iter(slow_at.filter(|at| *at > now));
            let Some(&first) = recent.iter().min().filter(|_| recent.len() >= count) else {
                return;
            };
            if let Ok(Some(result)) = timeout_at(first, self.tasks.join_next_with_id()).await {
                self.record(result);
            }
        }
    }

    fn record(&mut self, result: Result<(Id, T), JoinError>) {
        let id = result.as_ref().map_or_else(JoinError::id, |it| it.0);
        let Some((wallet, _)) = self.running.remove(&id) else {
            return;
        };
        match result {
            Ok((_, result)) => drop(self.finished.insert(wallet, result)),
            Err(error) => tracing::error!(wallet, %error, "background work failed"),
        }
    }
}
