//! The keys of an unlocked wallet, and the timeout that locks it again.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use synod_wallet_core::{bitcoin::bip32::Xpriv, keys::AccountKeys, keystore::KeystoreKey};

use super::{OpenWallet, Wallets, WalletsError};

/// The longest time for which a wallet is unlocked where one is given; longer ones count as this (Core 28:
/// `walletpassphrase`).
pub const MAX_UNLOCKED: Duration = Duration::from_secs(100_000_000);

/// What an unlocked wallet signs with.
#[derive(Debug, Clone)]
pub(super) struct UnlockedKeys {
    pub(super) keys: Arc<AccountKeys>,
    /// Opens the keystore again, to look up and to write what was signed.
    pub(super) keystore: Option<Arc<KeystoreKey>>,
    /// Only a test wallet keeps it, for the other accounts that JSON-RPC derives.
    pub(super) test_master_key: Option<Xpriv>,
    /// When the wallet locks itself; `None` keeps it unlocked until the service stops.
    pub(super) until: Option<Instant>,
}

/// Where a wallet's keys are kept. It outlives a wallet that is closed for idleness.
pub(super) type KeySlot = Arc<Mutex<Option<UnlockedKeys>>>;

/// Returns the keys, or erases them if their deadline has passed.
pub(super) fn current_keys(slot: &KeySlot) -> Option<UnlockedKeys> {
    let mut keys = slot.lock().unwrap_or_else(PoisonError::into_inner);
    keys.take_if(|keys| keys.until.is_some_and(|until| until <= Instant::now()));
    keys.clone()
}

impl Wallets {
    /// Forgets the keys of a wallet, without opening it, and waits for the spends that are being signed.
    pub(crate) async fn lock(&self, name: &str) -> Result<(), WalletsError> {
        // A rename carries the keys outside the registry.
        let moves = self.moves.read().await;
        self.require_keystore(name).await?;
        let mut registry = self.registry.lock().await;
        if let Some(retained) = registry.retained.remove(name) {
            *retained.keys.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
        let open = registry.open.get(name).map(|it| Arc::clone(&it.wallet));
        if let Some(wallet) = open {
            wallet.set_keys(None);
            drop((registry, moves));
            wallet.hot.wait_for_spends().await;
        }
        Ok(())
    }
}

impl OpenWallet {
    /// Returns the unlocked keys.
    ///
    /// # Errors
    /// [`WalletsError::Locked`] without keys, and when their time is over.
    pub(super) fn unlocked(&self) -> Result<UnlockedKeys, WalletsError> {
        current_keys(&self.unlocked).ok_or(WalletsError::Locked)
    }

    /// Replaces or forgets the keys.
    pub(super) fn set_keys(&self, keys: Option<UnlockedKeys>) {
        *self.unlocked.lock().unwrap_or_else(PoisonError::into_inner) = keys;
    }

    /// Forgets the keys as soon as their time is over.
    pub(super) fn lock_in_time(&self) {
        let Ok(UnlockedKeys {
            until: Some(until), ..
        }) = self.unlocked()
        else {
            return;
        };
        let slot = Arc::downgrade(&self.unlocked);
        tokio::spawn(async move {
            tokio::time::sleep_until(until.into()).await;
            if let Some(slot) = slot.upgrade() {
                current_keys(&slot);
            }
        });
    }
}
