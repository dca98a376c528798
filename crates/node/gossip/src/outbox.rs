//! The queue of announcements to one peer.

mod messages;

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use synod_primitives::{Block, BlockHash, Header, Wtxid};

use crate::backend::MempoolPosition;
use crate::compact::transactions_by_rank;

pub use messages::{MAX_MESSAGES, MAX_QUEUED_MESSAGE_BYTES, MAX_QUEUED_MESSAGES, MessageQueue};

/// The most blocks in the queue; the oldest are dropped first, and the peer finds them by their
/// headers.
pub const MAX_QUEUED_BLOCKS: usize = 4;
/// The most transactions in the queue; further ones are dropped (Core: `MAX_INV_SZ`).
pub const MAX_QUEUED_TRANSACTIONS: usize = 50_000;
/// The most transactions of one announcement.
pub const MAX_ANNOUNCED: usize = 1000;
/// The milliseconds between two announcements of transactions, on average.
pub const ANNOUNCEMENT_INTERVAL_MS: u64 = 100;
/// The most idle milliseconds that count towards later announcements. Those then go out at once, so that
/// consecutive payments reach a leader without delay.
const MAX_ANNOUNCEMENT_CREDIT_MS: u64 = 7 * ANNOUNCEMENT_INTERVAL_MS;
/// The milliseconds until a transaction is announced again that the peer has requested from another
/// one: a little more than that request may take.
pub const RETRY_DELAY_MS: u64 = 2_100;
/// How often a transaction is announced again.
pub const MAX_RETRIES: u8 = 4;
/// The most transactions that wait to be announced again.
pub const MAX_QUEUED_RETRIES: usize = 5_000;
/// How many blocks that the peer has are remembered.
const MAX_KNOWN_BLOCKS: usize = 64;
/// How many transactions that the peer has are remembered, in each of two generations.
const MAX_KNOWN_TRANSACTIONS: usize = 5_000;

/// A new block, shared by the queues of all peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewBlock {
    /// Its hash.
    pub hash: BlockHash,
    /// Its header.
    pub header: Header,
    /// Its height.
    pub height: u32,
    /// Its compact form, encoded.
    pub compact: Bytes,
    /// The nonce of the compact form.
    pub nonce: u64,
    /// The full block.
    pub raw: Bytes,
}

impl NewBlock {
    /// Returns the transactions with these ranks in the compact form; `None` when a rank is too high.
    #[must_use]
    pub fn transactions(&self, ranks: &[u32]) -> Option<Vec<Bytes>> {
        let block = Block::decode(&self.raw).ok()?;
        transactions_by_rank(&block, self.nonce, ranks)
    }
}

/// How much of the mempool that was here before the peer connected has been announced to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum MempoolProgress {
    /// Nothing: the peer has to catch up with the chain first.
    #[default]
    NotStarted,
    /// Everything up to this position.
    Until(MempoolPosition),
    /// Everything; new transactions are announced as they arrive.
    Complete,
}

/// The queue of announcements to one peer. Blocks go first; times are milliseconds.
#[derive(Debug, Default)]
pub struct Outbox {
    blocks: VecDeque<Arc<NewBlock>>,
    transactions: VecDeque<Wtxid>,
    /// The same as `transactions`, to find duplicates.
    queued: HashSet<Wtxid>,
    /// Transactions to announce again, with the time.
    retries: VecDeque<(u64, Wtxid)>,
    retry_counts: HashMap<Wtxid, u8>,
    next_announcement: u64,
    /// Until when the announcements to a fellow member wait.
    deferred_until: Option<u64>,
    /// Transactions that a fellow member is sent without an announcement.
    forwarded: Vec<Wtxid>,
    known_blocks: VecDeque<BlockHash>,
    known: HashSet<Wtxid>,
    known_before: HashSet<Wtxid>,
    pub(crate) mempool: MempoolProgress,
    /// Consensus messages.
    pub messages: MessageQueue,
}

impl Outbox {
    /// Queues a block, unless the peer has it. Of deferred blocks only the newest is announced.
    pub fn push_block(&mut self, block: &Arc<NewBlock>) {
        let is_queued = self.blocks.iter().any(|it| it.hash == block.hash);
        if is_queued || self.known_blocks.contains(&block.hash) {
            return;
        }
        if self.deferred_until.is_some() {
            self.blocks.clear();
        } else if self.blocks.len() == MAX_QUEUED_BLOCKS {
            self.blocks.pop_front();
        }
        self.blocks.push_back(Arc::clone(block));
    }

    /// Queues a transaction, unless the peer has it.
    pub fn push_transaction(&mut self, wtxid: Wtxid) {
        if self.knows_transaction(&wtxid) || self.transactions.len() >= MAX_QUEUED_TRANSACTIONS {
            return;
        }
        if self.queued.insert(wtxid) {
            self.transactions.push_back(wtxid);
        }
    }

    pub(crate) fn knows_transaction(&self, wtxid: &Wtxid) -> bool {
        self.known.contains(wtxid) || self.known_before.contains(wtxid)
    }

    /// Queues up to [`MAX_ANNOUNCED`] transactions to be sent at once; further ones wait for their announcement.
    pub(crate) fn forward(&mut self, wtxids: &[Wtxid]) {
        self.forwarded.extend_from_slice(wtxids);
        self.forwarded.truncate(MAX_ANNOUNCED);
    }

    /// Takes back transactions that the peer has requested while they waited to be forwarded. For example, a
    /// page of the mempool can have a payment before the relay hears of it.
    pub(crate) fn cancel_forwarding(&mut self, sent: &HashSet<Wtxid>) {
        self.forwarded.retain(|wtxid| !sent.contains(wtxid));
    }

    pub(crate) fn take_forwarded(&mut self) -> Vec<Wtxid> {
        std::mem::take(&mut self.forwarded)
    }

    /// Lets announcements gather for one interval, unless they do already.
    pub(crate) fn defer_announcements(&mut self, now: u64) {
        self.deferred_until
            .get_or_insert(now + ANNOUNCEMENT_INTERVAL_MS);
    }

    /// Ends a deferral that is over; returns whether announcements may be sent.
    pub(crate) fn resume_announcements(&mut self, now: u64) -> bool {
        self.deferred_until.take_if(|until| *until <= now);
        self.deferred_until.is_none()
    }

    /// Returns whether the queue is short enough for another page of the mempool.
    pub(crate) fn has_room_for_page(&self) -> bool {
        self.transactions.len() < MAX_ANNOUNCED
    }

    /// Remembers that the peer has a block.
    pub fn mark_block_known(&mut self, hash: BlockHash) {
        self.blocks.retain(|it| it.hash != hash);
        if self.known_blocks.contains(&hash) {
            return;
        }
        if self.known_blocks.len() == MAX_KNOWN_BLOCKS {
            self.known_blocks.pop_front();
        }
        self.known_blocks.push_back(hash);
    }

    /// Remembers that the peer has a transaction.
    pub fn mark_transaction_known(&mut self, wtxid: Wtxid) {
        if self.known.len() >= MAX_KNOWN_TRANSACTIONS {
            self.known_before = std::mem::take(&mut self.known);
        }
        self.known.insert(wtxid);
    }

    /// Schedules transactions to be announced again, each [`MAX_RETRIES`] times at most.
    pub fn retry_later(&mut self, wtxids: &[Wtxid], now: u64) {
        for wtxid in wtxids {
            let count = self.retry_counts.entry(*wtxid).or_insert(0);
            if *count >= MAX_RETRIES || self.retries.len() >= MAX_QUEUED_RETRIES {
                self.retry_counts.remove(wtxid);
                continue;
            }
            *count += 1;
            self.retries.push_back((now + RETRY_DELAY_MS, *wtxid));
        }
    }

    /// Takes the next block.
    pub fn take_block(&mut self) -> Option<Arc<NewBlock>> {
        let block = self.blocks.pop_front()?;
        self.mark_block_known(block.hash);
        Some(block)
    }

    /// Takes the transactions of the next announcement; none before it is due.
    pub fn take_transactions(&mut self, now: u64) -> Vec<Wtxid> {
        while let Some((due, wtxid)) = self.retries.front().copied() {
            if due > now {
                break;
            }
            self.retries.pop_front();
            if self.queued.insert(wtxid) {
                self.transactions.push_back(wtxid);
            }
        }
        if self.transactions.is_empty() || now < self.next_announcement {
            return Vec::new();
        }
        let earliest = now.saturating_sub(MAX_ANNOUNCEMENT_CREDIT_MS);
        self.next_announcement = self.next_announcement.max(earliest) + ANNOUNCEMENT_INTERVAL_MS;
        let count = self.transactions.len().min(MAX_ANNOUNCED);
        let batch: Vec<Wtxid> = self.transactions.drain(..count).collect();
        for wtxid in &batch {
            self.queued.remove(wtxid);
        }
        if self.retries.is_empty() {
            self.retry_counts.retain(|wtxid, _| batch.contains(wtxid));
        }
        batch
    }

    /// Returns when there is something to send, 0 for now; `None` when the queue is empty.
    #[must_use]
    pub fn next_due(&self) -> Option<u64> {
        if !self.forwarded.is_empty() || !self.messages.is_empty() {
            return Some(0);
        }
        if self.deferred_until.is_some() || !self.blocks.is_empty() {
            return Some(self.deferred_until.unwrap_or(0));
        }
        let has_transactions =
            !self.transactions.is_empty() || matches!(self.mempool, MempoolProgress::Until(_));
        let announcement = has_transactions.then_some(self.next_announcement);
        let retry = self.retries.front().map(|(due, _)| *due);
        match (announcement, retry) {
            (Some(a), Some(b)) => Some(a.min(b)),
            (a, b) => a.or(b),
        }
    }

    /// Returns the number of queued blocks, transactions and messages.
    #[must_use]
    pub fn len(&self) -> usize {
        self.blocks.len() + self.transactions.len() + self.retries.len() + self.messages.len()
    }

    /// Returns whether the queue is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use synod_primitives::{CompactTarget, MerkleRoot};

    use super::*;

    fn id(n: u32) -> Wtxid {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&n.to_le_bytes());
        Wtxid::from_bytes(bytes)
    }

    fn block(n: u8) -> Arc<NewBlock> {
        Arc::new(NewBlock {
            hash: BlockHash::from_bytes([n; 32]),
            header: Header {
                version: 1,
                previous_block_hash: BlockHash::ZERO,
                merkle_root: MerkleRoot::ZERO,
                time: 1,
                bits: CompactTarget(0x207f_ffff),
                nonce: 0,
            },
            height: 1,
            compact: Bytes::new(),
            nonce: 0,
            raw: Bytes::new(),
        })
    }

    #[test]
    fn p06_a_million_transactions_for_one_peer_keep_within_the_limit() {
        let mut outbox = Outbox::default();
        for n in 0..1_000_000 {
            outbox.push_transaction(id(n));
        }
        assert_eq!(outbox.len(), MAX_QUEUED_TRANSACTIONS);
        let first = outbox.take_transactions(0);
        assert_eq!(first.len(), MAX_ANNOUNCED);
        assert_eq!(first[0], id(0), "in order");
        assert!(
            outbox
                .take_transactions(ANNOUNCEMENT_INTERVAL_MS - 1)
                .is_empty()
        );
        assert_eq!(outbox.next_due(), Some(ANNOUNCEMENT_INTERVAL_MS));
        assert_eq!(
            outbox.take_transactions(ANNOUNCEMENT_INTERVAL_MS)[0],
            id(1000)
        );
    }

    #[test]
    fn after_a_pause_eight_announcements_go_out_at_once() {
        let mut outbox = Outbox::default();
        for n in 1..=9 {
            outbox.push_transaction(id(n));
            assert_eq!(outbox.take_transactions(60_000).is_empty(), n == 9);
        }
        assert_eq!(outbox.next_due(), Some(60_000 + ANNOUNCEMENT_INTERVAL_MS));
    }

    #[test]
    fn a_steady_flow_of_blocks_does_not_prolong_a_deferral() {
        let mut outbox = Outbox::default();
        for n in 0..100 {
            outbox.defer_announcements(n.into());
            outbox.push_block(&block(n));
            assert!(!outbox.resume_announcements(n.into()));
        }
        outbox.forward(&[id(1)]);
        assert_eq!(outbox.next_due(), Some(0));
        assert_eq!(outbox.take_forwarded(), [id(1)]);
        assert_eq!(outbox.next_due(), Some(ANNOUNCEMENT_INTERVAL_MS));
        assert!(outbox.resume_announcements(ANNOUNCEMENT_INTERVAL_MS));
        assert_eq!(outbox.take_block(), Some(block(99)));
        assert_eq!(outbox.next_due(), None);
    }

    #[test]
    fn blocks_are_due_immediately_and_only_the_newest_stay_queued() {
        let mut outbox = Outbox::default();
        assert_eq!(outbox.next_due(), None);
        outbox.push_transaction(id(1));
        for n in 1..=10 {
            outbox.push_block(&block(n));
            outbox.push_block(&block(n));
        }
        assert_eq!(outbox.next_due(), Some(0));
        let order: Vec<_> = std::iter::from_fn(|| outbox.take_block())
            .map(|it| it.hash)
            .collect();
        assert_eq!(order, [7, 8, 9, 10].map(|n| block(n).hash));
        assert_eq!(outbox.take_transactions(0), [id(1)]);
        assert!(outbox.is_empty());
    }

    #[test]
    fn inventory_known_to_the_peer_is_not_announced() {
        let mut outbox = Outbox::default();
        outbox.push_block(&block(1));
        outbox.mark_block_known(block(1).hash);
        outbox.push_block(&block(1));
        outbox.mark_transaction_known(id(1));
        outbox.push_transaction(id(1));
        assert!(outbox.is_empty());
    }

    #[test]
    fn transaction_announcement_retries_are_delayed_and_bounded() {
        let mut outbox = Outbox::default();
        outbox.push_transaction(id(1));
        let mut now = 0;
        let mut retries = 0;
        while let Some(due) = outbox.next_due() {
            now = now.max(due);
            assert_eq!(outbox.take_transactions(now), [id(1)]);
            retries += 1;
            outbox.retry_later(&[id(1)], now);
        }
        assert_eq!(retries, 1 + u32::from(MAX_RETRIES));
        assert_eq!(now, u64::from(MAX_RETRIES) * RETRY_DELAY_MS);
        for n in 0..100_000 {
            outbox.retry_later(&[id(n)], now);
        }
        assert_eq!(outbox.len(), MAX_QUEUED_RETRIES);
    }
}
