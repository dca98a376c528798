//! Why a stake request fails.

use synod_wallet_core::{
    ErrorKind,
    bitcoin::OutPoint,
    descriptors::DescriptorError,
    stake::{Delegate, StakeError},
};

use crate::hot::HotError;

/// Why a stake request failed.
#[derive(Debug, thiserror::Error)]
pub enum StakingError {
    /// The wallet or the explorer failed.
    #[error(transparent)]
    Wallet(HotError),
    /// The wallet's descriptors do not allow the operation.
    #[error(transparent)]
    Descriptor(#[from] DescriptorError),
    /// A part of a registration is malformed.
    #[error(transparent)]
    Malformed(#[from] StakeError),
    /// A name selects no key; these delegate hashes have it.
    #[error(
        "anyone can register this name, so it selects no validator; ask the operator which of these keys is theirs: {0}"
    )]
    UnprovenName(String),
    /// The consensus engine has no stake.
    #[error("this network has no stake: its consensus engine is neither pos nor dpos")]
    NoStake,
    /// This output is unbonding until this block.
    #[error("{0} is unbonding and cannot be withdrawn before block {1}")]
    Locked(OutPoint, u32),
    /// This delegation is unconfirmed, or liable for its former key, until this block.
    #[error(
        "{0} cannot be redelegated before block {1}: a delegation moves once it is confirmed, and at most once per unbonding period"
    )]
    Unmovable(OutPoint, u32),
    /// No stake or reward has passed its unbonding period. If any is unbonding, this block is the first that can withdraw some.
    #[error("no stake can be withdrawn yet{}", .0.map_or_else(String::new, |it| format!(", and none before block {it}")))]
    NothingFree(Option<u32>),
    /// A registration declares a commission under stake rules version 1.
    #[error(
        "this network has no commissions, because its proposers keep all rewards; leave the commission at 0"
    )]
    NoCommission,
    /// A registration has a proof of ownership before the stake amendment.
    #[error("this network accepts no proof until it has the stake amendment; leave the proof out")]
    NoProof,
    /// The proof of a registration does not name the wallet on this chain.
    #[error(
        "the proof is for another owner or network; make one with `synod-validator key prove` for the owner that `stake status` shows"
    )]
    WrongProof,
    /// The amount to unbond is out of range.
    #[error("cannot unbond {wanted_sat} sat (expected 1 to the {bonded_sat} sat that are bonded)")]
    Amount {
        /// The requested amount.
        wanted_sat: u64,
        /// The selected stake.
        bonded_sat: u64,
    },
    /// Nothing is bonded to this key.
    #[error("this wallet has no bonded stake with {0}")]
    NotBonded(Delegate),
    /// A named output is not stake of the wallet.
    #[error("{0} is not an unspent stake output of this wallet")]
    UnknownOutput(OutPoint),
    /// There is nothing to renew.
    #[error("this wallet has no registration")]
    NoRegistration,
    /// A renewal does not say which registration it changes.
    #[error("this wallet has several registrations; name the one to renew")]
    SeveralRegistrations,
    /// A renewal names other stake.
    #[error("{0} is not a registration")]
    NotRegistration(OutPoint),
    /// An unbonding selects both this vote and a bond.
    #[error("the vote {0} could be slashed if it were unbonded with a bond; withdraw it first")]
    VoteWithBond(OutPoint),
    /// The stake would go to a slashed key.
    #[error("the key {0} was slashed and can never validate again")]
    SlashedValidator(Delegate),
    /// Unbonding this output before this block would make it slashable.
    #[error(
        "the key of {0} was slashed; unbonding before block {1} lets anyone slash it with the same evidence"
    )]
    EarlyUnbonding(OutPoint, u32),
    /// The stake would go to a key without a registration.
    #[error("the explorer lists no validator with the key {0}")]
    UnknownValidator(Delegate),
    /// A bond names the key of another wallet, and has no proof or comes after that wallet's.
    #[error(
        "another wallet has registered the key {0}; delegate to it, or add a proof that you hold it, unless that wallet has given one"
    )]
    OwnedValidator(Delegate),
    /// The unbonding would leave the network without a validator.
    #[error("this is the last active validator; wait until another one is active")]
    LastValidator,
}

impl StakingError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Wallet(e) => e.code(),
            Self::Descriptor(e) => e.code(),
            Self::Malformed(e) => e.code(),
            Self::UnprovenName(_) => StakeError::Delegate.code(),
            Self::NoStake => "no-stake",
            Self::Locked(..) | Self::Unmovable(..) => "stake-locked",
            Self::NoCommission => StakeError::Commission.code(),
            Self::NoProof | Self::WrongProof => StakeError::Proof.code(),
            Self::NothingFree(_) => "nothing-free",
            Self::Amount { .. } => "stake-amount",
            Self::NotBonded(_)
            | Self::UnknownOutput(_)
            | Self::NoRegistration
            | Self::SeveralRegistrations => "stake-unknown",
            Self::NotRegistration(_) | Self::VoteWithBond(_) => "stake-way",
            Self::SlashedValidator(_) | Self::EarlyUnbonding(..) => "validator-slashed",
            Self::UnknownValidator(_) => "validator-unknown",
            Self::OwnedValidator(_) => "validator-owned",
            Self::LastValidator => "last-validator",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Wallet(e) => e.kind(),
            Self::Descriptor(e) => e.kind(),
            Self::Malformed(_)
            | Self::UnprovenName(_)
            | Self::Amount { .. }
            | Self::NoCommission
            | Self::NoProof
            | Self::WrongProof => ErrorKind::Usage,
            Self::NothingFree(_)
            | Self::NotBonded(_)
            | Self::UnknownOutput(_)
            | Self::NoRegistration
            | Self::SeveralRegistrations => ErrorKind::NotFound,
            Self::NotRegistration(_) | Self::VoteWithBond(_) => ErrorKind::Refused,
            Self::NoStake
            | Self::Locked(..)
            | Self::Unmovable(..)
            | Self::SlashedValidator(_)
            | Self::EarlyUnbonding(..)
            | Self::UnknownValidator(_)
            | Self::OwnedValidator(_)
            | Self::LastValidator => ErrorKind::Conflict,
        }
    }
}

impl<E> From<E> for StakingError
where
    HotError: From<E>,
{
    fn from(error: E) -> Self {
        Self::Wallet(error.into())
    }
}
