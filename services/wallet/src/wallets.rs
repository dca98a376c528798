//! The wallets that a service has open, with their keys where they are unlocked.

mod accounts;
pub(crate) mod attempts;
mod background;
mod backup;
mod closed;
mod double_spend;
mod error;
pub(crate) mod events;
pub(crate) mod files;
mod finalized;
pub(crate) mod held;
mod journal;
mod listeners;
mod manage;
mod messages;
mod name_locks;
mod open_wallet;
mod psbts;
mod refresh;
mod registry;
mod reporter;
pub(super) mod restart;
mod steps;
mod subscriptions;
mod summaries;
mod test_wallets;
pub(crate) mod tokens;
mod unlocked;

use std::{
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use synod_api::wallet::journal::HandoverRequest;
use synod_service::{RateLimiter, Shutdown};
use synod_wallet_core::{
    contract::ContractFile,
    descriptors::Descriptors,
    keystore::{Keystore, ReadOnlyKeystore},
    wallet::Balance,
};
use synod_wallet_hot::{
    clock::Clock,
    explorer::Explorer,
    holdings::Holdings,
    hot::{HotError, HotWallet, NetworkSource},
};
use synod_wallet_offline::{
    exit::Exit,
    home::{Home, WalletKind, WalletName},
};
use tokio::sync::{Mutex, RwLock, Semaphore, mpsc, watch};
use zeroize::Zeroizing;

use self::{
    attempts::PASSPHRASE_ATTEMPTS,
    listeners::Listeners,
    name_locks::NameLocks,
    registry::{Entry, Registry},
    unlocked::UnlockedKeys,
};
pub use self::{
    error::WalletsError,
    manage::{CreatedWallet, NewKeys},
    open_wallet::OpenWallet,
    refresh::SYNC_AGE,
    registry::KEEP_OPEN,
    steps::StepGuard,
    unlocked::MAX_UNLOCKED,
};
use crate::{LocalNetwork, feed::Feed, payouts::Scheduler, webhooks::Webhooks};

/// How often a balance is read while stake or contracts keep changing; then the request gets 503.
const MAX_BALANCE_READS: usize = 10;
/// The most wallets that are loaded at a time; others wait.
const MAX_LOADING: u8 = 16;

/// All wallets of a service.
#[derive(Debug)]
pub struct Wallets {
    pub(crate) home: Home,
    explorer: Explorer,
    keep_open: usize,
    pub(crate) clock: Clock,
    /// See [`crate::Config::follows_network`].
    pub(crate) follows_network: bool,
    pub(crate) local_network: LocalNetwork,
    /// Held while a backup collects a wallet's files, so that a rename or deletion waits for it. It is taken before `moves`.
    backups: NameLocks,
    /// Written during a rename or a deletion, which takes the wallet out of the registry. Locked before `name_locks`.
    moves: RwLock<()>,
    /// Held while a wallet is opened, inspected, renamed or deleted. Locked before `loading` and `registry`.
    name_locks: NameLocks,
    loading: Semaphore,
    /// Every request needs it, so it is not held while a wallet is loaded.
    registry: Mutex<Registry>,
    /// Passphrase attempts by wallet. Locked during an attempt, so that attempts run one at a time.
    attempts: Mutex<RateLimiter<String>>,
    listeners: Listeners,
    /// See [`Self::keep_payments_independent`].
    independent_payer: OnceLock<String>,
    feed: Arc<Feed>,
    pub(crate) webhooks: Arc<Webhooks>,
    pub(crate) payouts: Arc<Scheduler>,
    /// See [`Self::begin_step`].
    is_in_step: watch::Sender<bool>,
    /// See [`Self::renew_readiness`].
    pub(crate) renewals: steps::Renewals,
    /// Locked before `name_locks`.
    test_wallets: Mutex<test_wallets::TestWallets>,
    /// See [`crate::Config::handovers`].
    pub(crate) handovers: Option<mpsc::Sender<HandoverRequest>>,
    /// Whether any wallet has been opened.
    pub(crate) has_opened: watch::Sender<bool>,
}

impl Wallets {
    /// Takes the wallet directory, the explorer, the number of wallets to keep open, and their clock.
    pub fn new(wallet_dir: PathBuf, explorer: Explorer, keep_open: usize, clock: Clock) -> Self {
        Self {
            home: Home::new(wallet_dir),
            explorer,
            keep_open,
            clock,
            follows_network: false,
            local_network: LocalNetwork::default(),
            backups: NameLocks::default(),
            moves: RwLock::default(),
            name_locks: NameLocks::default(),
            loading: Semaphore::new(MAX_LOADING.into()),
            registry: Mutex::default(),
            attempts: Mutex::new(RateLimiter::new(PASSPHRASE_ATTEMPTS)),
            listeners: Listeners::default(),
            independent_payer: OnceLock::new(),
            feed: Arc::default(),
            webhooks: Arc::default(),
            payouts: Arc::default(),
            is_in_step: watch::Sender::new(false),
            renewals: steps::Renewals::default(),
            test_wallets: Mutex::default(),
            handovers: None,
            has_opened: watch::Sender::new(false),
        }
    }

    /// Makes one wallet, which is not open yet, avoid its recent change: a faucet's payments have nothing to do with each other.
    pub fn keep_payments_independent(&self, name: &str) {
        self.independent_payer.get_or_init(|| name.to_owned());
    }

    /// Returns the explorer.
    pub fn explorer(&self) -> &Explorer {
        &self.explorer
    }

    /// Returns the wallets that are open.
    pub async fn open_ones(&self) -> Vec<Arc<OpenWallet>> {
        let registry = self.registry.lock().await;
        registry
            .open
            .values()
            .map(|entry| Arc::clone(&entry.wallet))
            .collect()
    }

    /// Returns every wallet by name, those in memory and those in the directory.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub async fn names(&self) -> Result<Vec<String>, WalletsError> {
        let home = self.home.clone();
        let stored = blocking(move || Ok(home.wallets()?)).await?;
        let mut names: Vec<String> = stored
            .iter()
            .map(|(name, _)| name.as_str().to_owned())
            .collect();
        let registry = self.registry.lock().await;
        names.extend(registry.open.keys().chain(registry.seeded()).cloned());
        names.sort();
        names.dedup();
        Ok(names)
    }

    /// Finds the files of a wallet that may have been opened from a seed instead.
    async fn require_files(&self, name: &str) -> Result<(WalletName, WalletKind), WalletsError> {
        let found = self.locate(name);
        if found.is_err() && self.registry.lock().await.seeded().any(|it| it == name) {
            return Err(WalletsError::Seeded(name.to_owned()));
        }
        found
    }

    /// Returns the path of a wallet's keystore.
    async fn require_keystore(&self, name: &str) -> Result<PathBuf, WalletsError> {
        match self.require_files(name).await? {
            (_, WalletKind::WatchOnly) => Err(WalletsError::NoKeystore(name.to_owned())),
            (known, _) => Ok(self.home.keystore(&known)),
        }
    }

    /// Finds a wallet's files.
    fn locate(&self, name: &str) -> Result<(WalletName, WalletKind), WalletsError> {
        let found = self.home.find(Some(name));
        found.map_err(|failure| match failure.exit() {
            Exit::NotFound => WalletsError::NotFound(name.to_owned()),
            _ => failure.into(),
        })
    }

    /// Syncs a wallet and returns its balance, with the stake and contracts that it had both before and after that. Coins
    /// that move between the two are therefore not counted twice.
    pub(crate) async fn balance(
        &self,
        wallet: &OpenWallet,
    ) -> Result<(Balance, Holdings), WalletsError> {
        let mut before = self.holdings(wallet).await?;
        for _ in 0..MAX_BALANCE_READS {
            wallet.refresh(&self.explorer).await?;
            let balance = wallet.hot.balance_between_spends().await?;
            let after = self.holdings(wallet).await?;
            if after == before {
                return Ok((balance, after));
            }
            before = after;
        }
        Err(WalletsError::Unsettled)
    }

    /// Looks up a wallet's stake and contracts.
    async fn holdings(&self, wallet: &OpenWallet) -> Result<Holdings, WalletsError> {
        let name = WalletName::parse(wallet.hot().name())?;
        let contracts = self.home.contracts(&name)?;
        Ok(Holdings::of(wallet.hot(), &contracts, Some(&self.explorer)).await?)
    }

    /// Records a contract in the wallets that have one of its keys.
    pub(crate) async fn record_contract(&self, file: &ContractFile) {
        let (home, file) = (self.home.clone(), file.clone());
        let seeded = self.registry.lock().await.seeded_descriptors();
        // A test wallet with a file of its own is deleted by removing that file, which would leave its record behind.
        let seeded = Vec::from_iter(seeded.into_iter().filter(|it| !self.has_test_file(&it.0)));
        let warnings = blocking(move || {
            let mut warnings = home.record_contract(&file);
            for (name, descriptors) in &seeded {
                warnings.extend(home.record_in(&WalletName::parse(name)?, descriptors, &file));
            }
            Ok(warnings)
        })
        .await;
        for warning in warnings.unwrap_or_else(|error| vec![error.to_string()]) {
            tracing::warn!(reason = warning, "a contract was not recorded");
        }
    }

    /// Closes the databases of all open wallets. When it returns, their files no longer change.
    pub async fn close(&self) {
        let _loading = self.loading.acquire_many(MAX_LOADING.into()).await;
        let mut registry = self.registry.lock().await;
        for name in Vec::from_iter(registry.open.keys().cloned()) {
            registry.remove(&name).await;
        }
    }

    /// Returns a wallet; opens it if necessary. It is not closed for idleness while the caller holds it.
    ///
    /// # Errors
    /// When there is no such wallet or its files are broken.
    pub async fn find(&self, name: &str) -> Result<Arc<OpenWallet>, WalletsError> {
        if let Some(wallet) = self.registry.lock().await.touch(name) {
            return Ok(wallet);
        }
        let _name = self.name_locks.lock(name).await;
        let mut registry = self.registry.lock().await;
        if let Some(wallet) = registry.touch(name) {
            return Ok(wallet);
        }
        let access = self.read_access(&registry, name)?;
        drop(registry);
        let opened = self.insert(name, access).await;
        if opened.as_ref().is_err_and(WalletsError::is_held) {
            self.supervise(name).await;
        }
        opened
    }

    /// Opens a wallet of the directory with its keys, for a time or until the service stops. The last call counts.
    ///
    /// # Errors
    /// When the password is wrong, or was too often within a minute, or there is no such keystore.
    pub async fn unlock(
        &self,
        name: &str,
        password: Zeroizing<String>,
        timeout: Option<Duration>,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        let keystore = self.open_keystore(name, password).await?;
        let mut opening = WalletAccess::of(&keystore)?;
        if let Some(unlocked) = &mut opening.unlocked {
            unlocked.until = timeout.map(|timeout| Instant::now() + timeout.min(MAX_UNLOCKED));
        }
        let _name = self.name_locks.lock(name).await;
        // It may have been renamed or deleted during the key derivation.
        self.locate(name)?;
        let wallet = self.insert(name, opening).await?;
        self.move_sealed_labels(&wallet, &keystore).await;
        Ok(wallet)
    }

    /// As [`Self::unlock`], but a wallet that another process holds is opened later.
    pub(crate) async fn unlock_at_start(
        &self,
        name: &str,
        password: Zeroizing<String>,
    ) -> Result<(), WalletsError> {
        let keystore = self.open_keystore(name, password).await?;
        if let Some(wallet) = self
            .open_unless_held(name, WalletAccess::of(&keystore)?)
            .await?
        {
            self.move_sealed_labels(&wallet, &keystore).await;
        }
        Ok(())
    }

    async fn move_sealed_labels(&self, wallet: &OpenWallet, read: &Keystore) {
        if read.payload().labels().is_empty() {
            return;
        }
        let (name, key) = (wallet.hot.name(), read.reopening_key());
        let moved = async {
            let path = self.home.keystore(&WalletName::parse(name)?);
            let mut keystore = blocking(move || Ok(Keystore::reopen(&path, &key)?)).await?;
            Ok::<_, WalletsError>(wallet.hot.take_sealed_labels(&mut keystore).await?)
        };
        if let Err(error) = moved.await {
            tracing::warn!(wallet = name, %error, "labels of the keystore could not be moved to the database");
        }
    }

    /// Reads a wallet's keystore; wrong passwords are limited per minute.
    async fn open_keystore(
        &self,
        name: &str,
        password: Zeroizing<String>,
    ) -> Result<ReadOnlyKeystore, WalletsError> {
        let path = self.require_keystore(name).await?;
        let mut attempts = self.attempts.lock().await;
        // An attempt counts even if the client disconnects before the response.
        let tried = attempts.take(name.to_owned(), Instant::now());
        tried.map_err(WalletsError::TooManyAttempts)?;
        // Correctness: all wallets wait for `attempts`, so this must not wait for the keystore's lock.
        let keystore = blocking(move || Ok(Keystore::inspect(&path, &password)?)).await?;
        attempts.reset(&name.to_owned());
        Ok(keystore)
    }

    async fn open_database(
        &self,
        name: &str,
        access: &WalletAccess,
    ) -> Result<HotWallet, HotError> {
        let (directory, descriptors) = (self.home.dir(), &access.descriptors);
        if !self.follows_network || access.is_seeded() {
            return HotWallet::open(
                directory,
                name,
                descriptors,
                access.birthday,
                self.clock.clone(),
            )
            .await;
        }
        let source = NetworkSource {
            explorer: &self.explorer,
            is_offline: false,
            local: None,
        };
        HotWallet::open_on(
            directory,
            name,
            descriptors,
            access.birthday,
            source,
            self.clock.clone(),
        )
        .await
    }

    /// Opens a wallet, or gives an open one new keys. The caller has locked its name.
    async fn insert(
        &self,
        name: &str,
        opening: WalletAccess,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        // Unlocking keeps the instance, with its queue of spends and its subscribers.
        if let Some(Entry { wallet, .. }) = self.registry.lock().await.open.get(name)
            && *wallet.hot.descriptors() == opening.descriptors
            && (wallet.wallet_kind, wallet.is_repeatable)
                == (opening.wallet_kind, opening.is_seeded())
        {
            wallet.set_keys(opening.unlocked);
            wallet.lock_in_time();
            return Ok(Arc::clone(wallet));
        }
        let _loading = self.loading.acquire().await;
        let mut hot = self.open_database(name, &opening).await?;
        hot.serve(self.has_test_file(name)).await?;
        self.adopt_tokens(&hot).await?;
        let webhooks = hot.webhooks().list().await.map_err(HotError::from)?;
        let mut registry = self.registry.lock().await;
        if !registry.open.contains_key(name)
            && let Err(error) = self.free_place(&mut registry).await
        {
            hot.close().await;
            return Err(error);
        }
        self.webhooks.register(&hot, &webhooks);
        registry.closed.remove(name);
        let has_new_keys = opening.unlocked.is_some();
        let retained = registry
            .retained
            .remove(name)
            .filter(|retained| !has_new_keys && retained.belong_to(&opening));
        let wallet = OpenWallet {
            checksum: hot.descriptors().checksum(),
            hot,
            birthday: opening.birthday,
            wallet_kind: opening.wallet_kind,
            is_repeatable: opening.is_seeded(),
            is_independent: self.independent_payer.get().is_some_and(|it| it == name),
            unlocked: match retained {
                Some(retained) => retained.keys,
                None => Arc::new(opening.unlocked.into()),
            },
            synced: Mutex::default(),
            feed: Arc::clone(&self.feed),
            needs_sync: false.into(),
            backlog: steps::Backlog::default(),
            block_poll: Mutex::default(),
            merge_queue: crate::records::MergeQueue::default(),
            request_locks: NameLocks::default(),
            outputs: Default::default(),
            transactions: Default::default(),
            watch: OnceLock::new(),
            reporter: Mutex::default(),
            account_index: Mutex::default(),
            has_webhooks: (!webhooks.is_empty()).into(),
            webhooks: Arc::clone(&self.webhooks),
            closed: Shutdown::new(),
        };
        let wallet = Arc::new(wallet);
        let entry = Entry::new(Arc::clone(&wallet));
        if let Some(replaced) = registry.open.insert(name.to_owned(), entry) {
            // A subscriber may still hold the old instance, whose keys must not outlive the new timeout.
            replaced.wallet.set_keys(None);
        }
        if has_new_keys {
            wallet.lock_in_time();
        }
        self.has_opened.send_replace(true);
        Ok(wallet)
    }
}

/// What a wallet is opened with.
#[derive(Clone)]
struct WalletAccess {
    descriptors: Descriptors,
    birthday: u32,
    wallet_kind: WalletKind,
    unlocked: Option<UnlockedKeys>,
}

impl WalletAccess {
    /// Keys without a keystore follow from the seed of a network, which should give the same blocks each time.
    fn is_seeded(&self) -> bool {
        self.unlocked
            .as_ref()
            .is_some_and(|keys| keys.keystore.is_none())
    }

    fn of(keystore: &Keystore) -> Result<Self, WalletsError> {
        Ok(Self {
            descriptors: keystore.descriptors()?,
            birthday: keystore.header().birthday,
            wallet_kind: WalletKind::Keys,
            unlocked: Some(UnlockedKeys {
                keys: Arc::new(keystore.keys()?),
                keystore: Some(Arc::new(keystore.reopening_key())),
                test_master_key: None,
                until: None,
            }),
        })
    }
}

/// Runs a key derivation, which takes a core for a while, off the runtime's own threads.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, WalletsError> + Send + 'static,
) -> Result<T, WalletsError> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|e| WalletsError::Background(e.to_string()))?
}
