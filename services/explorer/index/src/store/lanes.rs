//! Shares the readers' connections and the processors between lookups, long reads and the explorer's own tasks.
//!
//! Every read begins in the short lane, and its work is counted. Past [`SHORT_WORK`] it moves to the long lane, which frees
//! its place for the next lookup, and continues only while it has a turn. It keeps its connection, and so its snapshot.
//! No route has to know whether it is slow (ADR 53).

use std::num::NonZero;
use std::pin::pin;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use futures_util::stream::BoxStream;
use futures_util::{FutureExt as _, TryStreamExt as _};
use synod_schema::ReadCutoff;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::coop::consume_budget;
use tokio::time::{Instant, sleep, timeout};

use super::StoreError;
use crate::offload;

/// The reads that each lane holds.
const SHORT_READS: usize = 8;
const LONG_READS: usize = 16;
const TASK_READS: usize = 2;
/// The connections of the pool, so that a read with a place never waits for another read. They are opened on demand.
pub(super) const CONNECTIONS: u32 = (SHORT_READS + LONG_READS + TASK_READS) as u32;
/// The most long reads that run at once. They get half of the processors.
const MAX_TURNS: usize = 4;
/// How long a turn lasts. A holder that waits for something else, even for another read, cannot keep it longer.
const TURN: Duration = Duration::from_secs(1);
/// The work of a short read, in rows: a few milliseconds. Time would be no measure, since load makes every read slow.
pub(super) const SHORT_WORK: usize = 2000;
/// What a statement costs beside its rows.
const STATEMENT_WORK: usize = 10;
/// A statement that takes longer leaves the short lane, though it may return few rows.
const SLOW_STATEMENT: Duration = Duration::from_millis(25);
/// How long a read waits in all before it is refused: nearly as long as a request may take.
pub(super) const MAX_WAIT: Duration = Duration::from_secs(55);
/// How long a read waits for a place in the long lane, while it holds one in the short lane.
const MAX_LANE_WAIT: Duration = Duration::from_secs(5);

/// The kinds of reads that have their own connections.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lane {
    Short,
    Long,
    /// Webhooks, health checks and missed slots, which never wait for a request.
    Task,
}

/// The free places and turns.
#[derive(Debug)]
pub(super) struct Lanes {
    short: Arc<Semaphore>,
    long: Arc<Semaphore>,
    tasks: Arc<Semaphore>,
    turns: Arc<Semaphore>,
    cutoff: ReadCutoff,
}

impl Default for Lanes {
    fn default() -> Self {
        Self::new(ReadCutoff::default())
    }
}

impl Lanes {
    /// Makes lanes whose long reads fail while `cutoff` is active.
    pub(super) fn new(cutoff: ReadCutoff) -> Self {
        let processors = available_parallelism().map_or(1, NonZero::get);
        let semaphore = |permits| Arc::new(Semaphore::new(permits));
        Self {
            short: semaphore(SHORT_READS),
            long: semaphore(LONG_READS),
            tasks: semaphore(TASK_READS),
            turns: semaphore((processors / 2).clamp(1, MAX_TURNS)),
            cutoff,
        }
    }
}

/// Takes a permit, and subtracts the wait from `time_left`.
async fn acquire(
    semaphore: &Arc<Semaphore>,
    time_left: &mut Duration,
) -> Result<OwnedSemaphorePermit, StoreError> {
    let began = Instant::now();
    let acquired = timeout(*time_left, Arc::clone(semaphore).acquire_owned()).await;
    *time_left = time_left.saturating_sub(began.elapsed());
    acquired.ok().and_then(Result::ok).ok_or(StoreError::Busy)
}

/// A read's place in a lane, and the work that it has done.
#[derive(Debug)]
pub(super) struct Place {
    lanes: Arc<Lanes>,
    lane: Lane,
    permit: OwnedSemaphorePermit,
    /// When its turn ends, and what ends it earlier by being dropped.
    turn: Option<(Instant, oneshot::Sender<()>)>,
    wait_left: Duration,
    pub(super) work: usize,
}

/// # Errors
/// [`StoreError::Busy`] if the read has waited too long, or the writer for it.
impl Place {
    /// Waits for a place.
    pub(super) async fn enter(lanes: &Arc<Lanes>, lane: Lane) -> Result<Self, StoreError> {
        let places = match lane {
            Lane::Short => &lanes.short,
            Lane::Long => &lanes.long,
            Lane::Task => &lanes.tasks,
        };
        let mut wait_left = MAX_WAIT;
        let permit = acquire(places, &mut wait_left).await?;
        Ok(Self {
            lanes: Arc::clone(lanes),
            lane,
            permit,
            turn: None,
            wait_left,
            work: 0,
        })
    }

    /// Runs a statement, and counts its results as they arrive.
    pub(super) async fn run<T>(
        &mut self,
        mut results: BoxStream<'_, Result<T, sqlx::Error>>,
        mut add: impl FnMut(T),
    ) -> Result<(), StoreError> {
        self.count(STATEMENT_WORK).await?;
        let mut slow = pin!(sleep(SLOW_STATEMENT).fuse());
        loop {
            let next = tokio::select! {
                biased;
                next = results.try_next() => next?,
                () = &mut slow => {
                    self.step_aside();
                    continue;
                }
            };
            let Some(result) = next else { break };
            add(result);
            self.count(1).await?;
        }
        self.charge(0).await
    }

    /// Counts work that follows. If the read is long, that work runs off the async threads.
    pub(super) async fn charge(&mut self, work: usize) -> Result<(), StoreError> {
        self.count(work).await?;
        if self.is_long() {
            offload::until_next_wait().await;
        }
        Ok(())
    }

    fn is_long(&self) -> bool {
        self.work > SHORT_WORK && self.lane != Lane::Task
    }

    async fn count(&mut self, work: usize) -> Result<(), StoreError> {
        self.work = self.work.saturating_add(work);
        if self.is_long() {
            let end = self.turn.as_ref().map(|(end, _)| *end);
            if end.is_none_or(|end| end <= Instant::now()) {
                Box::pin(self.wait_for_turn()).await?;
            }
            consume_budget().await;
        }
        if self.lane == Lane::Long && self.lanes.cutoff.is_active() {
            return Err(StoreError::Busy);
        }
        Ok(())
    }

    async fn wait_for_turn(&mut self) -> Result<(), StoreError> {
        self.turn = None;
        if self.lane == Lane::Short {
            let mut time_left = self.wait_left.min(MAX_LANE_WAIT);
            let permit = acquire(&self.lanes.long, &mut time_left).await?;
            self.move_to_long_lane(permit);
        }
        let turn = acquire(&self.lanes.turns, &mut self.wait_left).await?;
        let (held, released) = oneshot::channel();
        tokio::spawn(async move {
            let _ = timeout(TURN, released).await;
            drop(turn);
        });
        self.turn = Some((Instant::now() + TURN, held));
        Ok(())
    }

    /// Frees a place in the short lane, if the long one has room.
    fn step_aside(&mut self) {
        if self.lane == Lane::Short
            && let Ok(permit) = Arc::clone(&self.lanes.long).try_acquire_owned()
        {
            self.move_to_long_lane(permit);
        }
    }

    fn move_to_long_lane(&mut self, permit: OwnedSemaphorePermit) {
        self.lane = Lane::Long;
        drop(std::mem::replace(&mut self.permit, permit));
    }
}

#[cfg(test)]
mod tests {
    use futures_util::StreamExt as _;
    use futures_util::stream::{iter, once};

    use super::*;

    /// Returns lanes in which no long read gets a turn until the test adds one.
    fn without_turns() -> Arc<Lanes> {
        Arc::new(Lanes {
            turns: Arc::new(Semaphore::new(0)),
            ..Lanes::default()
        })
    }

    async fn enter(lanes: &Arc<Lanes>, lane: Lane) -> Place {
        let place = Place::enter(lanes, lane).await;
        place.expect("a place")
    }

    #[tokio::test]
    async fn a_read_waits_for_a_turn_at_the_row_that_makes_it_long() {
        let lanes = without_turns();
        let (mut place, mut rows) = (enter(&lanes, Lane::Short).await, 0);
        place.wait_left = Duration::ZERO;
        let results = iter(0..1_000_000).map(Ok).boxed();
        let result = place.run(results, |_| rows += 1).await;
        assert!(matches!(result, Err(StoreError::Busy)));
        assert_eq!(rows, SHORT_WORK - STATEMENT_WORK + 1);
    }

    #[tokio::test]
    async fn sixteen_long_reads_leave_the_short_lane_free_and_the_next_is_refused() {
        let (lanes, mut waiting) = (without_turns(), Vec::new());
        for _ in 0..16 {
            let mut place = enter(&lanes, Lane::Short).await;
            let mut read = Box::pin(async move { place.charge(SHORT_WORK + 1).await });
            assert!(read.as_mut().now_or_never().is_none());
            waiting.push(read);
        }
        assert_eq!(lanes.short.available_permits(), SHORT_READS);
        let mut next = enter(&lanes, Lane::Short).await;
        next.charge(SHORT_WORK).await.expect("a short read");
        next.wait_left = Duration::ZERO;
        assert!(matches!(next.charge(1).await, Err(StoreError::Busy)));
        let mut task = enter(&lanes, Lane::Task).await;
        task.charge(usize::MAX).await.expect("it needs no turn");
        lanes.turns.add_permits(1);
        for read in waiting {
            read.await.expect("the one turn is handed on");
        }
    }

    #[tokio::test]
    async fn an_idle_read_loses_its_turn() {
        let lanes = without_turns();
        lanes.turns.add_permits(1);
        let mut idle = enter(&lanes, Lane::Short).await;
        idle.charge(SHORT_WORK + 1).await.expect("a turn");
        let mut next = enter(&lanes, Lane::Short).await;
        next.charge(SHORT_WORK + 1).await.expect("the same turn");
    }

    #[tokio::test]
    async fn a_slow_statement_without_rows_leaves_the_short_lane() {
        let lanes = without_turns();
        let mut places = Vec::new();
        for _ in 0..SHORT_READS {
            places.push(enter(&lanes, Lane::Short).await);
        }
        // It ends only when a lookup has found a place.
        let results = once(enter(&lanes, Lane::Short)).map(Ok).boxed();
        places[0].run(results, drop).await.expect("a result");
    }
}
