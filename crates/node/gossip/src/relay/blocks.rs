//! Blocks that peers announce.

use std::sync::{Arc, MutexGuard, PoisonError};

use bytes::Bytes;
use synod_primitives::{BlockHash, Header, Height, PeerId};

use super::block_outcome::BlockOutcome;
use super::{Announced, Relay};
use crate::backend::{NodeBackend, Verdict};
use crate::compact::{CompactBlock, Reconstruction, ReconstructionOutcome};
use crate::outbox::{NewBlock, Outbox};
use crate::registry::penalty;

impl<N: NodeBackend> Relay<N> {
    /// Processes a compact block.
    pub async fn handle_compact_block(&self, peer: PeerId, body: Bytes) -> BlockOutcome {
        let Ok(compact) = CompactBlock::decode(body) else {
            self.registry
                .penalize(peer, penalty::MALFORMED, "a malformed compact block");
            return BlockOutcome::Misbehavior;
        };
        let hash = compact.hash();
        self.registry
            .mark_known(peer, |outbox| outbox.mark_block_known(hash));
        if self.node.knows_block(hash).await {
            return BlockOutcome::AlreadyKnown;
        }
        if let Err(outcome) = self.check_header(peer, &compact).await {
            return outcome;
        }
        match *self.node.missing_blocks(hash, 2).await {
            [only] if only == hash => {}
            [] => return BlockOutcome::Declined,
            _ => return BlockOutcome::MissingAncestors,
        }
        let now = self.clock.now_ms();
        if self.outstanding.blocks().has_enough_senders(hash, now) {
            return BlockOutcome::Pending;
        }
        let block = self.start_reconstruction(&compact);
        self.try_finish(peer, hash, block).await
    }

    /// Submits the header of a compact block.
    async fn check_header(&self, peer: PeerId, compact: &CompactBlock) -> Result<(), BlockOutcome> {
        let page = vec![(compact.header, compact.proof.clone())];
        let sync = N::HeaderSync::default();
        let outcome = self.node.process_headers(sync, page, false).await;
        match outcome.verdict {
            Verdict::Accepted => Ok(()),
            Verdict::Misbehavior => {
                self.registry
                    .record_refusal(peer, outcome.verdict, outcome.refusal.as_deref());
                self.registry
                    .penalize(peer, penalty::INVALID_HEADERS, "an invalid header");
                Err(BlockOutcome::Misbehavior)
            }
            Verdict::Unavailable => Err(BlockOutcome::Busy),
            Verdict::Orphan | Verdict::Declined | Verdict::Mutated => {
                Err(BlockOutcome::MissingAncestors)
            }
        }
    }

    fn start_reconstruction(&self, compact: &CompactBlock) -> Reconstruction {
        let mut mempool = Vec::new();
        self.node
            .visit_mempool(&mut |wtxid, raw| mempool.push((wtxid, raw.clone())));
        let transactions = mempool.iter().map(|(wtxid, raw)| (*wtxid, raw));
        Reconstruction::start(compact, transactions)
    }

    /// Processes the transactions that were missing of a compact block.
    pub async fn handle_missing_transactions(
        &self,
        peer: PeerId,
        hash: BlockHash,
        raws: Vec<Bytes>,
    ) -> BlockOutcome {
        let Some(mut block) = self.outstanding.blocks().take(peer, hash) else {
            return BlockOutcome::Pending;
        };
        if block.fill(raws).is_err() {
            let why = "other transactions than were requested";
            self.registry.penalize(peer, penalty::MALFORMED, why);
            return BlockOutcome::Misbehavior;
        }
        self.try_finish(peer, hash, block).await
    }

    /// Submits a reconstructed block, or stores it until its missing transactions arrive.
    async fn try_finish(
        &self,
        peer: PeerId,
        hash: BlockHash,
        mut block: Reconstruction,
    ) -> BlockOutcome {
        match block.finish() {
            ReconstructionOutcome::Missing(ranks) => {
                let now = self.clock.now_ms();
                if self.outstanding.blocks().insert(peer, hash, block, now) {
                    BlockOutcome::MissingTransactions(ranks)
                } else {
                    BlockOutcome::NeedsFullBlock
                }
            }
            ReconstructionOutcome::ShortIdCollision => BlockOutcome::NeedsFullBlock,
            // Security: peers may announce a block before they have verified it, so an invalid one is not
            // held against them; its header was valid (P21).
            ReconstructionOutcome::Complete(raw) => match self.submit_block(peer, raw).await {
                Verdict::Mutated => BlockOutcome::NeedsFullBlock,
                verdict => verdict.into(),
            },
        }
    }

    /// Processes a full block that was requested.
    pub async fn handle_full_block(&self, peer: PeerId, raw: Bytes) -> BlockOutcome {
        let header = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode);
        let Some(hash) = header.map(|it| it.block_hash()) else {
            self.registry
                .penalize(peer, penalty::MALFORMED, "a malformed block");
            return BlockOutcome::Misbehavior;
        };
        // Security: only missing blocks with a valid header are verified.
        if self.node.missing_blocks(hash, 1).await != [hash] {
            return BlockOutcome::Declined;
        }
        match self.submit_block(peer, raw).await {
            Verdict::Mutated => {
                self.registry
                    .penalize(peer, penalty::MUTATED_BLOCK, "a mutated block");
                BlockOutcome::Misbehavior
            }
            Verdict::Misbehavior => {
                let refusal = self.node.describe_invalid(hash).await;
                self.registry
                    .record_refusal(peer, Verdict::Misbehavior, Some(&refusal));
                self.registry
                    .penalize(peer, penalty::INVALID_BLOCK, "an invalid block");
                BlockOutcome::Misbehavior
            }
            verdict => verdict.into(),
        }
    }

    /// Submits a block to the node, one at a time: of several peers that deliver the same block the
    /// second one finds it known.
    async fn submit_block(&self, peer: PeerId, raw: Bytes) -> Verdict {
        let _turn = self.submitting.lock().await;
        let header = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode);
        if let Some(header) = header
            && self.node.knows_block(header.block_hash()).await
        {
            return Verdict::Declined;
        }
        let verdict = self.node.submit_block(raw).await;
        if verdict == Verdict::Accepted {
            self.registry.record_new_block(peer);
        }
        verdict
    }

    fn announced(&self) -> MutexGuard<'_, Announced> {
        self.announced
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Announces a block to all peers that do not have it and are not skipped.
    pub fn announce_block(&self, block: &Arc<NewBlock>) {
        let mut announced = self.announced();
        announced.last = Some(Arc::clone(block));
        self.registry
            .announce(&announced.skipped, |outbox| outbox.push_block(block));
    }

    /// Takes the next block that is to be announced to a peer, and drops those that it may not get.
    pub(crate) fn take_block(&self, peer: PeerId) -> Option<Arc<NewBlock>> {
        let next = || self.registry.with_outbox(peer, Outbox::take_block)?;
        std::iter::from_fn(next).find(|block| self.is_cleared(peer, Height(block.height)))
    }

    /// Sets the peers that new blocks are not announced to.
    pub fn skip_announcements(&self, peers: Vec<PeerId>) {
        self.announced().skipped = peers;
    }

    /// Like [`Relay::announce_last_block`], unless that block is no longer the tip, as after its invalidation.
    pub(crate) fn announce_tip(&self, to: PeerId) {
        let last = self.announced().last.as_ref().map(|block| block.hash);
        if last == Some(self.node.tip().hash) {
            self.announce_last_block(to);
        }
    }

    /// Announces the last block to one peer, unless it has it.
    pub fn announce_last_block(&self, to: PeerId) {
        if let Some(block) = &self.announced().last {
            self.registry
                .announce_to(to, |outbox| outbox.push_block(block));
        }
    }
}
