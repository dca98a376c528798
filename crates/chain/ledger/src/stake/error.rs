//! The rules of stake as errors with stable codes.

use synod_seal::{EvidenceError, SealError};

/// Why a transaction or a coinbase is refused under the rules of stake.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum StakeError {
    /// A witness does not have three items, or one is longer than 20,000 bytes.
    #[error("a stake output's witness must have three items of at most 20,000 bytes")]
    Witness,
    /// The tag is unknown, or the output cannot be spent this way.
    #[error("the stake output cannot be spent this way")]
    Tag,
    /// Stake outputs are spent in different ways by one transaction.
    #[error("all stake inputs of a transaction must have the same tag")]
    Mixed,
    /// The key is not the owner's.
    #[error("the key is not the owner's")]
    Owner,
    /// The signature is not in strict form with the hash type ALL, or not the key's.
    #[error("the owner's signature is not valid")]
    Signature,
    /// More than the fee cap is lost on the way.
    #[error("the transaction deducts more than the fee cap from the stake")]
    Value,
    /// The unbonding time is not over.
    #[error("the stake is unbonding for {left} more blocks")]
    Locked {
        /// Blocks that are missing.
        left: u32,
    },
    /// The statements prove nothing.
    #[error(transparent)]
    Evidence(#[from] EvidenceError),
    /// The statements are evidence against another key.
    #[error("the evidence is against another key")]
    EvidenceKey,
    /// The stake did not back the offense, is past its unbonding period, or is too recent to be dated.
    #[error(
        "the stake did not back the key at the offense, is past its unbonding period, or has too few confirmations"
    )]
    NotLiable,
    /// Stake that stays bonded loses value or is split too often.
    #[error(
        "unless all of it is unbonded, stake must keep its whole amount, in outputs of at least the minimum; pay the fee from other coins, add at most one stake output, and under pos fill each bonded output from one input"
    )]
    Move,
    /// A delegation is unconfirmed, or still liable for its former key.
    #[error(
        "a delegation can be redelegated once it is confirmed, and again after one unbonding period"
    )]
    Redelegation,
    /// Policy: the registration would not count.
    #[error(
        "the validator key has another owner; delegate to it instead, or if it is yours, see `synod-validator key prove --help`"
    )]
    KeyOwned,
    /// Policy: the proof would not count.
    #[error(
        "the ownership proof is for another key, owner or chain, or the chain does not have the stake amendment yet"
    )]
    Proof,
    /// Too little of the penalty is burned.
    #[error("the transaction burns less than the penalty minus the reporter's reward")]
    Burn,
    /// Too little is kept for the owner.
    #[error("the remaining stake is not returned to its owner")]
    Rest,
    /// A registration has no anchor of its delegate before it, or too little coins.
    #[error(
        "a registration needs its delegate's anchor in output 0, and the minimum bond; a commission needs rules version 2"
    )]
    Registration,
    /// A bonded output has no delegate.
    #[error("a bonded output has no delegate")]
    Delegate,
    /// The sum of amounts leaves the money range.
    #[error("the stake amounts exceed the money range")]
    Range,
}

impl StakeError {
    /// Returns the stable code.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Witness => "bad-stake-witness",
            Self::Tag => "bad-stake-tag",
            Self::Mixed => "bad-stake-mixed",
            Self::Owner => "bad-stake-owner",
            Self::Signature => "bad-stake-signature",
            Self::Value => "bad-stake-value",
            Self::Locked { .. } => "bad-stake-locked",
            Self::Evidence(error) => error.code(),
            Self::EvidenceKey => "bad-evidence-delegate",
            Self::NotLiable => "bad-slash-not-liable",
            Self::Move => "bad-stake-move",
            Self::Redelegation => "bad-stake-redelegation",
            Self::KeyOwned => "bad-stake-key-owned",
            Self::Proof => "bad-stake-proof",
            Self::Burn => "bad-slash-burn",
            Self::Rest => "bad-slash-rest",
            Self::Registration => "bad-stake-registration",
            Self::Delegate => "bad-stake-delegate",
            Self::Range => "bad-stake-range",
        }
    }
}

/// Why a coinbase is refused where blocks are sealed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SealRuleError {
    /// The seal is missing, malformed, or the nonce is not canonical.
    #[error(transparent)]
    Seal(#[from] SealError),
    /// The seal is of another engine than the chain spec's.
    #[error("the seal belongs to another engine")]
    Mode,
    /// The block's time is not that of its seal's slot.
    #[error("the block's time does not match its slot")]
    Slot,
    /// The coinbase bonds coins past the bootstrap.
    #[error("a coinbase cannot bond coins")]
    CoinbaseStake,
    /// A bootstrap coinbase lacks the bond that the chain spec fixes.
    #[error("the bootstrap coinbase does not create its bond")]
    CoinbaseBond,
    /// The coinbase has no pool record, states a wrong balance, or pays more than that.
    #[error("the coinbase does not account for the reward pool")]
    Pool,
}

impl SealRuleError {
    /// Returns the stable code.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Seal(error) => error.code(),
            Self::Mode => "bad-seal-mode",
            Self::Slot => "bad-seal-slot",
            Self::CoinbaseStake => "bad-cb-stake",
            Self::CoinbaseBond => "bad-cb-bond",
            Self::Pool => "bad-cb-pool",
        }
    }
}
