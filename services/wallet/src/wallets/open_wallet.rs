//! One open wallet of the service.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering},
};

use synod_api::wallet::raw::WalletState;
use synod_service::{EventLog, Shutdown};
use synod_wallet_core::{
    descriptors::DescriptorError,
    keys::AccountKeys,
    wallet::{Funding, RawCoin},
};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{AccountIndex, BatchOptions, HotWallet, Order, Paid, RawEntry},
};
use synod_wallet_offline::home::WalletKind;
use tokio::sync::Mutex;

use super::{
    WalletsError, name_locks::NameLocks, refresh::SyncState, reporter::Reporter, steps::Backlog,
    unlocked::KeySlot,
};
use crate::{feed::Feed, listings::Listings, records::MergeQueue, webhooks::Webhooks};

/// One open wallet.
#[derive(Debug)]
pub struct OpenWallet {
    /// The checksum of its descriptor, which each request with a wallet token compares.
    pub(super) checksum: String,
    pub(super) hot: HotWallet,
    pub(super) birthday: u32,
    pub(super) wallet_kind: WalletKind,
    /// Whether its payments leave nothing to chance.
    pub(super) is_repeatable: bool,
    /// See [`Funding::is_independent`].
    pub(super) is_independent: bool,
    pub(super) unlocked: KeySlot,
    pub(super) synced: Mutex<SyncState>,
    pub(super) feed: Arc<Feed>,
    /// Set when a payment stays unsent. It is separate from `synced`, which is locked while a sync waits for the explorer: the
    /// response to a payment must not wait for that.
    pub(super) needs_sync: AtomicBool,
    pub(super) backlog: Backlog,
    /// Held by the payment that polls for the next block.
    pub(crate) block_poll: Mutex<()>,
    pub(crate) merge_queue: MergeQueue,
    /// The idempotency keys of the requests that are running.
    pub(crate) request_locks: NameLocks,
    pub(crate) outputs: Listings<WalletState, RawCoin>,
    pub(crate) transactions: Listings<(), RawEntry>,
    /// Created for the first subscriber.
    pub(super) watch: OnceLock<EventLog>,
    /// Locked after `synced`.
    pub(super) reporter: Mutex<Reporter>,
    /// Locked before `reporter`.
    pub(super) account_index: Mutex<AccountIndex>,
    pub(super) has_webhooks: AtomicBool,
    pub(super) webhooks: Arc<Webhooks>,
    /// Ends streams when the wallet is renamed or deleted.
    pub(super) closed: Shutdown,
}

impl OpenWallet {
    /// Returns the wallet.
    pub fn hot(&self) -> &HotWallet {
        &self.hot
    }

    /// Returns whether the wallet is watch-only.
    pub fn is_watch_only(&self) -> bool {
        self.wallet_kind == WalletKind::WatchOnly
    }

    /// Returns the unlocked keys.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; when several signers share the wallet.
    pub(crate) fn keys(&self) -> Result<Arc<AccountKeys>, WalletsError> {
        if self.hot.descriptors().multisig().is_some() {
            return Err(DescriptorError::SeveralSigners.into());
        }
        Ok(self.unlocked()?.keys)
    }

    /// Returns how it pays a batch.
    pub(crate) fn batch_options(&self, is_dry_run: bool) -> BatchOptions {
        BatchOptions {
            is_repeatable: self.is_repeatable,
            is_psbt: self.is_watch_only(),
            is_dry_run,
        }
    }

    /// Adds the wallet's own settings for coin selection, which are not part of a request.
    pub(crate) fn configure_funding(&self, funding: &mut Funding) {
        funding.is_repeatable = self.is_repeatable;
        funding.is_independent = self.is_independent;
    }

    /// Pays an order with the unlocked keys (see [`HotWallet::pay_order`]).
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; as [`HotWallet::pay_order`].
    pub async fn pay(
        &self,
        explorer: &Explorer,
        order: &Order,
        deadline: impl Future<Output = ()>,
    ) -> Result<Paid, WalletsError> {
        let keys = self.keys()?;
        let paid = self
            .hot
            .pay_order(keys.as_ref(), Some(explorer), order, deadline);
        Ok(self.announce_payment(paid.await?).await)
    }

    /// Publishes events, and forces the next sync if the payment is unsent.
    pub(crate) async fn announce_payment(&self, paid: Paid) -> Paid {
        if paid.unsent.is_some() {
            self.needs_sync.store(true, Ordering::Relaxed);
        }
        self.announce_changes(None).await;
        paid
    }
}
