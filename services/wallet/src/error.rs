//! Errors as problem documents. An error's kind decides its status (`refusal`), unless it has a problem type of its own.

mod contracts;
mod operations;
mod refusal;
mod wallet;

use std::time::Duration;

use axum::http::StatusCode;
use synod_service::ApiError;
use synod_wallet_core::{
    descriptors::DescriptorError,
    keystore::{KeystoreError, PrivateFileError},
};
use synod_wallet_offline::exit::Failure;

pub(crate) use self::contracts::{of_contract, of_contract_failure};
pub(crate) use self::refusal::HELD;
use self::refusal::{LIST_WALLETS, Refusal};
pub(crate) use self::wallet::of_hot_without_blocks;
pub use self::{
    contracts::of_spend,
    operations::{of_record, of_reserves, of_staking, of_sweep},
    wallet::of_hot,
};
use super::WalletsError;
use crate::problems::{NameProblem, UnlockProblem};

/// How a wallet of several signers pays.
const SHARED_PAYMENT: &str = "A multisig wallet pays with a PSBT: POST /v1/wallets/{name}/psbts creates it, .../psbts/sign signs it with each signer's wallet, /v1/psbts/combine combines the copies, and /v1/psbts/finalize sends it.";

impl From<WalletsError> for ApiError {
    fn from(error: WalletsError) -> Self {
        match error {
            WalletsError::Home(failure) => of_failure(&failure),
            WalletsError::NotFound(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint(LIST_WALLETS)
            }
            WalletsError::Seeded(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint("POST /v1/wallets creates a wallet with files of its own.")
            }
            WalletsError::NoKeystore(_) => {
                Self::new(StatusCode::NOT_FOUND, "wallet-not-found", error.to_string())
                    .with_hint("POST /v1/wallets/{name}/psbts creates a PSBT to sign where its keys are.")
            }
            WalletsError::NameTaken(_)
            | WalletsError::Keystore(KeystoreError::File(PrivateFileError::Exists(_))) => {
                NameProblem::Exists.error("A wallet with this name already exists.")
            }
            WalletsError::Keystore(error) => Refusal::new(error.kind(), error.code(), &error).into(),
            WalletsError::Mnemonic(error) => Self::internal(error),
            WalletsError::Descriptor(error @ DescriptorError::SeveralSigners) => {
                Self::unprocessable(error.code(), error.to_string()).with_hint(SHARED_PAYMENT)
            }
            WalletsError::Descriptor(error) => Self::unprocessable(error.code(), error.to_string()),
            WalletsError::Hot(error) => of_hot(error),
            WalletsError::Locked => Self::conflict("wallet-locked", error.to_string()).with_hint(
                "POST /v1/wallets/{name}/unlock with its passphrase unlocks it; POST /v1/wallets/{name}/psbts creates a PSBT to sign elsewhere.",
            ),
            WalletsError::Unconfirmed(_) => Self::conflict("not-confirmed", error.to_string())
                .with_hint("POST /v1/wallets/{name}/backup saves all of this; ?confirmed=true deletes the wallet."),
            WalletsError::TooManyAttempts(wait) => {
                // The header counts whole seconds.
                let wait = Duration::from_secs(wait.as_secs() + 1);
                UnlockProblem::TooManyAttempts
                    .error(error.to_string())
                    .with_retry_after(wait)
                    .with_hint("Retry after the time in Retry-After. The command line is not rate-limited.")
            }
            WalletsError::Unsettled => Self::unavailable(error.to_string()),
            WalletsError::TooMany => Self::overloaded("Too many wallets are in use at once."),
            WalletsError::Background(reason) => Self::internal(reason),
        }
    }
}

/// Converts an error of the code that the service shares with the offline commands: wallet files, signers and parsers.
pub(crate) fn of_failure(failure: &Failure) -> ApiError {
    Refusal::from(failure).into()
}
