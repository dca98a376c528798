use futures_util::FutureExt;
use synod_primitives::{BlockHash, Height};

use super::*;

fn batch_at(height: u32) -> EventBatch {
    EventBatch {
        events: vec![Event::Finalized {
            hash: BlockHash::from_bytes([0; 32]),
            height: Height(height),
        }],
        has_more_blocks: false,
    }
}

#[tokio::test]
async fn queued_events_are_received_together_in_order_and_none_is_lost() {
    let (sender, mut receiver) = event_channel();
    let all: Vec<EventBatch> = (0..1_000).map(batch_at).collect();
    for batch in &all {
        sender.send(batch.clone(), false);
    }
    drop(sender);
    let mut received = Vec::new();
    let mut rounds = 0;
    while let Some(batches) = receiver.next().await {
        assert!(batches.len() <= MAX_BATCHES_AT_ONCE);
        received.extend(batches);
        rounds += 1;
    }
    assert_eq!(received, all);
    assert_eq!(rounds, all.len().div_ceil(MAX_BATCHES_AT_ONCE));
}

#[test]
fn a_sender_waits_while_the_channel_is_full_and_loses_nothing() {
    let (sender, mut receiver) = event_channel();
    let count = u32::try_from(MAX_QUEUED_BATCHES).expect("few") + 10;
    let sending = std::thread::spawn(move || {
        for batch in 0..count {
            sender.send(batch_at(batch), false);
        }
    });
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    let received = runtime.expect("a runtime").block_on(async {
        let mut received = Vec::new();
        while let Some(batches) = receiver.next().await {
            received.extend(batches);
        }
        received
    });
    sending.join().expect("no panic");
    assert_eq!(received, (0..count).map(batch_at).collect::<Vec<_>>());
}

#[tokio::test]
async fn a_new_tip_ends_the_batching_delay_and_mempool_events_do_not() {
    let (sender, mut receiver) = event_channel();
    sender.send(batch_at(1), false);
    assert!(receiver.next().await.is_some());
    assert!(receiver.pause().now_or_never().is_none(), "it gathers");
    sender.send(batch_at(2), true);
    assert!(
        receiver.pause().now_or_never().is_some(),
        "a new tip is urgent"
    );
    assert_eq!(receiver.next().await, Some(vec![batch_at(2)]));
}

#[tokio::test]
async fn an_update_is_visible_before_watchers_are_notified() {
    let (watched, mut watcher) = Watched::<u64>::new();
    let seen = watcher.clone();
    let mut changed = Box::pin(watcher.changed());
    assert!(watched.update(|count| count + 1));
    assert_eq!(*seen.borrow(), 1, "readers see it");
    assert!((&mut changed).now_or_never().is_none(), "nobody is woken");
    watched.wake(true);
    assert!((&mut changed).now_or_never().is_some(), "all are");
    drop(changed);
    assert!(!watched.update(|count| count));
    watched.wake(false);
    assert!(!watcher.has_changed().expect("open"), "nothing changed");
}

#[tokio::test]
async fn delivery_is_complete_only_when_all_published_events_were_delivered() {
    let (sender, mut receiver) = event_channel();
    let progress = receiver.progress();
    assert!(progress.completed().now_or_never().is_some(), "nothing");
    for batch in 1..=2 {
        // Readers see it before it is sent.
        sender.published.fetch_add(1, Ordering::AcqRel);
        assert!(progress.completed().now_or_never().is_none());
        sender.send(batch_at(batch), false);
    }
    let batches = receiver.next().await.expect("both");
    assert!(progress.completed().now_or_never().is_none(), "on its way");
    receiver.mark_delivered(batches.len() - 1);
    assert!(progress.completed().now_or_never().is_none(), "one is left");
    let waiting = progress.completed();
    receiver.mark_delivered(1);
    waiting.await;
}

#[tokio::test]
async fn a_reader_ends_the_batching_delay_only_if_events_are_undelivered() {
    let (sender, receiver) = event_channel();
    let progress = receiver.progress();
    progress.completed().await;
    assert!(receiver.pause().now_or_never().is_none());
    sender.published.fetch_add(1, Ordering::AcqRel);
    sender.send(batch_at(1), false);
    assert!(progress.completed().now_or_never().is_none());
    assert!(receiver.pause().now_or_never().is_some());
}
