//! Whether the states of channels are on the disk. All that leaves the process waits for that: messages to other nodes,
//! transactions, answers and events.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

/// The time in which the next state of a payment that has ended follows the last one.
const LAST_STATES: Duration = Duration::from_millis(30);
/// How often later states are waited for: those of other payments follow without end.
const MAX_ROUNDS: usize = 5;

/// Counts the states that the library has written, and those of them that are on the disk. Clones share it.
#[derive(Clone)]
pub(crate) struct Saved(watch::Sender<Counts>);

#[derive(Default)]
struct Counts {
    written: u64,
    saved: u64,
}

impl Saved {
    pub(crate) fn new() -> Self {
        Self(watch::Sender::default())
    }

    /// Counts a state that was written.
    pub(crate) fn count_state(&self) {
        self.0.send_modify(|it| it.written += 1);
    }

    /// Notes that all states are on the disk.
    pub(crate) fn note_all_saved(&self) {
        self.0
            .send_if_modified(|it| std::mem::replace(&mut it.saved, it.written) < it.written);
    }

    #[cfg(test)]
    pub(crate) fn is_all_saved(&self) -> bool {
        let counts = self.0.borrow();
        counts.saved == counts.written
    }

    /// Waits until all states that were written before are on the disk.
    pub(crate) async fn wait(&self) {
        let written = self.written();
        self.until(|it| it.saved >= written).await;
    }

    /// Waits until there is a state that is not on the disk.
    pub(crate) async fn wait_for_unsaved(&self) {
        self.until(|it| it.saved < it.written).await;
    }

    /// Waits for the states with which both sides take a payment that has ended out of their channel: until then its amount
    /// is not free for the next one.
    pub(crate) async fn wait_for_last_states(&self) {
        for _ in 0..MAX_ROUNDS {
            self.wait().await;
            let written = self.written();
            sleep(LAST_STATES).await;
            if self.written() == written {
                return;
            }
        }
    }

    fn written(&self) -> u64 {
        self.0.borrow().written
    }

    async fn until(&self, is_reached: impl FnMut(&Counts) -> bool) {
        // It never closes: this side holds its sender.
        let _ = self.0.subscribe().wait_for(is_reached).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_wait_ends_when_the_states_before_it_are_saved() {
        let saved = Saved::new();
        saved.count_state();
        saved.note_all_saved();
        saved.count_state();
        let waiting = saved.wait();
        tokio::pin!(waiting);
        let is_over = timeout(LAST_STATES, &mut waiting).await.is_ok();
        assert!(!is_over, "the second state is not saved");
        saved.note_all_saved();
        saved.count_state();
        waiting.await;
    }
}
