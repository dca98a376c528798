//! Long reads, which take turns on threads of their own, so that lookups and writes keep their speed.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use synod_api::client::RequestContext;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use crate::ApiError;

/// A queue for one kind of long work; clones share it.
#[derive(Clone, Debug)]
pub struct Turns {
    permits: Arc<Semaphore>,
    max_wait: Duration,
}

impl Turns {
    /// Lets `count` callers work at once, and refuses one that has waited for `max_wait`.
    #[must_use]
    pub fn new(count: usize, max_wait: Duration) -> Self {
        let permits = Arc::new(Semaphore::new(count));
        Self { permits, max_wait }
    }

    /// Like [`Self::new`], with a turn for every second core.
    #[must_use]
    pub fn on_half_the_cores(max_wait: Duration) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self::new((cores / 2).max(1), max_wait)
    }

    /// Waits for a turn, which lasts until it is dropped.
    ///
    /// # Errors
    /// 503: the wait was too long.
    pub async fn take(&self) -> Result<OwnedSemaphorePermit, ApiError> {
        let turn = Arc::clone(&self.permits).acquire_owned();
        match tokio::time::timeout(self.max_wait, turn).await {
            Ok(Ok(turn)) => Ok(turn),
            _ => Err(ApiError::overloaded(
                "Too many long reads are waiting. Try again later.",
            )),
        }
    }

    /// Waits for a turn, and runs `work` as [`off_runtime`] does.
    ///
    /// # Errors
    /// 503: the wait was too long. `work` failed.
    pub async fn run<T, E>(
        &self,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<ApiError> + Send + 'static,
    {
        self.run_if(true, work).await
    }

    /// Like [`Self::run`] if the work is long; otherwise runs it at once, on this thread.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub async fn run_if<T, E>(
        &self,
        is_long: bool,
        work: impl Future<Output = Result<T, E>> + Send + 'static,
    ) -> Result<T, E>
    where
        T: Send + 'static,
        E: From<ApiError> + Send + 'static,
    {
        if !is_long {
            return work.await;
        }
        let turn = self.take().await?;
        off_runtime(async move {
            // The thread goes on until its next `await` if the caller is dropped, so it holds the turn.
            let _turn = turn;
            work.await
        })
        .await
    }
}

/// Runs a future on a thread that serves no requests. As if it were awaited here, it is dropped with the caller, and
/// its panic is the caller's.
pub async fn off_runtime<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    let (reply, output) = tokio::sync::oneshot::channel();
    // The caller may have gone meanwhile.
    run_on_thread(Box::pin(async move { drop(reply.send(work.await)) })).await;
    match output.await {
        Ok(output) => output,
        // The runtime is shutting down, and drops the caller too.
        Err(_) => std::future::pending().await,
    }
}

async fn run_on_thread(work: BoxFuture<'static, ()>) {
    let work: BoxFuture<'static, ()> = match RequestContext::current() {
        Some(context) => Box::pin(context.scope(work)),
        None => work,
    };
    let dropped = CancellationToken::new();
    let _caller = dropped.clone().drop_guard();
    let work = async move {
        tokio::select! {
            biased;
            () = dropped.cancelled() => {}
            () = work => {}
        }
    };
    let work = work.in_current_span();
    let ran = tokio::task::spawn_blocking(move || Handle::current().block_on(work)).await;
    if let Err(error) = ran
        && let Ok(panic) = error.try_into_panic()
    {
        std::panic::resume_unwind(panic);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use tokio::sync::oneshot;

    use super::*;

    async fn thread_of(turns: &Turns, is_long: bool) -> Result<thread::ThreadId, ApiError> {
        let work = async { Ok(thread::current().id()) };
        turns.run_if(is_long, work).await
    }

    #[tokio::test]
    async fn long_work_leaves_the_runtime_free_and_later_callers_get_503() {
        let turns = Turns::new(1, Duration::ZERO);
        let (started, has_started) = oneshot::channel();
        let (end, may_end) = mpsc::channel();
        let work = async move {
            started.send(()).expect("the test waits");
            may_end.recv().expect("the test ends the work");
            Ok::<_, ApiError>(())
        };
        let shared = turns.clone();
        let first = tokio::spawn(async move { shared.run(work).await });
        has_started.await.expect("it starts");
        let here = thread::current().id();
        assert_eq!(thread_of(&turns, false).await.expect("no turn"), here);
        let refusal = thread_of(&turns, true).await.expect_err("no free turn");
        assert_eq!(refusal.status(), 503);
        end.send(()).expect("it waits");
        first.await.expect("no panic").expect("it ends");
        assert_ne!(thread_of(&turns, true).await.expect("a turn"), here);
    }

    #[tokio::test]
    async fn the_work_of_a_dropped_caller_ends_and_frees_its_turn() {
        let turns = Turns::new(1, Duration::from_secs(60));
        let (started, has_started) = oneshot::channel();
        let work = async move {
            started.send(()).expect("the test waits");
            std::future::pending::<Result<(), ApiError>>().await
        };
        tokio::select! {
            _ = turns.run(work) => unreachable!("the work is endless"),
            _ = has_started => {}
        }
        drop(turns.take().await.expect("the turn is free"));
    }
}
