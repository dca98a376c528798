//! Handing downloaded blocks to the node.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::stream::{FuturesOrdered, StreamExt};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::BlockDownloads;
use super::scheduler::{ImportResult, ReceivedBlock};
use crate::backend::{NodeBackend, Verdict};
use crate::registry::penalty;

/// The wait before a busy node is handed the same blocks again.
const BUSY_DELAY: Duration = Duration::from_millis(50);

impl<N: NodeBackend> BlockDownloads<N> {
    /// Imports blocks as soon as their parents are there, until `stop`. The node gets further blocks
    /// while it still verifies the ones before.
    pub(crate) async fn import_blocks(&self, stop: CancellationToken) {
        tokio::select! {
            () = stop.cancelled() => {}
            () = self.import_forever() => {}
        }
    }

    async fn import_forever(&self) {
        let mut importing = FuturesOrdered::new();
        loop {
            // Results that are ready come first, since looking for further blocks walks the whole window.
            let (block, verdict) = if let Some(Some(next)) = importing.next().now_or_never() {
                next
            } else {
                for block in self.queue.take_ready() {
                    let verdict = self.node.queue_block(block.raw.clone());
                    importing.push_back(async move { (block, verdict.await) });
                }
                tokio::select! {
                    Some(next) = importing.next() => next,
                    () = self.queue.ready() => continue,
                }
            };
            self.finish(&block, verdict).await;
            if verdict == Verdict::Unavailable {
                // All results are awaited before any of these blocks is queued again, to keep their
                // order. A block may be an orphan only because the node did not look at its parent.
                while let Some((block, verdict)) = importing.next().await {
                    let retry = verdict == Verdict::Orphan;
                    let verdict = if retry { Verdict::Unavailable } else { verdict };
                    self.finish(&block, verdict).await;
                }
                sleep(BUSY_DELAY).await;
            }
            self.queue.notify_changed();
        }
    }

    async fn finish(&self, block: &ReceivedBlock, verdict: Verdict) {
        let result = match verdict {
            Verdict::Accepted => ImportResult::Accepted,
            Verdict::Orphan | Verdict::Declined => ImportResult::Declined,
            Verdict::Mutated => {
                self.registry
                    .penalize(block.from, penalty::MUTATED_BLOCK, "a mutated block");
                ImportResult::Mutated
            }
            Verdict::Misbehavior => {
                let refusal = self.node.describe_invalid(block.hash).await;
                self.registry
                    .record_refusal(block.from, verdict, Some(&refusal));
                self.registry
                    .penalize(block.from, penalty::INVALID_BLOCK, "an invalid block");
                ImportResult::Declined
            }
            Verdict::Unavailable => ImportResult::Busy,
        };
        self.queue.finish_import(block.hash, result);
    }
}
