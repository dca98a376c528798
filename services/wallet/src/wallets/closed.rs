//! Cached summaries of closed wallets, so that listing them and finding their work opens none.

use std::{os::unix::fs::MetadataExt as _, sync::Arc, time::SystemTime};

use synod_api::wallet::WalletBody;
use synod_service::ApiError;
use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_hot::store::{Store, Work};
use synod_wallet_offline::home::{DATABASE_ENDING, KEYSTORE_ENDING, WATCH_ONLY_ENDING, WalletKind};

use super::{Wallets, registry::Registry};
use crate::{
    bodies::{describe_wallet, wallet_body},
    error::of_hot,
};

/// The inode and modification time of each file of a wallet. The command line may change a closed wallet at any time.
pub(super) type FileVersion = [Option<(u64, SystemTime)>; 4];

/// The summary of a closed wallet.
#[derive(Debug)]
pub(super) struct ClosedWallet {
    body: WalletBody,
    pub(super) work: Vec<Work>,
    pub(super) version: FileVersion,
    /// Whether it was found in the directory in this state, rather than closed by this service.
    pub(super) is_discovered: bool,
}

impl Wallets {
    /// Describes a wallet without opening it, and without counting that as a use.
    pub(crate) async fn describe(&self, name: &str) -> Result<WalletBody, ApiError> {
        let mut registry = self.registry.lock().await;
        let Some(entry) = registry.open.get(name) else {
            return Ok(self.inspect(&mut registry, name).await?.body.clone());
        };
        let wallet = Arc::clone(&entry.wallet);
        drop(registry);
        wallet_body(&wallet).await
    }

    /// Returns the summary of a closed wallet, which is read again if its files have changed.
    pub(super) async fn inspect<'a>(
        &self,
        registry: &'a mut Registry,
        name: &str,
    ) -> Result<&'a ClosedWallet, ApiError> {
        let cached = registry.closed.get(name);
        if cached.is_none_or(|closed| closed.version != self.file_version(name)) {
            let access = self.read_access(registry, name)?;
            let mut closed = self
                .read_closed(name, &access.descriptors, access.wallet_kind)
                .await?;
            closed.is_discovered = true;
            registry.closed.insert(name.to_owned(), closed);
        }
        Ok(&registry.closed[name])
    }

    pub(super) async fn read_closed(
        &self,
        name: &str,
        descriptors: &Descriptors,
        kind: WalletKind,
    ) -> Result<ClosedWallet, ApiError> {
        let version = self.file_version(name);
        let summary = Store::summary(&Store::path(self.home.dir(), name))
            .await
            .map_err(|error| of_hot(error.into()))?;
        Ok(ClosedWallet {
            body: describe_wallet(
                name,
                descriptors,
                kind == WalletKind::WatchOnly,
                summary.height,
            )?,
            work: summary.work,
            version,
            is_discovered: false,
        })
    }

    pub(super) fn file_version(&self, name: &str) -> FileVersion {
        [
            KEYSTORE_ENDING,
            WATCH_ONLY_ENDING,
            DATABASE_ENDING,
            ".sqlite-wal",
        ]
        .map(|ending| {
            let metadata = self
                .home
                .dir()
                .join(format!("{name}{ending}"))
                .metadata()
                .ok()?;
            Some((metadata.ino(), metadata.modified().ok()?))
        })
    }
}
