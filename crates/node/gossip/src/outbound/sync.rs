//! Synchronizing with a peer: its headers first, then blocks from all peers that have them.

use std::time::Duration;

use synod_primitives::{BlockHash, Header};
use tokio::time::{Instant, timeout};

use super::error::SessionError;
use super::session::Session;
use crate::backend::{NodeBackend, Verdict};
use crate::client::BlockStreamItem;
use crate::download::scheduler::{BLOCK_WINDOW, ReceivedBlock};

/// The most pages of headers in one synchronization: ten million headers, read twice.
const MAX_PAGES: usize = 10_000;
/// How often a waiting session checks whether it can continue.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How often the progress of a download is recorded.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

impl<N: NodeBackend> Session<N> {
    /// Requests headers until the peer has no new ones, then takes part in downloading the blocks.
    /// Returns whether the headers prove the work that the peer claims, as far as this node checked
    /// them.
    pub(super) async fn sync(&self) -> Result<bool, SessionError> {
        let (best, has_declined) = self.sync_headers().await?;
        let Some(best) = best else {
            return Ok(has_declined);
        };
        self.download_blocks(best).await?;
        Ok(true)
    }

    /// Returns the best header that this node has stored, and whether it declined to check some, which is
    /// not the peer's fault.
    async fn sync_headers(&self) -> Result<(Option<BlockHash>, bool), SessionError> {
        let node = &self.context.node;
        let mut locator = node.locator().await;
        let mut sync = N::HeaderSync::default();
        let mut best = None;
        let mut has_declined = false;
        for _ in 0..MAX_PAGES {
            let page = self.client.headers(&locator).await?;
            let outcome = node
                .process_headers(sync, page.headers, page.has_more)
                .await;
            self.context.registry.record_refusal(
                self.peer.id,
                outcome.verdict,
                outcome.refusal.as_deref(),
            );
            match outcome.verdict {
                Verdict::Misbehavior => return Err(SessionError::Misbehavior("invalid headers")),
                Verdict::Unavailable => return Err(SessionError::Busy),
                Verdict::Accepted => {}
                Verdict::Orphan | Verdict::Declined | Verdict::Mutated => has_declined = true,
            }
            if let Some(stored) = outcome.best {
                best = Some(stored);
                self.record_progress(stored).await;
            }
            let Some(next) = outcome.next else {
                break;
            };
            sync = outcome.sync;
            locator = vec![next];
        }
        Ok((best, has_declined))
    }

    /// Extends the peer's claim to be ahead if the node has come closer to its header `best`.
    async fn record_progress(&self, best: BlockHash) {
        let (id, context) = (self.peer.id, &self.context);
        if context.registry.read(id, |state| state.claim.is_open()) == Some(true)
            && let Some(progress) = context.node.sync_progress(best).await
        {
            let now_ms = context.clock.now_ms();
            context
                .registry
                .update(id, |state| state.claim.advance(progress, now_ms));
        }
    }

    /// Downloads blocks, concurrently with other sessions, until none is missing up to `best`.
    async fn download_blocks(&self, best: BlockHash) -> Result<(), SessionError> {
        let id = self.peer.id;
        let mut recorded = Instant::now();
        loop {
            if recorded.elapsed() >= PROGRESS_INTERVAL {
                self.record_progress(best).await;
                recorded = Instant::now();
            }
            let queue = self.context.downloads.queue();
            let mut range = queue.assign(id);
            if range.is_empty() && queue.needs_list(id) {
                let missing = self.context.node.missing_blocks(best, BLOCK_WINDOW).await;
                if queue.set_missing(id, &missing) == 0 {
                    return Ok(());
                }
                range = queue.assign(id);
            }
            if range.is_empty() {
                self.wait_for_blocks().await?;
                continue;
            }
            let result = self.download_range(&range).await;
            queue.end_request(id);
            result?;
        }
    }

    /// Waits while all missing blocks are in flight from other peers, and cancels requests that
    /// stall.
    async fn wait_for_blocks(&self) -> Result<(), SessionError> {
        let queue = self.context.downloads.queue();
        queue.pause_stalled_peers();
        if queue.is_paused(self.peer.id) {
            return Err(SessionError::Stalled);
        }
        // After a timeout the session checks again as well.
        let _ = timeout(CHECK_INTERVAL, queue.changed()).await;
        Ok(())
    }

    async fn download_range(&self, range: &[BlockHash]) -> Result<(), SessionError> {
        let queue = self.context.downloads.queue();
        let mut stream = self.client.blocks(range).await?;
        let mut expected = range.iter();
        loop {
            let Ok(item) = timeout(CHECK_INTERVAL, stream.next()).await else {
                // Another session may have cancelled the request.
                if queue.has_request(self.peer.id) {
                    continue;
                }
                return Err(SessionError::Stalled);
            };
            match item? {
                None => return Ok(()),
                Some(BlockStreamItem::Progress(bytes)) => {
                    queue.record_progress(self.peer.id, bytes);
                }
                Some(BlockStreamItem::Block(raw)) => {
                    let header = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode);
                    let header = header.ok_or(SessionError::Misbehavior("a malformed block"))?;
                    let hash = header.block_hash();
                    if Some(&hash) != expected.next() {
                        return Err(SessionError::Misbehavior("a block that was not requested"));
                    }
                    let from = self.peer.id;
                    let block = ReceivedBlock { hash, raw, from };
                    queue.receive(block, header.previous_block_hash);
                }
            }
        }
    }
}
