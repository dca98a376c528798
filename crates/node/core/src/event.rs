//! The events that a node emits.

use synod_mempool as mempool;
use synod_primitives::{BlockHash, Header, Height, Txid, Wtxid};

/// A change that others may want to follow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A block joined the active chain at its end.
    BlockConnected {
        /// The block.
        hash: BlockHash,
        /// Its height.
        height: Height,
        /// Its header.
        header: Header,
        /// Its transactions, the coinbase transaction included.
        transaction_count: u32,
    },
    /// The tip left the active chain.
    BlockDisconnected {
        /// The block.
        hash: BlockHash,
        /// Its height.
        height: Height,
    },
    /// The active chain switched branches. The events of the individual blocks precede this one.
    Reorganized {
        /// The last block that both branches have.
        fork_height: Height,
        /// The blocks that left, highest first.
        disconnected: Vec<BlockHash>,
        /// The blocks that joined, lowest first.
        connected: Vec<BlockHash>,
    },
    /// A block became final, and all before it.
    Finalized {
        /// The block.
        hash: BlockHash,
        /// Its height.
        height: Height,
    },
    /// A transaction joined the mempool.
    TransactionAdded {
        /// Its id.
        txid: Txid,
        /// Its wtxid.
        wtxid: Wtxid,
        /// Its fee in satoshis.
        fee_sat: u64,
        /// Its virtual size in vbytes.
        vsize: u64,
    },
    /// An operator changed a transaction's fee delta; it need not be in the mempool.
    Prioritised {
        /// The transaction.
        txid: Txid,
        /// The new total delta, in satoshis.
        fee_delta_sat: i64,
    },
    /// The saved mempool has been revalidated after startup.
    MempoolRestored,
    /// A transaction left the mempool.
    TransactionRemoved {
        /// Its id.
        txid: Txid,
        /// Why: `block`, `replaced`, `conflict`, `evicted`, `expired` or `reorg`.
        reason: &'static str,
    },
}

impl From<mempool::Event> for Event {
    fn from(event: mempool::Event) -> Self {
        match event {
            mempool::Event::Added {
                txid,
                wtxid,
                fee,
                vsize,
            } => Self::TransactionAdded {
                txid,
                wtxid,
                fee_sat: fee.to_sat_unsigned(),
                vsize,
            },
            mempool::Event::Removed { txid, reason, .. } => Self::TransactionRemoved {
                txid,
                reason: reason.name(),
            },
        }
    }
}
