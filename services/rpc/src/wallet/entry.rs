//! The entries of a wallet's journal. This is a stored format: a change needs a new [`VERSION`].

use bitcoin::consensus::serde::{Hex, With};
use bitcoin::{BlockHash, OutPoint, Transaction, Txid};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

/// Version 2 has added [`Entry::Funded`].
pub(super) const VERSION: u32 = 2;

/// One change of a wallet. Times are Unix seconds.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Entry {
    /// Discards all earlier entries, which an interrupted creation has left.
    Created {
        version: u32,
        flags: Flags,
    },
    /// Adds or updates a descriptor.
    Descriptor(Import),
    /// Raises the next index of a descriptor. They are numbered in the order of their first entries.
    Issued {
        descriptor: usize,
        next: u32,
    },
    Label {
        address: String,
        label: String,
    },
    Lock {
        coin: OutPoint,
        locked: bool,
    },
    Transaction {
        #[serde(serialize_with = "With::<Hex>::serialize")]
        #[serde(deserialize_with = "decode_transaction")]
        raw: Transaction,
        time: u64,
        received: u64,
    },
    Note {
        txid: Txid,
        note: Note,
    },
    Confirmed {
        txid: Txid,
        block: BlockId,
        /// Unknown if the block was pruned before the wallet saw it.
        position: Option<usize>,
    },
    /// A block spends an input of the transaction, or of an ancestor.
    Conflicted {
        txid: Txid,
        block: BlockId,
    },
    Abandoned {
        txid: Txid,
        abandoned: bool,
    },
    /// The wallet has built or signed a transaction while its account was detached. The id is that without input scripts.
    Funded(Txid),
    /// The blocks above this height left the chain.
    Rewound(u32),
    /// The earlier entries cover the chain up to this block.
    Tip {
        hash: BlockHash,
        height: u32,
    },
}

/// Correctness: `With::deserialize` of rust-bitcoin 0.32 panics on a truncated transaction.
fn decode_transaction<'de, D: Deserializer<'de>>(from: D) -> Result<Transaction, D::Error> {
    let bytes = const_hex::decode(String::deserialize(from)?).map_err(D::Error::custom)?;
    bitcoin::consensus::deserialize(&bytes).map_err(D::Error::custom)
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Flags {
    pub(super) watch_only: bool,
    pub(super) blank: bool,
    /// Whether the first two descriptors are those of an account of the wallet service.
    pub(super) has_account: bool,
}

/// A descriptor and its role in the wallet.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Import {
    /// The descriptor, with any private keys.
    pub(super) text: String,
    pub(super) timestamp: u64,
    /// Whether new addresses come from it.
    pub(super) active: bool,
    pub(super) internal: bool,
    /// The indexes that are watched.
    pub(super) range: std::ops::Range<u32>,
    /// The index of the next new address.
    pub(super) next: u32,
    /// The indexes that are watched from `next` on; 0 without a wildcard.
    pub(super) lookahead: u32,
}

/// What the sender of a transaction knows about it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Note {
    pub(super) comment: Option<String>,
    pub(super) to: Option<String>,
    /// The transaction whose fee it bumps.
    pub(super) replaces: Option<Txid>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BlockId {
    pub(super) hash: BlockHash,
    pub(super) height: u32,
    pub(super) time: u32,
}
