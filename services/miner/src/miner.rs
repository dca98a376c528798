//! The mining loop: assigns templates to the threads, submits their blocks and counts the results.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use synod_api::miner::{MinedBlock, MiningPolicy};
use synod_api::node::{SubmitBlock, SubmitStatus};
use synod_api::{ClientError, HashHex, NodeClient};
use synod_service::{ApiError, Shutdown};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::MissedTickBehavior;

use crate::config::BLOCK_TIME;
use crate::hash_rate::HashRate;
use crate::http::problems::MineProblem;
use crate::metrics::MinerMetrics;
use crate::policy::{Decision, PolicyInput, decide};
use crate::relay::{AcceptedBlock, Relay};
use crate::search_state::SearchState;
use crate::searchers::{SearchThreads, Solution};
use crate::state::{Controls, MAX_REQUESTS, MineRequest, State};
use crate::throttle::CpuShare;
use crate::work::{Difficulty, Work};

/// The interval at which the hash rate is sampled.
const SAMPLE: Duration = Duration::from_millis(500);
/// The maximum number of attempts to submit a block. Only transient errors are retried.
const ATTEMPTS: u32 = 4;
/// The wait after the first attempt; it doubles.
const ATTEMPT_WAIT: Duration = Duration::from_millis(200);
/// The grace period for a submission at shutdown.
const SHUTDOWN_SUBMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest expected time per block, in multiples of the block time, that the CPU limit may
/// cause. Beyond it the miner exceeds the limit, if `keeps_block_time` is set or the difficulty is
/// capped or constant.
const MAX_BLOCK_TIMES: u32 = 2;
/// The pause after the node rejects a block, so that a persistent fault does not flood it with
/// invalid blocks.
const REJECTION_PAUSE: Duration = Duration::from_secs(1);

/// The result of a submission.
pub(crate) struct SubmitResult {
    found: Solution,
    result: Result<SubmitBlock, ClientError>,
}

/// The queues and signals that the miner reads.
pub(crate) struct Inputs {
    pub(crate) templates: watch::Receiver<Option<Arc<Work>>>,
    pub(crate) found: mpsc::Receiver<Solution>,
    pub(crate) requests: mpsc::Receiver<MineRequest>,
    pub(crate) shutdown: Shutdown,
}

/// The task that runs the mining loop.
pub(crate) struct Miner {
    state: State,
    searchers: SearchThreads,
    metrics: MinerMetrics,
    refresh: Arc<Notify>,
    relay: Relay,
    submit_results: mpsc::Sender<SubmitResult>,
    waiting: VecDeque<MineRequest>,
    rate: HashRate,
    search: SearchState,
    /// The timestamp of the last [`Decision::Refresh`] that was passed on to the template follower.
    renewed_for: Instant,
    /// Whether the log has said that it waits for the block time.
    has_explained_wait: bool,
}

impl Miner {
    pub(crate) fn new(
        state: State,
        searchers: SearchThreads,
        metrics: MinerMetrics,
        refresh: Arc<Notify>,
        relay: Relay,
    ) -> (Self, mpsc::Receiver<SubmitResult>) {
        let (submit_results, receiver) = mpsc::channel(1);
        let now = Instant::now();
        let (waiting, rate) = (VecDeque::new(), HashRate::new(now));
        (
            Self {
                state,
                searchers,
                metrics,
                refresh,
                relay,
                submit_results,
                waiting,
                rate,
                search: SearchState::new(now),
                renewed_for: now,
                has_explained_wait: false,
            },
            receiver,
        )
    }

    /// Runs until shutdown; a submission in progress still completes.
    pub(crate) async fn run(
        mut self,
        mut inputs: Inputs,
        mut submit_results: mpsc::Receiver<SubmitResult>,
    ) {
        let mut controls = self.state.controls.subscribe();
        let mut tick = tokio::time::interval(SAMPLE);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.apply(&controls.borrow_and_update().clone());
        loop {
            let work = inputs.templates.borrow_and_update().clone();
            let wake = self.plan(work.as_ref(), &controls.borrow().clone());
            let wake_at = wake.unwrap_or_else(Instant::now);
            tokio::select! {
                biased;
                () = inputs.shutdown.stopping() => break,
                Some(found) = inputs.found.recv() => self.submit(found),
                Some(submitted) = submit_results.recv() => self.handle_submit_result(submitted),
                changed = controls.changed() => {
                    if changed.is_err() { break }
                    let now = controls.borrow_and_update().clone();
                    self.apply(&now);
                }
                changed = inputs.templates.changed() => if changed.is_err() { break },
                Some(request) = inputs.requests.recv(), if self.waiting.len() < MAX_REQUESTS => {
                    self.waiting.push_back(request);
                }
                _ = tick.tick() => self.sample(),
                () = tokio::time::sleep_until(wake_at.into()), if wake.is_some() => {}
            }
        }
        self.searchers.assign(None);
        if self.search.is_submitting {
            tokio::select! {
                Some(submitted) = submit_results.recv() => self.handle_submit_result(submitted),
                () = inputs.shutdown.forced() => {}
                () = tokio::time::sleep(SHUTDOWN_SUBMIT_TIMEOUT) => {}
            }
        }
    }

    /// Applies the mining policy, and assigns the template to the threads or idles them. Returns
    /// when to plan again, if a deadline applies.
    fn plan(&mut self, work: Option<&Arc<Work>>, controls: &Controls) -> Option<Instant> {
        let now = Instant::now();
        self.drop_requests(controls.is_running);
        self.state.progress().requested = self.waiting.iter().map(|it| it.left).sum();
        let Some(work) = work.filter(|_| controls.is_running && !self.search.is_submitting) else {
            self.assign(None);
            return None;
        };
        if let Err(wake) = self.search.admit(work, now, &self.refresh) {
            self.assign(None);
            return wake;
        }
        let situation = PolicyInput {
            policy: controls.policy,
            block_time: controls.block_time,
            jitter: self.search.jitter,
            requested: self.waiting.front().map(|it| it.since),
            tip_since: self.search.since,
            now,
        };
        match decide(work, &situation) {
            Decision::Search => {
                self.assign(Some((work, self.cpu_share(controls, work))));
                None
            }
            Decision::Refresh(since) => {
                self.assign(None);
                // This decision repeats until the new template arrives. Notify the template
                // follower only once for each `since`, because a notification cancels its request
                // in flight.
                if self.renewed_for < since {
                    self.renewed_for = since;
                    self.refresh.notify_one();
                }
                None
            }
            Decision::WaitUntil(moment) => {
                self.assign(None);
                self.explain_wait(controls);
                Some(moment)
            }
            Decision::Wait => {
                self.assign(None);
                None
            }
        }
    }

    /// Logs once why a miner that runs as its own program is idle.
    fn explain_wait(&mut self, controls: &Controls) {
        if !self.state.keeps_block_time && !std::mem::replace(&mut self.has_explained_wait, true) {
            tracing::info!(
                "waiting for the block time of {:?} after each block; a miner with a shorter --block-time-ms finds the blocks first",
                controls.block_time
            );
        }
    }

    /// Returns the CPU share for a search. The threads run at full speed while a client waits for
    /// requested blocks.
    fn cpu_share(&self, controls: &Controls, work: &Work) -> CpuShare {
        if self.state.cpu_share == 100 || !self.waiting.is_empty() {
            return CpuShare::Full;
        }
        // The configured block time limits the duration of a search only under `auto`. Under
        // `interval` it is the wait before the search, so the other policies use the default as the
        // limit.
        let block_time = match controls.policy {
            MiningPolicy::Auto => controls.block_time,
            _ => BLOCK_TIME,
        };
        // By default, do not exceed the share where the difficulty adjusts: it would rise with the
        // extra hash rate until the miner ran at full speed.
        let may_exceed = self.state.keeps_block_time || work.difficulty() != Difficulty::Adjusting;
        CpuShare::Part {
            share: f64::from(self.state.cpu_share) / 100.0,
            max_block_time: may_exceed.then(|| block_time * MAX_BLOCK_TIMES),
        }
    }

    fn assign(&mut self, work: Option<(&Arc<Work>, CpuShare)>) {
        let assigned =
            work.map(|(work, cpu_share)| (work.template().template_id.clone(), cpu_share));
        if assigned == self.search.assigned {
            return;
        }
        // Sample first, so that the time until now counts for the previous assignment.
        self.sample();
        let work = work.map(|(work, cpu_share)| (Arc::clone(work), cpu_share));
        self.searchers.assign(work);
        self.state.progress().is_searching = assigned.is_some();
        self.search.assigned = assigned;
    }

    fn apply(&mut self, controls: &Controls) {
        if let Err(error) = self.searchers.set_threads(controls.threads) {
            tracing::error!(%error, "could not start search threads");
            self.state.progress().last_error =
                Some(format!("could not start search threads: {error}"));
        }
    }

    fn sample(&mut self) {
        let hashes = self.searchers.hashes();
        self.rate
            .sample(Instant::now(), hashes, self.search.assigned.is_some());
        self.metrics.observe_hashes(hashes, self.rate.recent());
        let mut progress = self.state.progress();
        progress.hashes = hashes;
        progress.recent_rate = self.rate.recent();
        progress.total_rate = self.rate.total();
    }

    fn submit(&mut self, found: Solution) {
        self.sample();
        self.search.assigned = None;
        self.search.is_submitting = true;
        self.state.progress().is_searching = false;
        let (node, submit_results) = (self.state.node(), self.submit_results.clone());
        let relay = self.relay.clone();
        tokio::spawn(async move {
            let result = submit_with_retries(&node, &found).await;
            if let Ok(SubmitBlock {
                hash,
                height: Some(height),
                ..
            }) = result
            {
                relay.send_replace(Some(AcceptedBlock { node, hash, height }));
            }
            // Sending fails only if the mining loop has already shut down.
            let _ = submit_results.send(SubmitResult { found, result }).await;
        });
    }

    fn handle_submit_result(&mut self, submitted: SubmitResult) {
        let SubmitResult { found, result } = submitted;
        self.search.is_submitting = false;
        let template = found.work.template();
        let now = Instant::now();
        let is_taken = |status| matches!(status, SubmitStatus::Active | SubmitStatus::Duplicate);
        match result {
            // `Duplicate` counts as success: an earlier attempt reached the node, but its response
            // was lost.
            Ok(response) if is_taken(response.status) => {
                self.search.solved = Some((found.work.parent(), now));
                self.count_found(&found, response.hash);
                return;
            }
            Ok(response) => {
                self.count_stale(&format!("the node did not connect {}", response.hash));
            }
            Err(error) if error.status() == Some(422) => {
                tracing::warn!(%error, height = template.height, "the node rejected a block");
                self.metrics.count("refused");
                self.searchers.skip_extra_nonce();
                let mut progress = self.state.progress();
                progress.refused += 1;
                progress.last_error = Some(error.to_string());
                self.search.pause_until = Some(now + REJECTION_PAUSE);
            }
            Err(error) => self.count_stale(&error.to_string()),
        }
        self.search.outdated = Some((template.template_id.clone(), now));
        self.refresh.notify_one();
    }

    fn count_found(&mut self, found: &Solution, hash: HashHex) {
        let template = found.work.template();
        tracing::info!(height = template.height, %hash, "found a block");
        self.metrics.count("found");
        {
            let mut progress = self.state.progress();
            progress.found += 1;
            progress.last_block = Some(MinedBlock {
                hash,
                height: template.height,
                time: found.submission.time,
                coinbase_value_sat: template.coinbase_value_sat,
            });
        }
        // A block counts for a request only if its template was fetched after the request arrived.
        // An older template may lack transactions that the client expects.
        let is_for = |it: &&mut MineRequest| found.work.asked() >= it.since;
        let Some(request) = self.waiting.front_mut().filter(is_for) else {
            return;
        };
        request.mined.blocks.push(hash);
        request.mined.height = template.height;
        request.left -= 1;
        if request.left == 0
            && let Some(request) = self.waiting.pop_front()
        {
            // The client may have disconnected; the block stays valid.
            let _ = request.reply.send(Ok(request.mined));
        }
    }

    fn count_stale(&self, reason: &str) {
        tracing::info!(reason, "block is stale");
        self.metrics.count("stale");
        self.state.progress().stale += 1;
    }

    /// Drops requests whose clients have disconnected, and all requests while mining is impossible.
    fn drop_requests(&mut self, is_running: bool) {
        self.waiting
            .retain(|it| !it.reply.is_closed() && it.left > 0);
        let blocked_reason = self.state.progress().blocked_reason.clone();
        let refusal = match blocked_reason {
            _ if !is_running => stopped(),
            Some(reason) => {
                MineProblem::NotMining.error(format!("Nothing can be mined: {reason}."))
            }
            None => return,
        };
        for request in self.waiting.drain(..) {
            let _ = request.reply.send(Err(refusal.clone()));
        }
    }
}

/// Returns the 409 error for a mining request while the miner is stopped.
pub(crate) fn stopped() -> ApiError {
    MineProblem::NotMining
        .error("The miner is stopped.")
        .with_hint("Start it with POST /v1/start.")
}

/// Submits a block, and retries if the node does not respond, so that a broken connection loses no
/// block.
async fn submit_with_retries(
    node: &NodeClient,
    found: &Solution,
) -> Result<SubmitBlock, ClientError> {
    let mut wait = ATTEMPT_WAIT;
    for _ in 1..ATTEMPTS {
        match node.submit_work(&found.submission).await {
            Err(error) if error.is_transient() => {
                tracing::warn!(%error, "could not submit a block");
            }
            result => return result,
        }
        tokio::time::sleep(wait).await;
        wait *= 2;
    }
    node.submit_work(&found.submission).await
}
