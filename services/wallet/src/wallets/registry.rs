//! Which wallets are open, and closing those that are idle.
//!
//! A wallet is in use while an `Arc` of it exists outside the registry. Closing an idle one frees its database connection
//! and its transactions in memory. Its unlocked keys stay, until their original deadline.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use synod_service::Shutdown;
use synod_wallet_core::descriptors::Descriptors;
use synod_wallet_offline::{commands::read_public_wallet, home::WalletKind};

use super::{
    OpenWallet, WalletAccess, Wallets, WalletsError,
    closed::ClosedWallet,
    summaries::Summaries,
    unlocked::{KeySlot, current_keys},
};

/// The default number of open wallets beyond which idle ones are closed. Each takes a thread and three file descriptors.
pub const KEEP_OPEN: usize = 128;
/// How many more may be open while all are in use.
const MAX_EXTRA_OPEN: usize = 128;
/// How long an unused wallet without background work stays open.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);

/// What the service holds of each wallet, by name.
#[derive(Debug, Default)]
pub(super) struct Registry {
    pub(super) open: BTreeMap<String, Entry>,
    pub(super) closed: BTreeMap<String, ClosedWallet>,
    /// Whether `closed` has been filled from the directory.
    pub(super) is_scanned: bool,
    /// Read from their file when they are first needed.
    pub(super) summaries: Option<Summaries>,
    pub(super) retained: BTreeMap<String, RetainedKeys>,
    /// By wallet and token id: the signal that ends the token's running requests.
    pub(super) grants: BTreeMap<String, BTreeMap<String, Shutdown>>,
}

/// An open wallet.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) wallet: Arc<OpenWallet>,
    used_at: Instant,
    /// Whether only background work has used it since it was opened.
    pub(super) is_background: bool,
}

impl Entry {
    pub(super) fn new(wallet: Arc<OpenWallet>) -> Self {
        Self {
            wallet,
            used_at: Instant::now(),
            is_background: false,
        }
    }

    fn is_idle(&self) -> bool {
        Arc::strong_count(&self.wallet) == 1
    }

    /// A wallet with an event log does not expire, so that its subscribers can resume.
    fn is_expired(&self) -> bool {
        self.is_idle()
            && self.used_at.elapsed() >= IDLE_TIMEOUT
            && self.wallet.watch.get().is_none()
    }
}

/// The keys of a wallet that was closed while it was unlocked.
#[derive(Debug)]
pub(super) struct RetainedKeys {
    pub(super) descriptors: Descriptors,
    pub(super) keys: KeySlot,
    /// Whether it has no keystore from which it could be opened again.
    pub(super) is_seeded: bool,
}

impl RetainedKeys {
    /// While the wallet was closed, the command line may have given its name to another.
    pub(super) fn belong_to(&self, wallet: &WalletAccess) -> bool {
        wallet.wallet_kind == WalletKind::Keys && self.descriptors == wallet.descriptors
    }
}

impl Registry {
    /// Returns a wallet if it is open, and counts that as a use.
    pub(super) fn touch(&mut self, name: &str) -> Option<Arc<OpenWallet>> {
        let entry = self.open.get_mut(name)?;
        entry.used_at = Instant::now();
        entry.is_background = false;
        Some(Arc::clone(&entry.wallet))
    }

    /// Returns the names of the wallets that were opened from a seed.
    pub(super) fn seeded(&self) -> impl Iterator<Item = &String> {
        let open = self
            .open
            .iter()
            .filter(|(_, entry)| entry.wallet.is_repeatable);
        let closed = self.retained.iter().filter(|(_, keys)| keys.is_seeded);
        open.map(|(name, _)| name)
            .chain(closed.map(|(name, _)| name))
    }

    /// Returns the names and descriptors of the wallets without a keystore.
    pub(super) fn seeded_descriptors(&self) -> Vec<(String, Descriptors)> {
        let find = |name: &String| match self.open.get(name) {
            Some(entry) => Some(entry.wallet.hot.descriptors().clone()),
            None => Some(self.retained.get(name)?.descriptors.clone()),
        };
        let found = self.seeded().filter_map(|it| Some((it.clone(), find(it)?)));
        found.collect()
    }

    /// Returns whether a name belongs to a wallet in memory, which may have no files.
    pub(super) fn contains(&self, name: &str) -> bool {
        self.open.contains_key(name) || self.retained.get(name).is_some_and(|keys| keys.is_seeded)
    }

    /// Closes and forgets a wallet, even one in use. If it was open, returns what it can be opened with again.
    pub(super) async fn remove(&mut self, name: &str) -> Option<WalletAccess> {
        self.closed.remove(name);
        self.retained.remove(name);
        for ended in self.grants.remove(name).unwrap_or_default().values() {
            ended.begin();
        }
        let wallet = self.open.remove(name)?.wallet;
        wallet.closed.begin();
        wallet.hot.close().await;
        Some(WalletAccess {
            descriptors: wallet.hot.descriptors().clone(),
            birthday: wallet.birthday,
            wallet_kind: wallet.wallet_kind,
            unlocked: wallet.unlocked().ok(),
        })
    }

    /// Selects the idle wallet that was used least recently. Once background work occupies half of the places it gives up its
    /// own, so that a round over many wallets does not displace those that serve requests.
    fn next_to_close(&self) -> Option<String> {
        let background = self
            .open
            .values()
            .filter(|entry| entry.is_background)
            .count();
        let spares_foreground = 2 * background >= self.open.len();
        self.open
            .iter()
            .filter(|(_, entry)| entry.is_idle())
            .min_by_key(|(_, entry)| (spares_foreground && !entry.is_background, entry.used_at))
            .map(|(name, _)| name.clone())
    }
}

impl Wallets {
    /// Reads what a closed wallet is opened with.
    pub(super) fn read_access(
        &self,
        registry: &Registry,
        name: &str,
    ) -> Result<WalletAccess, WalletsError> {
        if let Some(seeded) = registry.retained.get(name).filter(|keys| keys.is_seeded) {
            return Ok(WalletAccess {
                descriptors: seeded.descriptors.clone(),
                birthday: 0,
                wallet_kind: WalletKind::Keys,
                unlocked: current_keys(&seeded.keys),
            });
        }
        let (name, wallet_kind) = self.locate(name)?;
        let public = read_public_wallet(&self.home, name, wallet_kind)?;
        Ok(WalletAccess {
            descriptors: public.descriptors,
            birthday: public.birthday,
            wallet_kind,
            unlocked: None,
        })
    }

    /// As [`Registry::remove`], but also returns the keys of a wallet that is closed and unlocked.
    pub(super) async fn take(&self, registry: &mut Registry, name: &str) -> Option<WalletAccess> {
        let closed = registry.retained.get(name).and_then(|retained| {
            // A wallet that cannot be read can still be renamed or deleted.
            let mut access = self.read_access(registry, name).ok()?;
            access.unlocked = current_keys(&retained.keys);
            retained.belong_to(&access).then_some(access)
        });
        registry.remove(name).await.or(closed)
    }

    /// Closes idle wallets until there is a place for another.
    pub(super) async fn free_place(&self, registry: &mut Registry) -> Result<(), WalletsError> {
        while registry.open.len() >= self.keep_open
            && let Some(name) = registry.next_to_close()
        {
            self.close_idle(registry, &name, |_| true).await;
        }
        if registry.open.len() >= self.keep_open.saturating_add(MAX_EXTRA_OPEN) {
            return Err(WalletsError::TooMany);
        }
        Ok(())
    }

    /// Closes a wallet that has been unused for [`IDLE_TIMEOUT`] and has no background work.
    pub(super) async fn close_if_expired(&self, name: &str) {
        let mut registry = self.registry.lock().await;
        if registry.open.get(name).is_some_and(Entry::is_expired) {
            self.close_idle(&mut registry, name, |closed| closed.work.is_empty())
                .await;
        }
    }

    async fn close_idle(
        &self,
        registry: &mut Registry,
        name: &str,
        may_close: fn(&ClosedWallet) -> bool,
    ) {
        let wallet = Arc::clone(&registry.open[name].wallet);
        let descriptors = wallet.hot.descriptors();
        // If this fails, the next scan of the directory reads it again.
        if let Ok(closed) = self
            .read_closed(name, descriptors, wallet.wallet_kind)
            .await
        {
            if !may_close(&closed) {
                return;
            }
            registry.closed.insert(name.to_owned(), closed);
        }
        // Correctness: the registry is consistent at each await, where the request that runs this may be dropped.
        if wallet.unlocked().is_ok() {
            let retained = RetainedKeys {
                descriptors: descriptors.clone(),
                keys: Arc::clone(&wallet.unlocked),
                is_seeded: wallet.is_repeatable,
            };
            registry.retained.insert(name.to_owned(), retained);
        }
        registry.open.remove(name);
        wallet.hot.close().await;
        if let Some(closed) = registry.closed.get_mut(name) {
            // Closing has merged the write-ahead log.
            closed.version = self.file_version(name);
        }
    }
}
