//! The messages between simulated nodes.

use std::sync::Arc;

use bytes::Bytes;
use synod_node_core::PreparedBlock;
use synod_primitives::{Block, BlockHash, Transaction};

/// The overhead of each message: an HTTP request on a persistent connection.
pub(crate) const ENVELOPE_BYTES: u64 = 120;
/// The bytes that identify a transaction in a compact block.
const KNOWN_TRANSACTION_BYTES: u64 = 2;

/// A relayed block. Decoding and context-free checks happen once for all nodes.
pub(crate) struct SentBlock {
    pub(crate) hash: BlockHash,
    pub(crate) prepared: PreparedBlock,
    /// The bytes of the whole block.
    size: u64,
    /// Its size as a compact block.
    compact_size: u64,
}

impl SentBlock {
    pub(crate) fn new(block: &Block) -> Self {
        let coinbase = block.transactions().first().map_or(0, Transaction::size);
        let others = block.transactions().len().saturating_sub(1) as u64;
        Self {
            hash: block.hash(),
            prepared: PreparedBlock::check(block.raw()),
            size: block.size() as u64,
            compact_size: 80 + coinbase as u64 + others * KNOWN_TRANSACTION_BYTES,
        }
    }

    pub(crate) fn parent(&self) -> Option<BlockHash> {
        let block = self.prepared.block()?;
        Some(block.header().previous_block_hash)
    }
}

/// What nodes send each other.
#[derive(Clone)]
pub(crate) enum Packet {
    /// A new block, announced as a compact block.
    Block(Arc<SentBlock>),
    /// A request for the ancestors of a block, with the sender's locator.
    Ask(BlockHash, Arc<[BlockHash]>),
    /// The response: full blocks, parents first.
    Branch(Vec<Arc<SentBlock>>),
    /// A payment.
    Transaction(Arc<Transaction>),
    /// A message between engines.
    Engine(Bytes),
}

impl Packet {
    /// Returns the bytes that it takes on the wire.
    pub(crate) fn size(&self) -> u64 {
        ENVELOPE_BYTES
            + match self {
                Self::Block(block) => block.compact_size,
                Self::Ask(_, known) => 32 * (1 + known.len() as u64),
                Self::Branch(blocks) => blocks.iter().map(|it| it.size).sum(),
                Self::Transaction(transaction) => transaction.size() as u64,
                Self::Engine(bytes) => bytes.len() as u64,
            }
    }

    /// Returns a fingerprint of the packet for the run's digest.
    pub(crate) fn mark(&self) -> u64 {
        let of_hash = |hash: &BlockHash| first_word(hash.as_bytes());
        match self {
            Self::Block(block) => 1 ^ of_hash(&block.hash),
            Self::Ask(hash, _) => 2 ^ of_hash(hash),
            Self::Branch(blocks) => 3 ^ blocks.last().map_or(0, |it| of_hash(&it.hash)),
            Self::Transaction(it) => 4 ^ first_word(&it.txid().to_bytes()),
            // Messages end in their signature.
            Self::Engine(bytes) => 5 ^ bytes.last_chunk().map_or(0, |it| u64::from_le_bytes(*it)),
        }
    }
}

fn first_word(bytes: &[u8]) -> u64 {
    bytes.first_chunk().map_or(0, |it| u64::from_le_bytes(*it))
}
