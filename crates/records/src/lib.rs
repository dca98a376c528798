//! Key-value records in ordinary transactions: the payload of an `OP_RETURN` output, and the rules that give it an effect.
//!
//! The author of a payload is the script that its transaction's first input spends. Applying all payloads in chain order
//! with [`Payload::outcome`] gives the same stores everywhere. `docs/adr/0020` specifies the bytes.
//!
//! Depends on none of our crates, so that both the wallet and the explorer can use it.

mod encoding;
mod limits;
mod rules;

pub use limits::*;
pub use rules::{Access, Outcome};

/// A version of a key: the id of the transaction that wrote it, in hash order (the reverse of how it is shown).
pub type Version = [u8; 32];

/// What a record transaction requests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Payload {
    /// Nothing. It marks the transaction that gives a writer its first coin.
    Marker,
    /// Creates a store that the author owns.
    Create {
        /// The store's name.
        store: String,
        /// The output scripts of those who may write besides the owner.
        writers: Vec<Vec<u8>>,
    },
    /// Replaces a store's writers.
    SetWriters {
        /// The store's name.
        store: String,
        /// The output scripts of those who may write besides the owner.
        writers: Vec<Vec<u8>>,
    },
    /// Applies all changes if all conditions hold, and otherwise none.
    Batch {
        /// The store's name.
        store: String,
        /// The conditions.
        conditions: Vec<Condition>,
        /// The changes, at least one, each to a different key.
        changes: Vec<Change>,
    },
}

/// The version that a key must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// The key.
    pub key: String,
    /// Its version; `None` if it must be absent, that is, never written or deleted.
    pub version: Option<Version>,
}

/// A change of one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The key.
    pub key: String,
    /// Its new value; `None` deletes it.
    pub value: Option<String>,
}

impl Payload {
    /// Returns the name of the store that it addresses.
    #[must_use]
    pub fn store(&self) -> Option<&str> {
        match self {
            Self::Marker => None,
            Self::Create { store, .. }
            | Self::SetWriters { store, .. }
            | Self::Batch { store, .. } => Some(store),
        }
    }

    /// Returns its changes; only a batch has any.
    #[must_use]
    pub fn changes(&self) -> &[Change] {
        match self {
            Self::Batch { changes, .. } => changes,
            _ => &[],
        }
    }

    /// Returns its conditions; only a batch has any.
    #[must_use]
    pub fn conditions(&self) -> &[Condition] {
        match self {
            Self::Batch { conditions, .. } => conditions,
            _ => &[],
        }
    }
}
