//! Why a contract spend fails.

use synod_wallet_core::{
    ErrorKind,
    bitcoin::{Txid, hashes::sha256},
    contract::ContractError,
    payment_text::PaymentTextError,
};

use super::OtherAccount;
use crate::{explorer::ExplorerError, hot::HotError};

/// Why a contract's coins were not spent.
#[derive(Debug, thiserror::Error)]
pub enum SpendError {
    /// The wallet or the explorer failed.
    #[error(transparent)]
    Wallet(HotError),
    /// The contract lacks the branch, or the transaction cannot be built.
    #[error(transparent)]
    Contract(#[from] ContractError),
    /// The recipient is malformed.
    #[error(transparent)]
    Recipient(#[from] PaymentTextError),
    /// The recipient has an amount.
    #[error("this address gets all that remains of the contract's coins; remove its amount")]
    RecipientAmount,
    /// The contract has no coins; with the unconfirmed transaction that spends them, if there is one.
    #[error("the contract holds no coins")]
    Empty(Option<Txid>),
    /// No branch has a key of the wallet.
    #[error("this wallet has no key of the contract")]
    Foreign,
    /// The wallet's seed words have a key of the contract in another account.
    #[error("{0}")]
    OtherAccount(OtherAccount),
    /// The caller has to choose among these branches.
    #[error("several branches are open: {}", .0.join(", "))]
    SeveralBranches(Vec<String>),
    /// No branch takes a given secret.
    #[error(
        "this is not the contract's secret: it has SHA256 {hash}, and the contract needs {wanted}"
    )]
    WrongSecret {
        /// The hash of the given secret.
        hash: sha256::Hash,
        /// A description of the contract's hashes.
        wanted: String,
    },
    /// The wallet's branches are closed; with a line for each that says why.
    #[error("{}", .0.join("\n"))]
    Closed(Vec<String>),
    /// The claim would be the first to reveal a secret that was made here, and might not get the coins; with the reason.
    #[error("this claim would publish your secret, but {0}")]
    UnsafeClaim(String),
    /// This transaction reveals secrets, so it was not stored. It may have reached the network.
    #[error("{1}")]
    MaybeSent(Txid, ExplorerError),
    /// This transaction is stored, and has not reached the network.
    #[error("{1}")]
    Unsent(Txid, ExplorerError),
}

impl SpendError {
    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Wallet(e) => e.code(),
            Self::Contract(e) => e.code(),
            Self::Recipient(e) => e.code(),
            Self::RecipientAmount => "recipient-malformed",
            Self::Empty(_) => "contract-empty",
            Self::Foreign | Self::OtherAccount(_) => "contract-foreign",
            Self::SeveralBranches(_) => "contract-branch-choice",
            Self::WrongSecret { .. } => "contract-secret-wrong",
            Self::Closed(_) => "contract-closed",
            Self::UnsafeClaim(_) => "contract-unsafe-claim",
            Self::MaybeSent(_, e) | Self::Unsent(_, e) => e.code(),
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Wallet(e) => e.kind(),
            Self::Contract(e) => e.kind(),
            Self::Recipient(e) => e.kind(),
            Self::RecipientAmount | Self::SeveralBranches(_) => ErrorKind::Usage,
            Self::Empty(_) => ErrorKind::InsufficientFunds,
            Self::Foreign
            | Self::OtherAccount(_)
            | Self::WrongSecret { .. }
            | Self::Closed(_)
            | Self::UnsafeClaim(_) => ErrorKind::Refused,
            Self::MaybeSent(_, e) | Self::Unsent(_, e) => e.kind(),
        }
    }
}

impl<E> From<E> for SpendError
where
    HotError: From<E>,
{
    fn from(error: E) -> Self {
        Self::Wallet(error.into())
    }
}
