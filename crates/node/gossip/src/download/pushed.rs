//! Headers and blocks that inbound peers push.

use bytes::Bytes;
use synod_primitives::{BlockHash, Header, PeerId};

use super::BlockDownloads;
use super::push_reply::PushReply;
use super::scheduler::{BLOCK_WINDOW, ReceivedBlock};
use crate::backend::{NodeBackend, Verdict};
use crate::registry::penalty;

/// How long a peer that pushes its chain waits before it polls again, in milliseconds.
const BUSY_WAIT_MS: u64 = 100;

impl<N: NodeBackend> BlockDownloads<N> {
    /// Processes a page of headers that a peer pushed.
    pub async fn handle_headers(
        &self,
        peer: PeerId,
        page: Vec<(Header, Bytes)>,
        has_more: bool,
    ) -> PushReply {
        let sync = self.registry.take_header_sync(peer);
        let outcome = self.node.process_headers(sync, page, has_more).await;
        self.registry
            .record_refusal(peer, outcome.verdict, outcome.refusal.as_deref());
        match outcome.verdict {
            Verdict::Misbehavior => {
                self.registry
                    .penalize(peer, penalty::INVALID_HEADERS, "invalid headers");
                return PushReply::default();
            }
            Verdict::Unavailable => {
                return PushReply {
                    wait_ms: BUSY_WAIT_MS,
                    ..PushReply::default()
                };
            }
            Verdict::Accepted | Verdict::Orphan | Verdict::Declined | Verdict::Mutated => {}
        }
        self.registry
            .set_header_sync(peer, outcome.sync, outcome.best);
        let reply = match outcome.best {
            Some(best) => self.request_push(peer, best).await,
            None => PushReply::default(),
        };
        PushReply {
            next: outcome.next,
            ..reply
        }
    }

    /// Processes blocks that a peer pushed because a reply requested them.
    pub async fn handle_blocks(&self, peer: PeerId, raws: Vec<Bytes>) -> PushReply {
        for raw in raws {
            let Some(header) = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode) else {
                self.registry
                    .penalize(peer, penalty::MALFORMED, "malformed blocks");
                return PushReply::default();
            };
            let block = ReceivedBlock {
                hash: header.block_hash(),
                raw,
                from: peer,
            };
            self.queue.receive(block, header.previous_block_hash);
        }
        self.queue.end_request(peer);
        match self.registry.best_pushed(peer) {
            Some(best) => self.request_push(peer, best).await,
            None => PushReply::default(),
        }
    }

    /// Selects the blocks that a peer is to push.
    async fn request_push(&self, peer: PeerId, best: BlockHash) -> PushReply {
        self.queue.pause_stalled_peers();
        let missing = self.node.missing_blocks(best, BLOCK_WINDOW).await;
        let wanted = self.queue.set_missing(peer, &missing);
        let send = self.queue.assign(peer);
        let is_waiting = wanted > 0 && send.is_empty();
        PushReply {
            next: None,
            send,
            wait_ms: if is_waiting { BUSY_WAIT_MS } else { 0 },
        }
    }
}
