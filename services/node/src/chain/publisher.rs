//! Publishing the work of the chain thread to the rest of the node.
//!
//! Readers see a change before the response to the request that caused it. Tasks that wait for changes
//! are woken after the response, so that they do not delay it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use synod_node_core::{Chain, ChainView, Event};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, mpsc, watch};

use super::warnings;

/// The most batches of events in the channel; the chain thread waits when it is full.
const MAX_QUEUED_BATCHES: usize = 4096;
/// The most batches of events that are received together.
const MAX_BATCHES_AT_ONCE: usize = 256;
/// How long the receiver pauses after events of the mempool, so that later ones are received
/// together.
const PAUSE: Duration = Duration::from_millis(2);

/// What happened in one step of the chain thread.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventBatch {
    /// In order.
    pub events: Vec<Event>,
    /// Whether more blocks are queued, so that the tip is about to move again.
    pub has_more_blocks: bool,
}

/// How often the tip has changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TipChanges {
    /// Changes of the tip.
    pub count: u64,
    /// Whether more blocks are queued, so that the tip is about to move again.
    pub has_more_blocks: bool,
}

/// What others see of the chain thread's work, and how they are woken.
pub(super) struct Publisher {
    pub(super) view: Arc<ArcSwap<ChainView>>,
    pub(super) tip_changes: Watched<TipChanges>,
    pub(super) mempool_changes: Watched<u64>,
    pub(super) events: EventSender,
}

/// Changes that readers see but that watchers have not been notified of.
#[must_use]
pub(super) struct Published {
    batch: EventBatch,
    pub(super) has_new_view: bool,
    wakes_for_tip: bool,
    wakes_for_mempool: bool,
}

impl Publisher {
    /// Lets readers see what happened. `view` returns the chain after it.
    pub(super) fn publish(
        &self,
        events: Vec<Event>,
        view: impl FnOnce() -> ChainView,
        has_more_blocks: bool,
    ) -> Published {
        if !events.is_empty() {
            self.events.published.fetch_add(1, Ordering::AcqRel);
        }
        let has_new_view = !events.iter().all(is_about_mempool);
        if has_new_view {
            self.publish_view(view());
        }
        let has_mempool = events.iter().any(is_about_mempool);
        let wakes_for_tip = self.tip_changes.update(|changes| TipChanges {
            count: changes.count + u64::from(has_new_view),
            has_more_blocks,
        });
        let count = |count| count + u64::from(has_mempool);
        Published {
            batch: EventBatch {
                events,
                has_more_blocks,
            },
            has_new_view,
            wakes_for_tip,
            wakes_for_mempool: self.mempool_changes.update(count),
        }
    }

    /// Updates the warning of a heavier invalid chain, which can change while the tip stays.
    ///
    /// Correctness: nothing else of the view may change, since a tip that a full disk kept from
    /// being written must stay invisible.
    pub(super) fn publish_invalid_chain(&self, chain: &Chain) {
        let heavier_invalid = chain.heavier_invalid();
        let view = self.view.load();
        if heavier_invalid != view.heavier_invalid {
            let view = ChainView::clone(&view);
            self.publish_view(ChainView {
                heavier_invalid,
                ..view
            });
        }
    }

    fn publish_view(&self, view: ChainView) {
        warnings::log_changes(Some(&self.view.load()), &view);
        self.view.store(Arc::new(view));
    }

    /// Wakes those who wait for what was published.
    pub(super) fn notify(&self, published: Published) {
        self.tip_changes.wake(published.wakes_for_tip);
        self.mempool_changes.wake(published.wakes_for_mempool);
        if !published.batch.events.is_empty() {
            self.events.send(published.batch, published.has_new_view);
        }
    }
}

fn is_about_mempool(event: &Event) -> bool {
    matches!(
        event,
        Event::TransactionAdded { .. }
            | Event::TransactionRemoved { .. }
            | Event::Prioritised { .. }
            | Event::MempoolRestored
    )
}

/// A value whose update and whose notification are two steps.
pub(super) struct Watched<T>(watch::Sender<T>);

impl<T: Copy + PartialEq + Default> Watched<T> {
    /// Makes the value and its first watcher.
    pub(super) fn new() -> (Self, watch::Receiver<T>) {
        let (sender, watcher) = watch::channel(T::default());
        (Self(sender), watcher)
    }

    /// Updates the value without waking watchers; returns whether it has changed.
    fn update(&self, next: impl FnOnce(T) -> T) -> bool {
        let mut has_changed = false;
        self.0.send_if_modified(|value| {
            let before = *value;
            *value = next(before);
            has_changed = *value != before;
            false
        });
        has_changed
    }

    /// Wakes the watchers if the value has changed.
    fn wake(&self, has_changed: bool) {
        self.0.send_if_modified(|_| has_changed);
    }
}

/// The chain thread's end of the channel of events.
pub(super) struct EventSender {
    batches: mpsc::Sender<EventBatch>,
    urgent: Arc<Notify>,
    /// Batches whose changes readers see.
    published: Arc<AtomicU64>,
}

/// The other end of the channel of events.
pub struct EventReceiver {
    batches: mpsc::Receiver<EventBatch>,
    urgent: Arc<Notify>,
    published: Arc<AtomicU64>,
    /// Batches that were delivered.
    delivered: watch::Sender<u64>,
}

/// Compares what readers see with the events that were delivered.
#[derive(Clone)]
pub(super) struct DeliveryProgress {
    urgent: Arc<Notify>,
    published: Arc<AtomicU64>,
    delivered: watch::Receiver<u64>,
}

impl DeliveryProgress {
    /// Waits until the events of everything that was published before this call are delivered.
    pub(super) async fn completed(&self) {
        let published = self.published.load(Ordering::Acquire);
        if *self.delivered.borrow() < published {
            self.urgent.notify_one();
        }
        // An error means that the receiver has ended.
        let _ = self
            .delivered
            .clone()
            .wait_for(|count| *count >= published)
            .await;
    }
}

/// Makes both ends of the channel of events.
pub(super) fn event_channel() -> (EventSender, EventReceiver) {
    let (sender, batches) = mpsc::channel(MAX_QUEUED_BATCHES);
    let urgent = Arc::new(Notify::new());
    let published = Arc::new(AtomicU64::new(0));
    let sender = EventSender {
        batches: sender,
        urgent: Arc::clone(&urgent),
        published: Arc::clone(&published),
    };
    let receiver = EventReceiver {
        batches,
        urgent,
        published,
        delivered: watch::Sender::new(0),
    };
    (sender, receiver)
}

impl EventSender {
    /// Sends events, and waits while the channel is full. Urgent ones end the receiver's pause.
    fn send(&self, batch: EventBatch, is_urgent: bool) {
        let is_sent = match self.batches.try_send(batch) {
            Err(TrySendError::Full(batch)) => self.batches.blocking_send(batch).is_ok(),
            sent => sent.is_ok(),
        };
        if !is_sent {
            tracing::debug!("chain events are dropped: their receiver has stopped");
        } else if is_urgent {
            self.urgent.notify_one();
        }
    }
}

impl EventReceiver {
    /// Waits for events and returns all batches that are there, in order; `None` when the chain
    /// thread has ended and everything was received.
    pub async fn next(&mut self) -> Option<Vec<EventBatch>> {
        let mut batches = vec![self.batches.recv().await?];
        while batches.len() < MAX_BATCHES_AT_ONCE
            && let Ok(more) = self.batches.try_recv()
        {
            batches.push(more);
        }
        Some(batches)
    }

    /// Records that the next so many batches were delivered.
    pub fn mark_delivered(&self, batches: usize) {
        self.delivered.send_modify(|count| *count += batches as u64);
    }

    /// Lets others wait for deliveries.
    pub(super) fn progress(&self) -> DeliveryProgress {
        DeliveryProgress {
            urgent: Arc::clone(&self.urgent),
            published: Arc::clone(&self.published),
            delivered: self.delivered.subscribe(),
        }
    }

    /// Lets events of the mempool gather for a few milliseconds; a new tip or a waiting reader ends the pause.
    pub async fn pause(&self) {
        // Correctness: a notification from before the pause ends it too, so none is ever missed.
        tokio::select! {
            () = tokio::time::sleep(PAUSE) => {}
            () = self.urgent.notified() => {}
        }
    }
}

#[cfg(test)]
mod tests;
