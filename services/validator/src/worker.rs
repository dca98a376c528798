//! The task that fetches and performs duties.

mod signing;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use synod_api::node::Duties;
use synod_api::validator::{ValidatorKey, ValidatorPhase};
use synod_api::{HashHex, NodeClient, Payout};
use synod_service::upstreams::{Defect, Nodes};
use synod_service::{Backoff, Check, Shutdown};
use tokio::time::timeout;

use self::signing::DutyError;
use crate::clock::{Clock, ClockGuard, ahead_ms};
use crate::key_states::KeyStates;
use crate::metrics::ValidatorMetrics;
use crate::nodes::{self, DutyRequest, DutyResponse, LastResponse, NodeProblem};
use crate::signer::Signer;
use crate::state::{Progress, State};
use crate::unsent::UnsentBlocks;
use crate::watch::{Doppelganger, DoppelgangerWatch, Unrecorded, WatchError};

/// The long poll timeout while the validator is watching, paused, or has a duty to retry.
const MIN_DUTY_WAIT: Duration = Duration::from_secs(1);
/// The upper limit of the long poll timeout, which bounds the delay before a failover to another
/// node.
const MAX_DUTY_WAIT: Duration = Duration::from_secs(10);
/// The long poll timeout in normal operation, in slots.
const DUTY_WAIT_SLOTS: u64 = 2;
/// The first wait after a failure; it doubles up to [`MAX_BACKOFF`].
const MIN_BACKOFF: Duration = Duration::from_millis(100);
/// The longest wait between two attempts to reach a node.
const MAX_BACKOFF: Duration = Duration::from_secs(2);
/// The longest time for which reading the keys' states may delay the first duty.
const FIRST_STATES_WAIT: Duration = Duration::from_secs(1);
/// The number of finished duties that are remembered, since nodes repeat a duty until it expires.
const MAX_DONE: usize = 1024;

/// The task that polls the nodes for duties and performs them.
pub(crate) struct Worker {
    pub(crate) nodes: Vec<NodeClient>,
    /// Chooses among [`Self::usable_nodes`].
    pub(crate) pool: Nodes,
    pub(crate) first_node_only: Arc<AtomicBool>,
    pub(crate) signer: Signer,
    pub(crate) chain_id: [u8; 32],
    pub(crate) payout: Option<Payout>,
    pub(crate) watch_slots: Option<u64>,
    pub(crate) clock: Clock,
    pub(crate) state: State,
    pub(crate) key_states: KeyStates,
    pub(crate) metrics: ValidatorMetrics,
    pub(crate) check: Check,
    pub(crate) shutdown: Shutdown,
    pub(crate) unsent: UnsentBlocks,
    pub(crate) memory: WorkerState,
}

/// The state that the worker keeps between polls.
#[derive(Default)]
pub(crate) struct WorkerState {
    /// The keys, with what they last signed.
    keys: Vec<ValidatorKey>,
    last: Option<LastResponse>,
    /// Whether any node has responded since the start.
    has_reached_node: bool,
    guard: ClockGuard,
    watch: DoppelgangerWatch,
    done: VecDeque<Duty>,
    /// The error of each kind of duty whose last attempt failed.
    failures: BTreeMap<&'static str, String>,
    /// The next long poll timeout; `None` means [`MIN_DUTY_WAIT`].
    wait: Option<Duration>,
}

impl WorkerState {
    pub(crate) fn new(accepts_loss: bool) -> Self {
        let mut state = Self::default();
        if accepts_loss {
            state.watch = DoppelgangerWatch::new(Unrecorded::UntilStart);
        }
        state
    }
}

/// Identifies a duty: a seal by key, slot and height, or a vote by key and target epoch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Duty {
    Seal(HashHex, u64, u32),
    Vote(HashHex, u64),
}

impl Duty {
    /// Returns whether the duty was refused because its key has signed for a future time. The
    /// status then reports that cause instead of the refusal, which would suggest lost blocks. This
    /// also checks the key's last signature, since the first refusal can precede the first poll of
    /// the keys' states.
    fn is_signed_ahead(self, progress: &Progress) -> bool {
        let described = |key| progress.keys.iter().find(|it| it.key == key);
        match self {
            Self::Seal(key, slot, _) => {
                described(key).is_some_and(|it| it.last_slot > Some(slot))
                    || progress.signed_ahead.explains_seal(&key, slot)
            }
            Self::Vote(key, epoch) => {
                described(key).is_some_and(|it| it.last_target > Some(epoch))
                    || progress.signed_ahead.explains_vote(&key, epoch)
            }
        }
    }
}

/// The outcome of the duties from one poll.
#[derive(Default)]
struct PollResult {
    has_signed: bool,
    /// Whether a duty failed and must be retried.
    needs_retry: bool,
}

impl PollResult {
    fn add(&mut self, is_signed: bool, is_finished: bool) {
        self.has_signed |= is_signed;
        self.needs_retry |= !is_finished;
    }
}

impl Worker {
    /// Runs until shutdown.
    ///
    /// # Errors
    /// Another process signs with our keys.
    pub(crate) async fn run(mut self) -> Result<(), Doppelganger> {
        let mut backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF);
        loop {
            let shutdown = self.shutdown.clone();
            let poll = tokio::select! {
                biased;
                () = shutdown.stopping() => return Ok(()),
                poll = self.poll() => poll,
            };
            self.metrics.set_phase(self.state.phase());
            match poll {
                Ok(true) => backoff.reset(),
                Ok(false) => {
                    let _ = timeout(backoff.next_delay(), shutdown.stopping()).await;
                }
                Err(found) => {
                    self.state.progress().last_error = Some(found.to_string());
                    self.metrics.set_signing(false);
                    return Err(found);
                }
            }
        }
    }

    /// Polls the best node once, and performs its duties. Returns false if the node or the signer
    /// failed.
    async fn poll(&mut self) -> Result<bool, Doppelganger> {
        if self.memory.keys.is_empty() && !self.read_keys().await {
            return Ok(false);
        }
        let (client, response) = match self.request_duties().await {
            Ok(found) => found,
            Err(reason) => {
                self.memory.watch.interrupt();
                self.wait_for(ValidatorPhase::WaitingForNode, reason);
                return Ok(false);
            }
        };
        // Without their states, a jailed key or a standby would be reported as active, and a voter would not be counted.
        if !std::mem::replace(&mut self.memory.has_reached_node, true) {
            let _ = timeout(FIRST_STATES_WAIT, self.key_states.update()).await;
        }
        // Correctness: read the keys' last signatures after the tip. They then include all our
        // signatures up to that tip, so none is taken for a doppelganger's.
        if !self.read_keys().await {
            return Ok(false);
        }
        let WorkerState { watch, keys, .. } = &mut self.memory;
        match watch
            .follow(&client, response.tip, response.height, &self.chain_id, keys)
            .await
        {
            Ok(()) => watch.add_watched_time(self.clock.steady_ms()),
            Err(WatchError::Found(found)) => return Err(found),
            Err(error) => {
                watch.interrupt();
                self.wait_for(ValidatorPhase::WaitingForNode, error.to_string());
                return Ok(false);
            }
        }
        self.memory.wait = None;
        self.state
            .progress()
            .votes_above
            .retain(|_, height| *height > response.height);
        if self.may_sign(&response) {
            self.unsent
                .resend(&client, &self.signer, &self.memory.keys, &response.duties)
                .await;
            let outcome = self.perform_duties(&response.duties).await;
            if outcome.has_signed {
                self.read_keys().await;
            }
            if !outcome.needs_retry {
                let slots = response.duties.slot_ms.saturating_mul(DUTY_WAIT_SLOTS);
                let wait = Duration::from_millis(slots);
                self.memory.wait = Some(wait.clamp(MIN_DUTY_WAIT, MAX_DUTY_WAIT));
            }
        }
        Ok(true)
    }

    /// Reads what the keys last signed; returns whether the signer responds.
    async fn read_keys(&mut self) -> bool {
        match self.signer.keys().await {
            Ok(keys) => {
                self.state.progress().keys.clone_from(&keys);
                self.memory.keys = keys;
                true
            }
            Err(error) => {
                self.wait_for(ValidatorPhase::WaitingForNode, error.to_string());
                false
            }
        }
    }

    /// Returns the nodes that may currently receive requests.
    fn usable_nodes(&self) -> &[NodeClient] {
        match self.nodes.get(..1) {
            Some(first) if self.first_node_only.load(Ordering::Relaxed) => first,
            _ => &self.nodes,
        }
    }

    /// Requests duties from the best node. The error lists the problem of each node.
    async fn request_duties(&mut self) -> Result<(NodeClient, DutyResponse), String> {
        let keys: Vec<_> = self
            .memory
            .keys
            .iter()
            .map(|it| it.key.to_string())
            .collect();
        let request = &DutyRequest {
            last: self.memory.last.take(),
            chain_id: HashHex::from_bytes(self.chain_id),
            keys: keys.join(","),
            payout: self.payout.as_ref(),
            wait: self.memory.wait.unwrap_or(MIN_DUTY_WAIT),
        };
        let usable = self.usable_nodes();
        if self.pool.all().len() != usable.len() {
            self.pool.replace(usable);
        }
        let send = |node| self.poll_usable(node, request);
        let asked = self.pool.request(send, |(result, _)| {
            result.as_ref().err().map(ToString::to_string)
        });
        let (result, node) = asked.await;
        let (mut progress, mut problems) = (self.state.progress(), Vec::new());
        for (shown, defect) in progress.nodes.iter_mut().zip(self.pool.defects()) {
            shown.problem = match &result {
                _ if shown.url != node.root() => defect.map(|it| it.to_string()),
                Err(problem) => Some(problem.to_string()),
                Ok(response) => {
                    shown.ahead_ms = Some(ahead_ms(response.wall_ms, response.duties.now_ms));
                    let lasting =
                        defect.filter(|it| matches!(it, Defect::NoPeers | Defect::Behind));
                    lasting.map(|it| it.to_string())
                }
            };
            shown.healthy = shown.problem.is_none();
            problems.extend(
                shown
                    .problem
                    .iter()
                    .map(|it| format!("{}: {it}", shown.url)),
            );
        }
        progress.node = result.is_ok().then(|| node.root().to_owned());
        let response = result
            .map_err(|_| format!("cannot get duties from any node: {}", problems.join("; ")))?;
        self.memory.last = Some(LastResponse {
            node: node.root().to_owned(),
            cursor: response.duties.cursor,
            height: response.height,
        });
        Ok((node, response))
    }

    /// Requests duties from the pool's choice, or from the only usable node.
    ///
    /// Correctness: the other nodes can become unusable during a long poll. None of them must then be asked, since it would
    /// wait for these keys, and its duties are for a chain that they cannot reach.
    async fn poll_usable(
        &self,
        chosen: NodeClient,
        request: &DutyRequest<'_>,
    ) -> (Result<DutyResponse, NodeProblem>, NodeClient) {
        let replacement = || match self.usable_nodes() {
            [only] if only.root() != chosen.root() => Some(only.clone()),
            _ => None,
        };
        let only = if let Some(only) = replacement() {
            only
        } else {
            let result = nodes::duties(&chosen, request, &self.clock).await;
            let Some(only) = replacement() else {
                return (result, chosen);
            };
            only
        };
        (nodes::duties(&only, request, &self.clock).await, only)
    }

    fn wait_for(&self, phase: ValidatorPhase, reason: String) {
        self.check.fail(reason.clone());
        self.metrics.set_signing(false);
        let mut progress = self.state.progress();
        progress.phase = phase;
        progress.last_error = Some(reason);
    }

    /// Returns whether signing is allowed now: the clock agrees with the node's, the doppelganger
    /// watch of at least one key has ended, and the validator is not paused. Also updates the
    /// status.
    fn may_sign(&mut self, response: &DutyResponse) -> bool {
        let duties = &response.duties;
        let clock = self
            .memory
            .guard
            .check(response.wall_ms, duties.now_ms, duties.slot_ms);
        if let Err(refusal) = clock {
            self.wait_for(ValidatorPhase::ClockRefused, refusal.to_string());
            return false;
        }
        self.memory.watch.count_turns(&self.memory.keys, duties);
        // Each key has its own watch, so that a key without a seat does not delay the others.
        let keys = self.memory.keys.iter();
        let left = keys.map(|it| self.watch_slots_left(it.key, duties)).min();
        let left = left.unwrap_or(0);
        self.state.progress().watch_slots_left = left;
        if left > 0 {
            // The text omits the remaining slots, because each change of it is logged. The status
            // reports them.
            let reason = "watching for another signer with these keys".to_owned();
            self.wait_for(ValidatorPhase::Watching, reason);
            return false;
        }
        self.check.pass();
        let is_running = *self.state.is_running.borrow();
        let mut progress = self.state.progress();
        self.metrics
            .set_signing(is_running && !progress.are_all_keys_disabled());
        if progress.phase != ValidatorPhase::Active {
            tracing::info!("signing");
            progress.phase = ValidatorPhase::Active;
            progress.last_error = None;
            self.memory.failures.clear();
        }
        is_running
    }

    fn watch_slots_left(&self, key: HashHex, duties: &Duties) -> u64 {
        let watch = &self.memory.watch;
        watch.slots_left_for(key, self.watch_slots, duties)
    }

    fn is_open(&self, name: Duty, duties: &Duties) -> bool {
        let (Duty::Seal(key, ..) | Duty::Vote(key, _)) = name;
        !self.memory.done.contains(&name) && self.watch_slots_left(key, duties) == 0
    }

    async fn perform_duties(&mut self, duties: &Duties) -> PollResult {
        let mut outcome = PollResult::default();
        let cutoff = self.memory.watch.cutoff();
        let votes = duties.votes.iter();
        for duty in votes.filter(|duty| cutoff.is_none_or(|it| it.epoch < duty.target.epoch)) {
            let name = Duty::Vote(duty.key, duty.target.epoch);
            if self.is_open(name, duties) {
                let result = self.vote(duty).await;
                outcome.add(result.is_ok(), self.record_result(name, "vote", result));
            }
        }
        let seals = duties.seals.iter();
        for duty in seals.filter(|duty| cutoff.is_none_or(|it| it.slot < duty.slot)) {
            let name = Duty::Seal(duty.key, duty.slot, duty.height);
            if self.is_open(name, duties) {
                let result = self.seal(duty, duties.slot_ms).await;
                outcome.add(result.is_ok(), self.record_result(name, "seal", result));
            }
        }
        outcome
    }

    /// Records a duty's result in the metrics and the status; returns whether the duty needs no
    /// retry.
    fn record_result(
        &mut self,
        name: Duty,
        kind: &'static str,
        result: Result<(), DutyError>,
    ) -> bool {
        let (label, is_finished) = match &result {
            Ok(()) => ("done", true),
            Err(DutyError::Missed) => ("missed", true),
            Err(DutyError::Sign(error)) if error.is_refusal() => ("refused", true),
            Err(DutyError::Malformed) => ("malformed", true),
            Err(_) => ("failed", false),
        };
        self.metrics.count(kind, label);
        if is_finished {
            self.memory.done.push_back(name);
            while self.memory.done.len() > MAX_DONE {
                self.memory.done.pop_front();
            }
        }
        let mut progress = self.state.progress();
        progress.has_signed.insert(kind, result.is_ok());
        match (label, kind) {
            ("done", "vote") => progress.voted += 1,
            ("refused", _) => progress.refused += 1,
            ("missed", _) => progress.missed += 1,
            _ => {}
        }
        if let Err(error) = &result {
            tracing::warn!(kind, %error, "signing duty failed");
        }
        let is_explained = label == "refused" && name.is_signed_ahead(&progress);
        if let Some(error) = result.err().filter(|_| !is_explained) {
            progress.last_error = Some(error.to_string());
            self.memory.failures.insert(kind, error.to_string());
        } else {
            self.memory.failures.remove(kind);
            progress.last_error = self.memory.failures.values().next().cloned();
        }
        is_finished
    }
}
