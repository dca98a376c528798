//! The results of submitting a block.

use synod_primitives::{BlockHash, Height};
use synod_storage::StorageError;

/// The position of an accepted block once the best branch is active.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Placement {
    /// On the active chain.
    Active,
    /// On another branch.
    Side,
    /// It was known before.
    Duplicate,
    /// Its parent is not known; it is kept in memory only.
    Orphan,
}

/// An accepted block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Accepted {
    /// The block.
    pub hash: BlockHash,
    /// Its position.
    pub placement: Placement,
    /// Its height; unknown for an orphan.
    pub height: Option<Height>,
}

/// Why something is refused, in the words of Bitcoin Core.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{code}: {detail}")]
pub struct Refusal {
    /// The stable code: Core's reject string without the parenthesized detail.
    pub code: String,
    /// A human-readable explanation.
    pub detail: String,
    /// The script error's name, where a script failed.
    pub script_error: Option<String>,
    /// The block that breaks the rule, where it is not the one that was given.
    pub at: Option<BlockHash>,
    /// Whether this is the cached result of an earlier validation.
    pub known: bool,
    /// The blame that the rejection puts on the sender.
    pub blame: Blame,
}

/// The blame that a rejection puts on the sender.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blame {
    /// The bytes are not a block or transaction.
    Malformed,
    /// The object is permanently invalid.
    Invalid,
    /// The bytes were modified in transit, so the honest object with this hash may still be valid.
    Mutated,
    /// The object may be fine at another time or on another node.
    Nobody,
}

impl Refusal {
    /// Builds the refusal of a permanently invalid object.
    #[must_use]
    pub fn invalid(code: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::new(code, detail, Blame::Invalid)
    }

    /// Builds a refusal.
    #[must_use]
    pub fn new(code: impl Into<String>, detail: impl Into<String>, blame: Blame) -> Self {
        Self {
            code: code.into(),
            detail: detail.into(),
            script_error: None,
            at: None,
            known: false,
            blame,
        }
    }

    /// Names the block that breaks the rule.
    #[must_use]
    pub fn at(mut self, hash: BlockHash) -> Self {
        self.at = Some(hash);
        self
    }

    /// Marks the refusal as remembered.
    #[must_use]
    pub fn known(mut self) -> Self {
        self.known = true;
        self
    }
}

/// Why a request to a node had no effect.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NodeError {
    /// The submitted object was rejected.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Storage failed, so the node cannot process further changes.
    #[error(transparent)]
    Storage(#[from] StorageError),
}
