//! The rules of admission as errors: one variant per rule, each with Core's reject code.

mod not_standard;
mod relations;

pub use not_standard::NotStandard;
pub use relations::{ChainLimit, InsufficientFee, TrucViolation};

use synod_ledger::{StakeError, TransactionError};
use synod_primitives::{Height, Txid};
use synod_script::ScriptError;

/// Why a transaction is not admitted.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Rejected {
    /// It breaks a rule of the ledger, apart from scripts.
    #[error(transparent)]
    Transaction(#[from] TransactionError),
    /// It is a coinbase, which only a block may hold.
    #[error("a coinbase is valid only in a block")]
    Coinbase,
    /// It is not standard.
    #[error(transparent)]
    NotStandard(#[from] NotStandard),
    /// Its lock time is not reached in the next block.
    #[error("the lock time is not reached at height {next_height}")]
    NonFinal {
        /// The next block's height.
        next_height: Height,
    },
    /// An operator has dropped it since the last block.
    #[error("the transaction was dropped on purpose, and is rejected until the next block")]
    Dropped,
    /// It is in the mempool.
    #[error("the transaction is already in the mempool")]
    AlreadyInMempool,
    /// It is in the mempool with another witness.
    #[error("the transaction is already in the mempool with another witness")]
    SameNonWitnessData,
    /// It conflicts with an entry, and this kind of submission allows no replacement.
    #[error("it conflicts with {with}, and replacement is not allowed here")]
    ReplacementDisallowed {
        /// The entry.
        with: Txid,
    },
    /// It conflicts with an entry that does not signal replaceability (BIP125).
    #[error("it conflicts with {with}, which does not signal that it can be replaced")]
    MempoolConflict {
        /// The entry.
        with: Txid,
    },
    /// Outputs that it spends are not known: spent, or of transactions that are not known yet.
    #[error("{} transactions that it spends from are missing, or their outputs are spent", parents.len())]
    MissingInputs {
        /// The transactions, sorted, each once.
        parents: Vec<Txid>,
    },
    /// It is already confirmed: its outputs are in the UTXO set.
    #[error("the transaction is already confirmed")]
    AlreadyKnown,
    /// A relative lock time is not reached in the next block (BIP68).
    #[error("a relative lock time is not reached")]
    NonBip68Final,
    /// It spends an output in a way that is not standard.
    #[error("input {input} is not standard")]
    NonStandardInputs {
        /// The input.
        input: u32,
    },
    /// A witness is not standard.
    #[error("the witness of input {input} is not standard")]
    NonStandardWitness {
        /// The input.
        input: u32,
    },
    /// It has too many signature operations.
    #[error("its signature operation cost of {cost} exceeds the limit of {limit}")]
    TooManySigops {
        /// Their cost.
        cost: u64,
        /// The maximum cost.
        limit: u64,
    },
    /// Its fee is below the minimum relay fee.
    #[error("the fee of {fee_sat} sat is below {required_sat} sat, the minimum relay fee")]
    MinRelayFee {
        /// The fee, an operator's delta included.
        fee_sat: i64,
        /// The minimum fee.
        required_sat: i64,
        /// Whether another transaction of a package may pay for it.
        by_package: bool,
    },
    /// Its fee is below the current minimum fee of the mempool, which rises when it is full.
    #[error(
        "the fee of {fee_sat} sat is below {required_sat} sat, the current minimum fee of the mempool"
    )]
    MempoolMinFee {
        /// The fee, an operator's delta included.
        fee_sat: i64,
        /// The minimum fee.
        required_sat: i64,
    },
    /// It was evicted at once, as the mempool is full.
    #[error("the mempool is full of transactions that pay more")]
    MempoolFull,
    /// Its fee is above what its sender allows.
    #[error("the fee of {fee_sat} sat exceeds the limit of {limit_sat} sat")]
    MaxFeeExceeded {
        /// The fee.
        fee_sat: i64,
        /// The maximum fee.
        limit_sat: i64,
    },
    /// It would exceed an ancestor or descendant limit.
    #[error(transparent)]
    TooLongChain(#[from] ChainLimit),
    /// It breaks a rule of topologically restricted relay (BIP431).
    #[error(transparent)]
    Truc(#[from] TrucViolation),
    /// It depends on a transaction that it would replace.
    #[error("it spends from {conflict}, which it conflicts with")]
    SpendsConflictingTx {
        /// The entry.
        conflict: Txid,
    },
    /// It pays too little to replace what it conflicts with.
    #[error(transparent)]
    InsufficientFee(#[from] InsufficientFee),
    /// It would replace too many entries.
    #[error("it would replace {count} transactions (at most {limit} are allowed)")]
    TooManyReplacements {
        /// The entries, some perhaps counted twice.
        count: u64,
        /// The limit.
        limit: u64,
        /// Whether the replacement is a sibling eviction (BIP431).
        sibling_eviction: bool,
    },
    /// As a replacement it spends an unconfirmed output that none of the replaced spends.
    #[error("as a replacement it may not add the unconfirmed input {input}")]
    ReplacementAddsUnconfirmed {
        /// The input.
        input: u32,
        /// Whether the replacement is a sibling eviction (BIP431).
        sibling_eviction: bool,
    },
    /// A script fails.
    #[error("the script of input {input} fails: {error}")]
    Script {
        /// The input.
        input: u32,
        /// The script error.
        error: ScriptError,
        /// Whether it violates consensus rules, not only policy.
        is_mandatory: bool,
        /// Whether only the witness is missing.
        is_witness_stripped: bool,
    },
}

/// The class of a rejection (Core: `TxValidationResult`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RejectionClass {
    /// No block may hold it: no honest peer sends it.
    Consensus,
    /// It violates local policy; other nodes may accept it.
    Policy,
    /// What it spends is not known: it may be an orphan.
    MissingInputs,
    /// It may be valid later.
    Premature,
    /// It duplicates or conflicts with a known transaction.
    Conflict,
    /// The fault is in the witness, which a relaying peer can change: the txid must not be
    /// remembered.
    Witness,
    /// A child of it may pay for it in a package.
    Reconsiderable,
}

impl Rejected {
    /// Returns Core's reject code, without the parenthesized detail.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Transaction(error) => error.code(),
            Self::Coinbase => "coinbase",
            Self::NotStandard(error) => error.code(),
            Self::NonFinal { .. } => "non-final",
            Self::Dropped => "txn-dropped",
            Self::AlreadyInMempool => "txn-already-in-mempool",
            Self::SameNonWitnessData => "txn-same-nonwitness-data-in-mempool",
            Self::ReplacementDisallowed { .. } => "bip125-replacement-disallowed",
            Self::MempoolConflict { .. } => "txn-mempool-conflict",
            Self::MissingInputs { .. } => "bad-txns-inputs-missingorspent",
            Self::AlreadyKnown => "txn-already-known",
            Self::NonBip68Final => "non-BIP68-final",
            Self::NonStandardInputs { .. } => "bad-txns-nonstandard-inputs",
            Self::NonStandardWitness { .. } => "bad-witness-nonstandard",
            Self::TooManySigops { .. } => "bad-txns-too-many-sigops",
            Self::MinRelayFee { .. } => "min relay fee not met",
            Self::MempoolMinFee { .. } => "mempool min fee not met",
            Self::MempoolFull => "mempool full",
            Self::MaxFeeExceeded { .. } => "max-fee-exceeded",
            Self::TooLongChain(_) => "too-long-mempool-chain",
            Self::Truc(_) => "TRUC-violation",
            Self::SpendsConflictingTx { .. } => "bad-txns-spends-conflicting-tx",
            Self::Script {
                is_mandatory: true, ..
            } => "mandatory-script-verify-flag-failed",
            Self::Script { .. } => "non-mandatory-script-verify-flag",
            _ => self.replacement_code(),
        }
    }

    /// Returns the code of a failed replacement, with Core's suffix for sibling eviction.
    const fn replacement_code(&self) -> &'static str {
        match self {
            Self::InsufficientFee(error) if error.is_sibling_eviction() => {
                "insufficient fee (including sibling eviction)"
            }
            Self::InsufficientFee(_) => "insufficient fee",
            Self::TooManyReplacements {
                sibling_eviction: true,
                ..
            } => "too many potential replacements (including sibling eviction)",
            Self::TooManyReplacements { .. } => "too many potential replacements",
            Self::ReplacementAddsUnconfirmed {
                sibling_eviction: true,
                ..
            } => "replacement-adds-unconfirmed (including sibling eviction)",
            _ => "replacement-adds-unconfirmed",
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

    /// Returns whether exactly this transaction is in the mempool, so that sending it again is no
    /// error.
    #[must_use]
    pub const fn is_known(&self) -> bool {
        matches!(self, Self::AlreadyInMempool)
    }

    /// Returns the transactions that it waits for, if it may be an orphan.
    #[must_use]
    pub fn missing_parents(&self) -> Option<&[Txid]> {
        match self {
            Self::MissingInputs { parents } => Some(parents),
            _ => None,
        }
    }

    /// Returns the class of the rejection.
    #[must_use]
    pub const fn class(&self) -> RejectionClass {
        match self {
            Self::Transaction(
                TransactionError::PrematureSpendOfCoinbase { .. }
                | TransactionError::Stake(StakeError::Locked { .. } | StakeError::NotLiable),
            )
            | Self::NonFinal { .. }
            | Self::NonBip68Final => RejectionClass::Premature,
            Self::Transaction(_) | Self::Coinbase | Self::SpendsConflictingTx { .. } => {
                RejectionClass::Consensus
            }
            Self::Script {
                is_witness_stripped: true,
                ..
            }
            | Self::NonStandardWitness { .. } => RejectionClass::Witness,
            Self::Script {
                is_mandatory: true, ..
            } => RejectionClass::Consensus,
            Self::MissingInputs { .. } => RejectionClass::MissingInputs,
            Self::AlreadyInMempool | Self::SameNonWitnessData | Self::AlreadyKnown => {
                RejectionClass::Conflict
            }
            Self::MinRelayFee {
                by_package: true, ..
            }
            | Self::MempoolMinFee { .. }
            | Self::MempoolFull
            | Self::InsufficientFee(_) => RejectionClass::Reconsiderable,
            _ => RejectionClass::Policy,
        }
    }
}
