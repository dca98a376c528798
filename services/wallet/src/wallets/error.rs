//! Errors in opening, creating or using a wallet of the service.

use std::time::Duration;

use synod_wallet_core::{
    descriptors::DescriptorError, keystore::KeystoreError, mnemonic::MnemonicError,
};
use synod_wallet_hot::hot::HotError;
use synod_wallet_offline::{exit::Failure, home::WalletName};

/// Why a wallet could not be opened, made or used.
#[derive(Debug, thiserror::Error)]
pub enum WalletsError {
    /// There is no wallet of this name.
    #[error("wallet '{0}' not found")]
    NotFound(String),
    /// The wallet was opened from a network's seed.
    #[error(
        "wallet '{0}' belongs to its network and has no files: it needs no unlocking, and cannot be locked, backed up, renamed or deleted"
    )]
    Seeded(String),
    /// The wallet has no keystore to unlock.
    #[error("wallet '{0}' has no keystore to unlock: it is watch-only or shared")]
    NoKeystore(String),
    /// The wallet's name or one of its files is bad.
    #[error(transparent)]
    Home(#[from] Failure),
    /// The keystore refused.
    #[error(transparent)]
    Keystore(#[from] KeystoreError),
    /// Another wallet has the name.
    #[error("wallet '{}' already exists", .0.as_str())]
    NameTaken(WalletName),
    /// The seed words could not be made.
    #[error(transparent)]
    Mnemonic(#[from] MnemonicError),
    /// The descriptors are not supported.
    #[error(transparent)]
    Descriptor(#[from] DescriptorError),
    /// The wallet refused or failed.
    #[error(transparent)]
    Hot(#[from] HotError),
    /// The wallet's keys are not unlocked here, or it has none.
    #[error("the wallet is locked, or its keys are not in this service")]
    Locked,
    /// The passphrase was wrong too often of late; with the time until it may be tried again.
    #[error("too many wrong passphrases")]
    TooManyAttempts(Duration),
    /// No consistent balance could be read.
    #[error("the wallet's stake or contracts changed during each read; try again")]
    Unsettled,
    /// The limit of open wallets is reached, and all are in use.
    #[error("too many wallets are open")]
    TooMany,
    /// The wallet holds what would be lost for good.
    #[error("deleting the wallet permanently loses: {}", .0.join("; "))]
    Unconfirmed(Vec<String>),
    /// Work on the blocking pool broke.
    #[error("background work failed: {0}")]
    Background(String),
}

impl WalletsError {
    /// Returns whether another process holds the wallet's database, and the wait for it has timed out.
    pub fn is_held(&self) -> bool {
        matches!(self, Self::Hot(error) if error.is_held())
    }
}
