//! The interface of the node that the peer-to-peer code calls.

use bytes::Bytes;
use synod_primitives::{BlockHash, Header, Height, PeerId, Transaction, Txid, Wtxid};
pub use synod_sync::{Progress, Ranking, Tip};

/// A position in the mempool, ordered by arrival.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct MempoolPosition {
    /// When the transaction arrived, in seconds since 1970.
    pub time: u64,
    /// Orders transactions of the same second.
    pub sequence: u64,
}

/// What the node made of something that a peer sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It is accepted, or was known.
    Accepted,
    /// It is held until its parent is known.
    Orphan,
    /// It is not accepted, but the peer is not to blame: policy, timing, a conflict.
    Declined,
    /// The bytes do not match the header; the honest block may still arrive.
    Mutated,
    /// No honest peer sends it.
    Misbehavior,
    /// The node is busy or stopping and has not looked at it.
    Unavailable,
}

/// What the node made of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionVerdict {
    /// The validation result.
    pub verdict: Verdict,
    /// For an orphan: the parents that are neither confirmed, nor in the mempool, nor orphans.
    pub missing_parents: Vec<Txid>,
}

impl From<Verdict> for TransactionVerdict {
    fn from(verdict: Verdict) -> Self {
        Self {
            verdict,
            missing_parents: Vec::new(),
        }
    }
}

/// What the node made of a page of headers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HeadersOutcome<S> {
    /// The state for the next page.
    pub sync: S,
    /// The validation result of the page.
    pub verdict: Verdict,
    /// Why the page was refused, for the operator.
    pub refusal: Option<String>,
    /// The header after which to request the next page; `None` when there are no more.
    pub next: Option<BlockHash>,
    /// The last header that was stored.
    pub best: Option<BlockHash>,
}

/// What the peer-to-peer code needs of the node.
pub trait NodeBackend: Clone + Send + Sync + 'static {
    /// How far the headers of one peer have been checked.
    type HeaderSync: Default + Send + 'static;

    /// Returns the tip of the active chain.
    fn tip(&self) -> Tip;

    /// Names a block that was found invalid, with the rule that it breaks if that is stored.
    fn describe_invalid(&self, hash: BlockHash) -> impl Future<Output = String> + Send;

    /// Returns how the consensus engine ranks the tips that peers claim.
    fn ranking(&self) -> Ranking;

    /// Returns the lowest height with a stored block; `None` when nothing was pruned.
    fn prune_height(&self) -> Option<u32> {
        None
    }

    /// Returns whether the consensus engine could prefer the chain that a peer claims.
    fn should_fetch(&self, theirs: Tip) -> impl Future<Output = bool> + Send;

    /// Returns whether a peer with this tip could prefer the node's chain.
    fn should_offer(&self, theirs: Tip) -> impl Future<Output = bool> + Send;

    /// Returns how far the node has caught up with the header `best`; `None` unless that header shows that
    /// the node is behind.
    fn sync_progress(&self, best: BlockHash) -> impl Future<Output = Option<Progress>> + Send;

    /// Returns the locator of the best chain of headers.
    fn locator(&self) -> impl Future<Output = Vec<BlockHash>> + Send;

    /// Checks and stores a page of headers of one peer, lowest first; `has_more` is whether the
    /// page was full.
    fn process_headers(
        &self,
        sync: Self::HeaderSync,
        page: Vec<(Header, Bytes)>,
        has_more: bool,
    ) -> impl Future<Output = HeadersOutcome<Self::HeaderSync>> + Send;

    /// Returns the missing blocks up to the header `best`, lowest first, at most `limit`; none when its
    /// branch has less work than the active chain.
    fn missing_blocks(
        &self,
        best: BlockHash,
        limit: usize,
    ) -> impl Future<Output = Vec<BlockHash>> + Send;

    /// Submits a raw block. When the result is returned, the block is durable and the tip has been
    /// updated.
    fn submit_block(&self, block: Bytes) -> impl Future<Output = Verdict> + Send;

    /// Queues one of many raw blocks with known headers. The call queues the block at once, in the
    /// order of the calls; the future resolves to the result. Readers see the block when it is
    /// durable, which may be later.
    fn queue_block(&self, block: Bytes) -> impl Future<Output = Verdict> + Send + use<Self>;

    /// Returns whether the block is known, valid or not.
    fn knows_block(&self, hash: BlockHash) -> impl Future<Output = bool> + Send;

    /// Returns the headers of the active chain after one of its blocks, with their proofs: at most
    /// `limit`, none above `last`, and none after [`crate::wire::HEADERS_RESPONSE_BYTES`]. `None` when the block
    /// is not on the active chain.
    fn headers_after(
        &self,
        after: BlockHash,
        limit: usize,
        last: Option<Height>,
    ) -> impl Future<Output = Option<Vec<(Header, Bytes)>>> + Send;

    /// Reads a stored block, unless it is above `last`.
    fn raw_block(
        &self,
        hash: BlockHash,
        last: Option<Height>,
    ) -> impl Future<Output = Option<Bytes>> + Send;

    /// Calls `visit` for every transaction of the mempool.
    fn visit_mempool(&self, visit: &mut dyn FnMut(Wtxid, &Bytes));

    /// Returns the transactions of the mempool after a position, at most `limit`.
    fn mempool_after(&self, after: MempoolPosition, limit: usize) -> Vec<(MempoolPosition, Wtxid)>;

    /// Returns the consensus messages that every newly connected peer gets.
    fn messages_for_new_peers(&self) -> Vec<Bytes>;

    /// Returns those of the requested transactions that are in the mempool.
    fn mempool_transactions(&self, wtxids: &[Wtxid]) -> Vec<Bytes>;

    /// Returns those of the transactions requested by txid that are in the mempool.
    fn mempool_transactions_by_txid(&self, txids: &[Txid]) -> Vec<Bytes>;

    /// Returns whether the transaction is in the mempool, an orphan, or was rejected recently.
    fn knows_transaction(&self, wtxid: Wtxid) -> bool;

    /// Processes consensus messages of a peer; returns the results in the same order.
    fn handle_messages(
        &self,
        from: PeerId,
        messages: Vec<Bytes>,
    ) -> impl Future<Output = Vec<Verdict>> + Send;

    /// Submits transactions of a peer; returns the results in the same order.
    fn submit_transactions(
        &self,
        from: PeerId,
        transactions: Vec<Transaction>,
    ) -> impl Future<Output = Vec<TransactionVerdict>> + Send;
}
