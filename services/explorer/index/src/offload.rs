//! Keeps long computations off the threads that run async tasks, where they would delay every other request.
//!
//! A read cannot know beforehand that it will be long, and borrows from its handler. So it stays in its task, and the
//! runtime hands the thread's other tasks to a new thread.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::{block_in_place, yield_now};

tokio::task_local! {
    /// Whether the next poll of the task may take long.
    static WILL_COMPUTE: Cell<bool>;
}

/// Runs a future whose long reads decode and format their rows off the async threads.
pub async fn scope<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    let polled = poll_fn(|context| match WILL_COMPUTE.with(Cell::take) {
        true => blocking(|| future.as_mut().poll(context)),
        false => future.as_mut().poll(context),
    });
    WILL_COMPUTE.scope(Cell::new(false), polled).await
}

/// Within a [`scope`], runs what follows off the async threads, until the task next waits.
pub(crate) async fn until_next_wait() {
    if WILL_COMPUTE.try_with(|flag| flag.set(true)).is_ok() {
        yield_now().await;
    }
}

/// Runs work that may take long or block.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    // `block_in_place` panics in a runtime with a single thread.
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => block_in_place(work),
        _ => work(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_beside_a_computation() {
        let computation = tokio::spawn(scope(async {
            until_next_wait().await;
            let (sender, receiver) = mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            receiver.recv_timeout(Duration::from_secs(30))
        }));
        assert_eq!(computation.await.expect("no panic"), Ok(()));
    }
}
