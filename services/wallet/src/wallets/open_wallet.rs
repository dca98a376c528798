//! One open wallet of the service: paying and syncing.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use synod_api::wallet::raw::WalletState;
use synod_service::Shutdown;
use synod_wallet_core::{
    descriptors::DescriptorError,
    keys::AccountKeys,
    wallet::{Funding, RawCoin, RawTransaction},
};
use synod_wallet_hot::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order, Paid, PayRequest},
};
use synod_wallet_offline::home::WalletKind;
use tokio::sync::Mutex;

use super::{WalletsError, events::WalletEvents, unlocked::KeySlot};
use crate::listings::Listings;

/// With an explorer that does not notify of changes, a wallet that was synced this recently is not synced
/// again before it is read.
pub const SYNC_AGE: Duration = Duration::from_millis(200);

/// One open wallet.
#[derive(Debug)]
pub struct OpenWallet {
    pub(super) hot: HotWallet,
    pub(super) birthday: u32,
    pub(super) wallet_kind: WalletKind,
    /// Whether its payments leave nothing to chance.
    pub(super) is_repeatable: bool,
    pub(super) unlocked: KeySlot,
    pub(super) synced: Mutex<Option<LastSync>>,
    /// Set when a payment stays unsent. It is separate from `synced`, which is locked while a sync waits for the explorer: the
    /// response to a payment must not wait for that.
    pub(super) needs_sync: AtomicBool,
    pub(crate) outputs: Listings<WalletState, RawCoin>,
    pub(crate) transactions: Listings<(), RawTransaction>,
    /// Created for the first subscriber.
    pub(super) watch: OnceLock<WalletEvents>,
    /// Ends streams when the wallet is renamed or deleted.
    pub(super) closed: Shutdown,
}

/// The last sync of a wallet.
#[derive(Debug)]
pub(super) struct LastSync {
    at: Instant,
    /// What the explorer showed then, as its state.
    shown: Option<String>,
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

    /// Returns how a payment without funding options selects its coins.
    pub(crate) fn funding(&self) -> Funding {
        Funding {
            is_repeatable: self.is_repeatable,
            ..Funding::default()
        }
    }

    /// Returns the order that builds a payment of this wallet.
    pub fn payment(&self, mut request: PayRequest) -> Order {
        request.funding.is_repeatable = self.is_repeatable;
        request.order()
    }

    /// Pays an order with the unlocked keys (see [`HotWallet::pay_order`]).
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys; as [`HotWallet::pay`].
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

    /// Syncs the wallet, unless the explorer's state is unchanged since the last sync.
    ///
    /// # Errors
    /// When a request to the explorer fails.
    pub async fn refresh(&self, explorer: &Explorer) -> Result<(), WalletsError> {
        let requested = Instant::now();
        let mut synced = self.synced.lock().await;
        if self.needs_sync.swap(false, Ordering::Relaxed) {
            *synced = None;
        }
        if let Some(last) = &*synced {
            let is_current = match &last.shown {
                // Callers that have waited together share one sync.
                _ if last.at > requested => true,
                Some(_) => {
                    let state = explorer.state(None, Duration::ZERO).await;
                    state.map_err(HotError::from)? == last.shown
                }
                None => explorer.is_plain() && last.at.elapsed() < SYNC_AGE,
            };
            if is_current {
                return Ok(());
            }
        }
        // A sync that breaks off leaves the wallet to be synced again.
        *synced = None;
        let at = Instant::now();
        let shown = self.hot.refresh(explorer).await?;
        self.announce_changes(Some(explorer)).await;
        *synced = Some(LastSync { at, shown });
        Ok(())
    }
}
