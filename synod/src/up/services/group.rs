//! A group of tasks that are stopped together.

use anyhow::{Result, anyhow};
use synod_service::Shutdown;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Tasks of one kind.
pub(crate) struct Group {
    pub(in crate::up) name: &'static str,
    pub(crate) stop: Shutdown,
    tasks: Vec<JoinHandle<Result<()>>>,
    ended: FirstEnded,
}

/// The first group of which a task has ended. Clones share it.
#[derive(Clone)]
pub(crate) struct FirstEnded(watch::Sender<Option<&'static str>>);

impl FirstEnded {
    pub(crate) fn new() -> Self {
        Self(watch::Sender::new(None))
    }

    /// Waits until a task of any group has ended, and returns the group's name.
    pub(crate) async fn first(&self) -> &'static str {
        let mut ended = self.0.subscribe();
        let name = ended.wait_for(Option::is_some).await;
        name.expect("this value holds the sender")
            .expect("waited for")
    }
}

/// Reports the end of a task when it is dropped, also after a panic.
struct EndedGuard(FirstEnded, &'static str);

impl Drop for EndedGuard {
    fn drop(&mut self) {
        let Self(ended, name) = self;
        ended.0.send_if_modified(|first| {
            let is_first = first.is_none();
            first.get_or_insert(name);
            is_first
        });
    }
}

impl Group {
    pub(crate) fn new(name: &'static str, ended: &FirstEnded) -> Self {
        Self {
            name,
            stop: Shutdown::new(),
            tasks: Vec::new(),
            ended: ended.clone(),
        }
    }

    pub(crate) fn spawn(&mut self, work: impl Future<Output = Result<()>> + Send + 'static) {
        let guard = EndedGuard(self.ended.clone(), self.name);
        self.tasks.push(tokio::spawn(async move {
            let _guard = guard;
            work.await
        }));
    }

    /// Signals all tasks to stop and waits for them. If it is cancelled, they finish in the background.
    ///
    /// # Errors
    /// The first failure, once all have ended.
    pub(crate) async fn end(&mut self) -> Result<()> {
        self.stop.begin();
        let mut failure = Ok(());
        for task in self.tasks.drain(..) {
            let ended = task
                .await
                .map_err(|error| anyhow!("a task panicked: {error}"));
            if let Err(error) = ended.and_then(|it| it) {
                failure = failure.and(Err(error.context(self.name)));
            }
        }
        tracing::debug!(service = self.name, "stopped");
        failure
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_ended_task_is_reported_even_after_a_panic() {
        let ended = FirstEnded::new();
        let (mut steady, mut broken) = (Group::new("steady", &ended), Group::new("broken", &ended));
        let stop = steady.stop.clone();
        steady.spawn(async move {
            stop.stopping().await;
            Ok(())
        });
        broken.spawn(async { panic!("on purpose") });
        assert_eq!(ended.first().await, "broken");
        steady.end().await.expect("it was asked to end");
        assert_eq!(ended.first().await, "broken");
        let error = broken.end().await.expect_err("a panic is a failure");
        assert!(format!("{error:#}").starts_with("broken: a task panicked"));
    }
}
