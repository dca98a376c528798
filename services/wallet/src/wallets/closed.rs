//! Cached summaries of closed wallets, so that listing them and finding their work opens none.

use std::{os::unix::fs::MetadataExt as _, sync::Arc, time::SystemTime};

use synod_api::wallet::WalletBody;
use synod_service::ApiError;
use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_hot::store::{Store, Work};
use synod_wallet_offline::home::{DATABASE_ENDING, KEYSTORE_ENDING, WATCH_ONLY_ENDING, WalletKind};

use super::{OpenWallet, Wallets};
use crate::{
    bodies::{describe_wallet, wallet_body},
    error::of_hot,
};

/// The inode and modification time of each file of a wallet. The command line may change a closed wallet at any time.
pub(super) type FileVersion = [Option<(u64, SystemTime)>; 4];

/// The summary of a closed wallet.
#[derive(Debug, Clone)]
pub(super) struct ClosedWallet {
    pub(super) body: WalletBody,
    pub(super) work: Vec<Work>,
    pub(super) version: FileVersion,
    /// Whether it was found in the directory in this state, rather than closed by this service.
    pub(super) is_discovered: bool,
    /// Whether background work could not open it, because another process holds it.
    pub(super) is_held: bool,
}

/// A wallet as [`Wallets::inspect`] found it.
pub(super) enum Inspected {
    Open(Arc<OpenWallet>),
    Closed(Box<ClosedWallet>),
}

impl Wallets {
    /// Describes a wallet without opening it, and without counting that as a use.
    pub(crate) async fn describe(&self, name: &str) -> Result<WalletBody, ApiError> {
        if let Some(body) = self.saved_summary(name).await {
            return Ok(body);
        }
        match self.inspect(name).await {
            Ok(Inspected::Open(wallet)) => wallet_body(&wallet).await,
            Ok(Inspected::Closed(closed)) => Ok(closed.body),
            // One damaged database must not fail the list of all wallets. The next scan logs it.
            Err(_) => {
                let access = self.read_access(&*self.registry.lock().await, name)?;
                let watch_only = access.wallet_kind == WalletKind::WatchOnly;
                describe_wallet(name, &access.descriptors, watch_only, None)
            }
        }
    }

    /// Returns an open wallet, or the summary of a closed one, which is read again if its files have changed.
    pub(super) async fn inspect(&self, name: &str) -> Result<Inspected, ApiError> {
        if let Some(cached) = self.cached(name).await {
            return Ok(cached);
        }
        let _name = self.name_locks.lock(name).await;
        if let Some(cached) = self.cached(name).await {
            return Ok(cached);
        }
        let access = self.read_access(&*self.registry.lock().await, name)?;
        let mut closed = self
            .read_closed(name, &access.descriptors, access.wallet_kind)
            .await?;
        closed.is_discovered = true;
        let mut registry = self.registry.lock().await;
        registry.closed.insert(name.to_owned(), closed.clone());
        Ok(Inspected::Closed(Box::new(closed)))
    }

    async fn cached(&self, name: &str) -> Option<Inspected> {
        let registry = self.registry.lock().await;
        if let Some(entry) = registry.open.get(name) {
            return Some(Inspected::Open(Arc::clone(&entry.wallet)));
        }
        let closed = registry.closed.get(name)?;
        (closed.version == self.file_version(name))
            .then(|| Inspected::Closed(Box::new(closed.clone())))
    }

    pub(super) async fn read_closed(
        &self,
        name: &str,
        descriptors: &Descriptors,
        kind: WalletKind,
    ) -> Result<ClosedWallet, ApiError> {
        let version = self.file_version(name);
        let path = if self.follows_network {
            Store::last_path(self.home.dir(), name, &self.explorer).await
        } else {
            Store::path(self.home.dir(), name)
        };
        let summary = Store::summary(&path)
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
            is_held: false,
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
