//! Watches all nodes, miners and validators of `synod up`: the state of each side of a partition, and a timeline.

mod branches;
mod progress;
mod sample;
mod sealing;
mod timeline;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::future::BoxFuture;
use synod_api::node::MemberStatus;
use tokio::time::Instant;

pub(crate) use self::progress::{Progress, Quorum};
pub(crate) use self::sample::{NodeSample, ProducerSample, Sample, Side, promptly};
use self::timeline::Timeline;
pub(crate) use self::timeline::{Entry, Event};
use super::Explorer;

/// The latest sample and the timeline. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Monitor {
    /// When the latest sample was started. Locked while one is taken, so that they are compared in order.
    started: Arc<tokio::sync::Mutex<Option<Instant>>>,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    latest: Option<Arc<Sample>>,
    timeline: Timeline,
    is_reverted: bool,
}

impl Monitor {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn latest(&self) -> Option<Arc<Sample>> {
        self.state().latest.clone()
    }

    /// Adds the known faults to the followed node's view of the members.
    pub(crate) fn with_faults(&self, mut status: MemberStatus) -> MemberStatus {
        if let Some(sample) = self.latest() {
            sample.mark_unreachable(&mut status);
        }
        status
    }

    /// Returns the timeline, the newest entry first.
    pub(crate) fn entries(&self) -> Vec<Entry> {
        self.state().timeline.entries()
    }

    /// Adds an event that samples do not reveal.
    pub(crate) fn record(&self, time: i64, event: Event) {
        self.state().timeline.push(time, event);
    }

    /// Starts a new timeline, since the blocks and the clock of the old one are gone.
    pub(crate) fn revert(&self) {
        *self.state() = State {
            is_reverted: true,
            ..State::default()
        };
    }

    async fn refresh(&self, explorer: &Explorer) -> Option<Arc<Sample>> {
        let console = explorer.console.as_deref()?;
        let requested = Instant::now();
        let mut started = self.started.lock().await;
        let previous = self.latest();
        if *started > Some(requested) {
            return previous;
        }
        let start = Instant::now();
        let sample = Arc::new(Sample::take(explorer, console, previous.as_deref()).await?);
        let before = previous.as_deref().unwrap_or(&sample);
        let branches = branches::compare(before, &sample).await;
        let now = explorer.clock.now();
        let mut state = self.state();
        if std::mem::take(&mut state.is_reverted) {
            state.timeline.push(now, Event::Reverted);
        }
        state.timeline.update(now, before, &sample, branches);
        state.latest = Some(Arc::clone(&sample));
        *started = Some(start);
        Some(sample)
    }
}

impl Explorer {
    /// Returns a sample that was started after this call; concurrent callers share one. `None` without `synod up`, or
    /// while it starts.
    pub(crate) fn sample_network(&self) -> BoxFuture<'_, Option<Arc<Sample>>> {
        Box::pin(async move {
            tokio::select! {
                sample = self.monitor.refresh(self) => sample,
                () = self.shutdown.stopping() => self.monitor.latest(),
            }
        })
    }
}
