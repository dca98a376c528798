//! The rules as errors: one variant per rule, each with Core's reject code.

use synod_primitives::{OutPoint, Txid};
use synod_script::ScriptError;

use crate::stake::{SealRuleError, StakeError};

/// Why a transaction is refused, apart from its scripts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TransactionError {
    /// There is no input.
    #[error("the transaction has no input")]
    NoInputs,
    /// There is no output.
    #[error("the transaction has no output")]
    NoOutputs,
    /// Without witnesses it is larger than a block may be.
    #[error("the transaction is larger than a block may be")]
    Oversize,
    /// An output is negative.
    #[error("an output is negative")]
    OutputNegative,
    /// An output exceeds 21 million coins.
    #[error("an output exceeds the money range")]
    OutputTooLarge,
    /// The outputs together exceed 21 million coins.
    #[error("the outputs together exceed the money range")]
    OutputTotalTooLarge,
    /// Two inputs spend the same output.
    #[error("two inputs spend the same output")]
    DuplicateInputs,
    /// A coinbase's script has fewer than 2 or more than 100 bytes.
    #[error("the coinbase's script is not 2 to 100 bytes")]
    CoinbaseScriptLength,
    /// A non-coinbase transaction has a null prevout.
    #[error("an input has a null prevout")]
    PrevoutNull,
    /// The absolute (BIP113) or relative (BIP68) lock time is not reached.
    #[error("a lock time is not reached")]
    NonFinal,
    /// An input's output does not exist or is spent.
    #[error("an input is missing or spent")]
    InputsMissingOrSpent,
    /// A coinbase output is spent before it is mature.
    #[error("an immature coinbase output is spent at depth {depth}")]
    PrematureSpendOfCoinbase {
        /// The spending height minus the coinbase's height.
        depth: u32,
    },
    /// The inputs together exceed 21 million coins.
    #[error("the inputs together exceed the money range")]
    InputValuesOutOfRange,
    /// The outputs exceed the inputs.
    #[error("the outputs exceed the inputs")]
    InputsBelowOutputs,
    /// The fee exceeds 21 million coins.
    #[error("the fee exceeds the money range")]
    FeeOutOfRange,
    /// A rule of stake is broken.
    #[error(transparent)]
    Stake(#[from] StakeError),
}

impl TransactionError {
    /// Returns Core's reject code; rules of stake have codes of their own.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::NoInputs => "bad-txns-vin-empty",
            Self::NoOutputs => "bad-txns-vout-empty",
            Self::Oversize => "bad-txns-oversize",
            Self::OutputNegative => "bad-txns-vout-negative",
            Self::OutputTooLarge => "bad-txns-vout-toolarge",
            Self::OutputTotalTooLarge => "bad-txns-txouttotal-toolarge",
            Self::DuplicateInputs => "bad-txns-inputs-duplicate",
            Self::CoinbaseScriptLength => "bad-cb-length",
            Self::PrevoutNull => "bad-txns-prevout-null",
            Self::NonFinal => "bad-txns-nonfinal",
            Self::InputsMissingOrSpent => "bad-txns-inputs-missingorspent",
            Self::PrematureSpendOfCoinbase { .. } => "bad-txns-premature-spend-of-coinbase",
            Self::InputValuesOutOfRange => "bad-txns-inputvalues-outofrange",
            Self::InputsBelowOutputs => "bad-txns-in-belowout",
            Self::FeeOutOfRange => "bad-txns-fee-outofrange",
            Self::Stake(error) => error.code(),
        }
    }
}

/// Why a header fails the contextual checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum HeaderError {
    /// The time is not after the median of the 11 blocks before.
    #[error("the block's time is not after the median of the blocks before it")]
    TimeTooOld,
    /// The block is older than its parent, where the terms forbid that.
    #[error("the block's time is before its parent's")]
    TimeBeforeParent,
    /// The first block of a period is more than 600 s older than its parent (BIP94).
    #[error("the period's first block is more than 600 s older than its parent")]
    TimewarpAttack,
    /// The time is further ahead of the clock than the chain allows.
    #[error("the block's time is too far ahead of this node's clock")]
    TimeTooNew,
    /// The version is too low at this height: BIP34 requires 2, BIP66 requires 3, and BIP65 requires 4.
    #[error("block version {0} is outdated")]
    BadVersion(i32),
}

impl HeaderError {
    /// Returns Core's reject code, without the parenthesized detail.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::TimeTooOld | Self::TimeBeforeParent => "time-too-old",
            Self::TimewarpAttack => "time-timewarp-attack",
            Self::TimeTooNew => "time-too-new",
            Self::BadVersion(_) => "bad-version",
        }
    }

    /// Returns whether the same header may be valid later.
    #[must_use]
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::TimeTooNew)
    }
}

/// The misbehavior that a rule violation implies for the peer that sent the block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Misbehavior {
    /// Nothing: an honest peer may send this.
    Innocent,
    /// The body may have been altered in transit, so the hash may belong to a valid block. Security: a peer
    /// that relays compact blocks is not to blame (attack catalogue P21).
    Mutation,
    /// No honest peer sends this.
    Invalid,
}

/// Why a block is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BlockError {
    /// The header violates a contextual rule.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// The header's root does not match the transactions.
    #[error("the Merkle root does not match the transactions")]
    MerkleRoot,
    /// The Merkle tree has equal siblings (CVE-2012-2459).
    #[error("transactions are repeated so that the Merkle root stays the same")]
    DuplicateTransactions,
    /// There is no transaction, or more than fit a block.
    #[error("the block is empty or larger than a block may be")]
    BadLength,
    /// The first transaction is not a coinbase.
    #[error("the first transaction is not a coinbase")]
    CoinbaseMissing {
        /// A transaction has 64 bytes, so it may be two hashes of the honest block's Merkle
        /// tree (CVE-2017-12842).
        may_be_mutation: bool,
    },
    /// A transaction other than the first is a coinbase.
    #[error("transaction {index} is a second coinbase")]
    CoinbaseMultiple {
        /// Its position in the block.
        index: u32,
    },
    /// A transaction breaks a rule.
    #[error("transaction {index} ({txid}): {error}")]
    Transaction {
        /// Its position in the block.
        index: u32,
        /// Its id.
        txid: Txid,
        /// The rule.
        error: TransactionError,
    },
    /// The signature operation cost exceeds 80,000 (BIP141).
    #[error("the block has too many signature operations")]
    TooManySigops,
    /// The coinbase does not start with the height (BIP34).
    #[error("the coinbase does not start with the block's height")]
    CoinbaseHeight,
    /// Block 1's coinbase does not carry the chain id in exactly one output.
    #[error("the first coinbase does not carry the chain id in exactly one output")]
    CoinbaseChainId,
    /// Block 1's coinbase does not pay the first balances of the chain spec.
    #[error("the first coinbase does not pay the first balances")]
    CoinbaseBalances,
    /// The coinbase's witness is not exactly one item of 32 bytes (BIP141).
    #[error("the coinbase's witness is not one item of 32 bytes")]
    WitnessNonceSize,
    /// The witness commitment does not match the witnesses (BIP141).
    #[error("the witness commitment does not match the witnesses")]
    WitnessCommitment,
    /// There is a witness without a commitment (BIP141).
    #[error("the block has witness data but no witness commitment")]
    UnexpectedWitness,
    /// The coinbase does not show what one of a sealed block must.
    #[error(transparent)]
    Seal(#[from] SealRuleError),
    /// The block's weight exceeds 4,000,000 (BIP141).
    #[error("the block exceeds the weight limit")]
    TooHeavy,
    /// A transaction would overwrite an unspent one of the same id (BIP30).
    #[error("transaction {index} ({txid}) would overwrite an unspent one")]
    Bip30 {
        /// Its position in the block.
        index: u32,
        /// Its id.
        txid: Txid,
    },
    /// The fees together exceed 21 million coins.
    #[error("the fees together exceed the money range")]
    AccumulatedFeeOutOfRange,
    /// The coinbase pays out more than subsidy and fees.
    #[error("the coinbase pays out more than subsidy and fees")]
    CoinbaseAmount,
    /// A script fails.
    #[error("input {input} of transaction {index} ({txid}): {error}")]
    Script {
        /// The transaction's position in the block.
        index: u32,
        /// Its id.
        txid: Txid,
        /// The input.
        input: u32,
        /// Why it fails.
        error: ScriptError,
    },
}

impl BlockError {
    /// Returns Core's reject code, without the parenthesized detail.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Header(error) => error.code(),
            Self::MerkleRoot => "bad-txnmrklroot",
            Self::DuplicateTransactions => "bad-txns-duplicate",
            Self::BadLength => "bad-blk-length",
            Self::CoinbaseMissing { .. } => "bad-cb-missing",
            Self::CoinbaseMultiple { .. } => "bad-cb-multiple",
            Self::Transaction { error, .. } => error.code(),
            Self::TooManySigops => "bad-blk-sigops",
            Self::CoinbaseHeight => "bad-cb-height",
            Self::CoinbaseChainId => "bad-cb-chainid",
            Self::CoinbaseBalances => "bad-cb-balances",
            Self::WitnessNonceSize => "bad-witness-nonce-size",
            Self::WitnessCommitment => "bad-witness-merkle-match",
            Self::UnexpectedWitness => "unexpected-witness",
            Self::Seal(error) => error.code(),
            Self::TooHeavy => "bad-blk-weight",
            Self::Bip30 { .. } => "bad-txns-BIP30",
            Self::AccumulatedFeeOutOfRange => "bad-txns-accumulated-fee-outofrange",
            Self::CoinbaseAmount => "bad-cb-amount",
            Self::Script { .. } => "mandatory-script-verify-flag-failed",
        }
    }

    /// Returns the script error, if a script failed.
    #[must_use]
    pub const fn script_error(&self) -> Option<ScriptError> {
        match self {
            Self::Script { error, .. } => Some(*error),
            _ => None,
        }
    }

    /// Returns whether another body with the same hash may be valid, so that the hash must not
    /// be remembered as invalid (Core: `BLOCK_MUTATED`, `IsBlockMutated`).
    #[must_use]
    pub const fn is_mutation(&self) -> bool {
        match self {
            Self::MerkleRoot
            | Self::DuplicateTransactions
            | Self::WitnessNonceSize
            | Self::WitnessCommitment
            | Self::UnexpectedWitness => true,
            Self::CoinbaseMissing { may_be_mutation } => *may_be_mutation,
            _ => false,
        }
    }

    /// Returns whether the same block may be valid later, so that it must not be remembered as
    /// invalid.
    #[must_use]
    pub const fn is_transient(&self) -> bool {
        match self {
            Self::Header(error) => error.is_transient(),
            _ => false,
        }
    }

    /// Returns the misbehavior that the error implies for the peer that sent the block (Core:
    /// `MaybePunishNodeForBlock`).
    #[must_use]
    pub const fn misbehavior(&self) -> Misbehavior {
        if self.is_transient() {
            Misbehavior::Innocent
        } else if self.is_mutation() {
            Misbehavior::Mutation
        } else {
            Misbehavior::Invalid
        }
    }
}

/// Why a block was not connected.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ConnectError {
    /// The block breaks a rule.
    #[error(transparent)]
    Invalid(#[from] BlockError),
    /// The cache does not know whether this coin exists: the caller has not fetched what
    /// [`CoinsCache::missing_outpoints`](crate::CoinsCache::missing_outpoints) returned. This is a
    /// bug of the caller and does not make the block invalid.
    #[error("the coin {0} was not fetched before the block was connected")]
    NotFetched(OutPoint),
}
