//! Contract errors.

use bdk_wallet::miniscript::{
    self, AnalysisError,
    policy::{LiftError, compiler::CompilerError, concrete::PolicyError},
};

use super::{
    MAX_BRANCHES, MAX_CONTRACT_FILE_BYTES, MAX_CONTRACT_INPUTS, MAX_CONTRACT_KEYS,
    MAX_CONTRACT_SHARES, MAX_CONTRACT_TEXT_BYTES, MAX_NAME_BYTES,
};
use crate::{ErrorKind, text::displayable};

/// Why a contract was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ContractError {
    /// Neither a policy nor a miniscript.
    #[error("invalid contract: {0}")]
    Malformed(String),
    /// Longer than [`MAX_CONTRACT_TEXT_BYTES`].
    #[error("the contract is longer than the limit of {MAX_CONTRACT_TEXT_BYTES} bytes")]
    TooLong,
    /// A descriptor other than `wsh`.
    #[error("unsupported contract (expected a policy, a miniscript or a wsh(...) descriptor)")]
    Kind,
    /// A branch that needs no signature.
    #[error(
        "a branch needs no signature: anyone who sees its secret or waits long enough could spend the coins"
    )]
    Unsafe,
    /// Others could change the transaction's witness.
    #[error("the contract is malleable: third parties could modify its transactions")]
    Malleable,
    /// Beyond what nodes relay.
    #[error("the contract exceeds the size that nodes relay")]
    TooLarge,
    /// One key is used twice.
    #[error("a key is used twice; use a different key in each position")]
    RepeatedKey,
    /// Two names for one key: the names.
    #[error("{0} and {1} have the same key")]
    SameKey(String, String),
    /// Blocks and times in one branch.
    #[error("a branch mixes block and time locks, which no transaction can satisfy")]
    MixedLocks,
    /// More than [`MAX_CONTRACT_KEYS`].
    #[error("a contract has at most {MAX_CONTRACT_KEYS} keys")]
    TooManyKeys,
    /// More than [`MAX_BRANCHES`].
    #[error("the contract has more than {MAX_BRANCHES} branches")]
    TooManyBranches,
    /// A name that is too long or has other characters.
    #[error(
        "invalid name '{0}' (expected 1 to {MAX_NAME_BYTES} of a-z, digits, - and _, beginning with a letter)"
    )]
    Name(String),
    /// A name without its key.
    #[error("the key of {0} is missing")]
    KeyMissing(String),
    /// A key that the contract does not name.
    #[error("the contract has no {0}")]
    KeyUnused(String),
    /// Not a public key; with the reason.
    #[error("invalid public key: {0}")]
    Key(&'static str),
    /// A private key where a public one belongs.
    #[error("this is a private key; contracts use public keys")]
    PrivateKey,
    /// An extended public key that was not copied whole or right; with what is wrong.
    #[error("the extended public key {0}")]
    Mistyped(String),
    /// A delay that cannot be read.
    #[error(
        "invalid delay '{0}' (expected up to 65535 blocks, or minutes, hours, days or weeks up to 388 days, or a date from 1986 to 2037)"
    )]
    Delay(String),
    /// A timelock that does not protect the coins as it seems to; with the reason.
    #[error("{0}")]
    WeakTimelock(String),
    /// A template lacks a value.
    #[error("{0} is missing")]
    ValueMissing(&'static str),
    /// A template does not take a value.
    #[error("this template takes no {0}")]
    ValueUnused(&'static str),
    /// Not a SHA256 in hex.
    #[error("invalid SHA256 hash (expected 64 hex digits)")]
    Hash,
    /// A file without a secret of the right length.
    #[error("invalid secret file (expected 32 bytes or 64 hex digits)")]
    Secret,
    /// No randomness.
    #[error("the operating system's random number generator failed")]
    Random,
    /// Text that is not JSON with the header of a contract file.
    #[error("not a contract file: expected JSON with a format, a version and a network")]
    FileHeader,
    /// A contract file that is malformed or inconsistent.
    #[error("not a contract file: {0}")]
    File(String),
    /// Longer than [`MAX_CONTRACT_FILE_BYTES`].
    #[error("the contract file is larger than the limit of {MAX_CONTRACT_FILE_BYTES} bytes")]
    FileTooLong,
    /// A file of a later version.
    #[error("unsupported contract file version {0}; use the newer program that wrote it")]
    FileNewer(u64),
    /// A branch that the contract does not have.
    #[error("the contract has no branch '{name}'; it has {}", known.join(", "))]
    UnknownBranch {
        /// The requested name.
        name: String,
        /// What there is.
        known: Vec<String>,
    },
    /// The coins do not pay the fee: both in satoshis.
    #[error(
        "the contract's {sum_sat} sat do not cover the fee of {fee_sat} sat and an output above the dust limit"
    )]
    FeeAboveCoins {
        /// What the coins hold.
        sum_sat: u64,
        /// The fee.
        fee_sat: u64,
    },
    /// The coins do not pay the given amounts and the fee: all in satoshis.
    #[error(
        "the {sum_sat} sat that can be spent do not cover the given amounts of {shares_sat} sat, the fee of {fee_sat} sat and a rest above the dust limit"
    )]
    SharesAboveCoins {
        /// What the coins hold.
        sum_sat: u64,
        /// The sum of the given amounts.
        shares_sat: u64,
        /// The fee.
        fee_sat: u64,
    },
    /// A given amount that nodes do not relay.
    #[error("the amount of {share_sat} sat is below its address's dust limit of {limit_sat} sat")]
    DustShare {
        /// The amount.
        share_sat: u64,
        /// The least that the address can get.
        limit_sat: u64,
    },
    /// More than [`MAX_CONTRACT_SHARES`].
    #[error("a contract spend pays at most {MAX_CONTRACT_SHARES} given amounts")]
    TooManyShares,
    /// Given amounts, with more coins than one transaction takes. Each repeat would pay them again.
    #[error(
        "a split must spend all coins at once, but there are more than {MAX_CONTRACT_INPUTS}, or too many are unconfirmed; wait for a block, or first spend them to the contract's own address"
    )]
    SplitCoins,
    /// Given amounts that a repeat could pay from what stays in the contract, which is this many satoshis.
    #[error(
        "{0} sat would stay in the contract, from which a repeat of this split could pay the given amounts again; wait until the branch is open for all coins, and send the rest to another address"
    )]
    SplitRepeats(u64),
    /// Nothing to spend, or too many coins at once.
    #[error("a contract spend must have 1 to 100 inputs")]
    Coins,
}

impl ContractError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Malformed(_) | Self::TooLong | Self::Kind => "contract-malformed",
            Self::Unsafe => "contract-unsafe",
            Self::Malleable => "contract-malleable",
            Self::TooLarge | Self::TooManyKeys | Self::TooManyBranches => "contract-too-large",
            Self::RepeatedKey | Self::SameKey(..) => "contract-repeated-key",
            Self::MixedLocks => "contract-mixed-locks",
            Self::Name(_) => "contract-name",
            Self::KeyMissing(_) => "contract-key-missing",
            Self::KeyUnused(_) => "contract-key-unused",
            Self::Key(_) | Self::Mistyped(_) => "contract-key",
            Self::PrivateKey => "contract-private-key",
            Self::Delay(_) => "contract-delay",
            Self::WeakTimelock(_) => "weak-timelock",
            Self::ValueMissing(_) => "contract-value-missing",
            Self::ValueUnused(_) => "contract-value-unused",
            Self::Hash => "contract-hash",
            Self::Secret | Self::Random => "contract-secret",
            Self::File(_) | Self::FileHeader | Self::FileTooLong | Self::FileNewer(_) => {
                "contract-file"
            }
            Self::UnknownBranch { .. } => "contract-branch-unknown",
            Self::FeeAboveCoins { .. } | Self::SharesAboveCoins { .. } => "insufficient-funds",
            Self::DustShare { .. } => "dust",
            Self::TooManyShares => "contract-too-large",
            Self::Coins | Self::SplitCoins | Self::SplitRepeats(_) => "contract-coins",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::UnknownBranch { .. } => ErrorKind::NotFound,
            Self::FeeAboveCoins { .. } | Self::SharesAboveCoins { .. } => {
                ErrorKind::InsufficientFunds
            }
            Self::Random => ErrorKind::Internal,
            Self::WeakTimelock(_) => ErrorKind::Refused,
            Self::KeyMissing(_)
            | Self::KeyUnused(_)
            | Self::ValueMissing(_)
            | Self::ValueUnused(_)
            | Self::Delay(_)
            | Self::Name(_) => ErrorKind::Usage,
            Self::Malformed(_)
            | Self::TooLong
            | Self::Kind
            | Self::Unsafe
            | Self::Malleable
            | Self::TooLarge
            | Self::RepeatedKey
            | Self::SameKey(..)
            | Self::MixedLocks
            | Self::TooManyKeys
            | Self::TooManyBranches
            | Self::Key(_)
            | Self::PrivateKey
            | Self::Mistyped(_)
            | Self::Hash
            | Self::Secret
            | Self::FileHeader
            | Self::File(_)
            | Self::FileTooLong
            | Self::FileNewer(_)
            | Self::DustShare { .. }
            | Self::TooManyShares
            | Self::SplitCoins
            | Self::SplitRepeats(_)
            | Self::Coins => ErrorKind::InvalidData,
        }
    }

    /// Returns what the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::KeyMissing(_) => {
                Some("pass --key NAME=KEY; `synod-wallet contract key` prints a wallet's key")
            }
            Self::PrivateKey => Some("`synod-wallet contract key` prints a wallet's public key"),
            Self::RepeatedKey | Self::SameKey(..) => {
                Some("`synod-wallet contract key` prints a new key each time")
            }
            Self::Delay(_) | Self::ValueMissing("the delay") => Some("--delay 144, or --delay 30d"),
            Self::ValueMissing(_) => Some(
                "pass --hash HEX; `synod-wallet contract secret FILE` generates a secret and prints its hash",
            ),
            Self::FileHeader => {
                Some("create one with `synod-wallet contract compile CONTRACT -o FILE`")
            }
            Self::FeeAboveCoins { .. } => Some("a lower --fee-rate may be enough"),
            Self::SharesAboveCoins { .. } => {
                Some("--to gets the rest, and pays the fee; give no amount for that party")
            }
            Self::SplitRepeats(_) => {
                Some("to keep a part in the contract, give its address and that amount to --pay")
            }
            Self::WeakTimelock(_) => {
                Some("choose another timelock; --allow-weak-timelock accepts this one")
            }
            Self::Unsafe => Some("add pk(NAME) to that branch"),
            Self::Mistyped(_) => Some("copy it again in full"),
            _ => None,
        }
    }
}

impl From<miniscript::Error> for ContractError {
    fn from(error: miniscript::Error) -> Self {
        use miniscript::Error as E;
        match error {
            E::AnalysisError(reason) => match reason {
                AnalysisError::SiglessBranch => Self::Unsafe,
                AnalysisError::Malleable => Self::Malleable,
                AnalysisError::BranchExceedResouceLimits => Self::TooLarge,
                AnalysisError::RepeatedPubkeys => Self::RepeatedKey,
                AnalysisError::HeightTimelockCombination => Self::MixedLocks,
                AnalysisError::ContainsRawPkh => {
                    Self::Malformed("it has a key hash whose key is unknown".to_owned())
                }
            },
            E::CompilerError(reason) => reason.into(),
            E::PolicyError(reason) => reason.into(),
            E::LiftError(LiftError::HeightTimelockCombination) => Self::MixedLocks,
            E::LiftError(LiftError::BranchExceedResourceLimits) | E::ContextError(_) => {
                Self::TooLarge
            }
            other => Self::Malformed(displayable(&other.to_string())),
        }
    }
}

impl From<CompilerError> for ContractError {
    fn from(error: CompilerError) -> Self {
        match error {
            CompilerError::TopLevelNonSafe => Self::Unsafe,
            CompilerError::ImpossibleNonMalleableCompilation => Self::Malleable,
            CompilerError::LimitsExceeded => Self::TooLarge,
            CompilerError::PolicyError(reason) => reason.into(),
        }
    }
}

impl From<PolicyError> for ContractError {
    fn from(error: PolicyError) -> Self {
        match error {
            PolicyError::DuplicatePubKeys => Self::RepeatedKey,
            PolicyError::HeightTimelockCombination => Self::MixedLocks,
            PolicyError::EntailmentMaxTerminals => Self::TooLarge,
            other => Self::Malformed(format!("{other}: and(...) and or(...) take two arguments")),
        }
    }
}
