//! Creating, renaming and deleting the wallets of a service.

use std::sync::Arc;

use synod_wallet_core::{
    NETWORK,
    bitcoin::bip32::Xpriv,
    descriptors::Descriptors,
    keys::{AccountKeys, ScriptKind},
    keystore::{
        KdfParams, Keystore, KeystoreError, NewKeystore, TEST_PASSPHRASE, create_private_file,
    },
    mnemonic::{SeedWords, WordCount},
    watch_only::WatchOnly,
};
use synod_wallet_hot::{
    manage::{data_lost_with, merge_wals},
    recovery::{FoundAccount, search},
};
use synod_wallet_offline::{
    commands::manage::lost_files,
    home::{WalletKind, WalletLock, WalletName, in_use},
};
use zeroize::Zeroizing;

use super::{
    OpenWallet, WalletAccess, Wallets, WalletsError, blocking, registry::Registry,
    unlocked::UnlockedKeys,
};

/// What a wallet with keys is made of.
#[derive(Default)]
pub struct NewKeys {
    /// Known seed words; new ones, when absent.
    pub words: Option<SeedWords>,
    /// The kind of addresses.
    pub kind: Option<ScriptKind>,
    /// The account number.
    pub account: Option<u32>,
    /// The height before which it has no payments.
    pub birthday: u32,
}

impl NewKeys {
    /// Fills in what the request left out: the account that was found or else the default one, and new seed words.
    fn with_defaults(self, found: Option<&FoundAccount>) -> Result<NewKeystore, WalletsError> {
        let usual = (self.kind.unwrap_or_default(), self.account.unwrap_or(0));
        let (kind, account) = found.map_or(usual, |found| (found.kind, found.account));
        Ok(NewKeystore {
            words: match self.words {
                Some(words) => words,
                None => SeedWords::generate(WordCount::TwentyFour)?,
            },
            kind,
            account,
            birthday: self.birthday,
            kdf: KdfParams::default(),
        })
    }
}

/// A wallet that was made.
#[derive(Debug)]
pub struct CreatedWallet {
    /// The wallet, unlocked.
    pub wallet: Arc<OpenWallet>,
    /// Its seed words, when they are new.
    pub new_words: Option<Zeroizing<String>>,
    /// Where known seed words were used.
    pub found: Vec<FoundAccount>,
}

impl Wallets {
    /// Makes a wallet sealed under a passphrase and opens it with its keys. With known seed words, and neither kind nor
    /// account, the explorer is searched for the ones they were used with.
    ///
    /// # Errors
    /// When the name is invalid or taken, the keystore cannot be created, or the explorer is unreachable.
    pub async fn create_from(
        &self,
        name: &str,
        passphrase: Zeroizing<String>,
        new: NewKeys,
    ) -> Result<CreatedWallet, WalletsError> {
        let name = self.free_name(name).await?;
        let found = match &new.words {
            Some(words) if new.kind.is_none() && new.account.is_none() => {
                Some(search(&self.explorer, words).await?)
            }
            _ => None,
        };
        let first = found.as_ref().and_then(|search| search.found.first());
        let is_new = new.words.is_none();
        let new = new.with_defaults(first)?;
        let new_words = is_new.then(|| Zeroizing::new(new.words.as_str().to_owned()));
        let path = self.home.keystore(&name);
        let is_for_tests = self.local_network.is_test && passphrase.as_str() == TEST_PASSPHRASE;
        let keystore = blocking(move || {
            Ok(if is_for_tests {
                Keystore::create_for_tests(&path, &new)?
            } else {
                Keystore::create(&path, &new, &passphrase)?
            })
        });
        let keystore = keystore.await?;
        let opening = WalletAccess::of(&keystore)?;
        let wallet = self.open_new(&name, opening).await?;
        // A failure must not cost the caller the seed words. Syncs are then slower, and the first ends the recovery.
        if is_new && let Err(error) = wallet.hot.mark_new_keys().await {
            tracing::warn!(wallet = name.as_str(), %error, "cannot record that the keys of a wallet are new");
        }
        if !is_new && let Err(error) = wallet.scan_recovered(&self.explorer).await {
            // With a given type or account the wallet is made without the explorer too.
            if found.is_some() {
                return Err(error.into());
            }
            tracing::warn!(wallet = name.as_str(), %error, "a recovered wallet was not scanned");
        }
        Ok(CreatedWallet {
            wallet,
            new_words,
            found: found.map_or_else(Vec::new, |search| search.found),
        })
    }

    /// Opens, or makes, a wallet of a seed that the caller keeps; nothing secret is stored and no
    /// password is required. The faucet of `synod up` uses this.
    ///
    /// # Errors
    /// When the name is bad, the seed makes no keys, or the database fails.
    pub async fn open_from_seed(
        &self,
        name: &str,
        seed: &[u8],
        kind: ScriptKind,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        let name = WalletName::parse(name)?;
        self.home.make()?;
        self.open_new(&name, seeded_access(seed, kind)?).await
    }

    /// As [`Self::open_from_seed`], for a start. A wallet that another process holds gives `None`, and is opened later.
    ///
    /// # Errors
    /// As [`Self::open_from_seed`].
    pub async fn add_from_seed(
        &self,
        name: &str,
        seed: &[u8],
        kind: ScriptKind,
    ) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        let name = WalletName::parse(name)?;
        self.home.make()?;
        self.open_unless_held(name.as_str(), seeded_access(seed, kind)?)
            .await
    }

    /// Makes a wallet with new seed words, sealed under a passphrase, and opens it with its keys.
    ///
    /// # Errors
    /// When the name is bad or taken, or the keystore cannot be made.
    pub async fn create(
        &self,
        name: &str,
        passphrase: Zeroizing<String>,
        birthday: u32,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        let new = NewKeys {
            birthday,
            ..NewKeys::default()
        };
        Ok(self.create_from(name, passphrase, new).await?.wallet)
    }

    /// Makes a watch-only wallet.
    ///
    /// # Errors
    /// When the name is bad or taken, or the file cannot be written.
    pub async fn create_watch_only(
        &self,
        name: &str,
        descriptors: Descriptors,
        birthday: u32,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        let name = self.free_name(name).await?;
        let file = serde_json::json!(WatchOnly::new(&descriptors, birthday));
        let path = self.home.watch_only(&name);
        create_private_file(&path, format!("{file:#}\n").as_bytes())
            .map_err(KeystoreError::from)?;
        let opening = WalletAccess {
            descriptors,
            birthday,
            wallet_kind: WalletKind::WatchOnly,
            unlocked: None,
        };
        self.open_new(&name, opening).await
    }

    async fn open_new(
        &self,
        name: &WalletName,
        opening: WalletAccess,
    ) -> Result<Arc<OpenWallet>, WalletsError> {
        let _name = self.name_locks.lock(name.as_str()).await;
        self.insert(name.as_str(), opening).await
    }

    pub(super) async fn free_name(&self, name: &str) -> Result<WalletName, WalletsError> {
        let name = WalletName::parse(name)?;
        self.home.make()?;
        let mut registry = self.registry.lock().await;
        self.check_free(&registry, &name)?;
        // A later refusal would leave a wallet whose seed words the caller never got.
        self.free_place(&mut registry).await?;
        Ok(name)
    }

    fn check_free(&self, registry: &Registry, name: &WalletName) -> Result<(), WalletsError> {
        if self.home.kind(name)?.is_some()
            || self.home.is_being_removed(name)
            || registry.contains(name.as_str())
            || self.test_file(name.as_str()).exists()
        {
            return Err(WalletsError::NameTaken(name.clone()));
        }
        Ok(self.home.check_no_wal(name)?)
    }

    /// Gives a wallet another name; it stays unlocked.
    ///
    /// # Errors
    /// When there is no such wallet, the name is taken, or another program uses the wallet.
    pub async fn rename(&self, name: &str, new: &str) -> Result<Arc<OpenWallet>, WalletsError> {
        self.check_unheld(name).await?;
        let _no_backup = self.backups.lock(name).await;
        let _moving = self.moves.write().await;
        let names = self.name_locks.lock_both(name, new).await;
        let (old, _) = self.require_files(name).await?;
        let mut registry = self.registry.lock().await;
        let new = WalletName::parse(new)?;
        self.check_free(&registry, &new)?;
        let closed = self.take(&mut registry, name).await;
        drop(registry);
        let moved = self.move_files(&old, &new).await;
        let name = if moved.is_ok() { &new } else { &old };
        if let Some(opening) = closed {
            self.insert(name.as_str(), opening).await?;
        }
        moved?;
        drop(names);
        self.find(new.as_str()).await
    }

    /// Deletes a wallet; one with keys, coins or labels only when that is confirmed.
    ///
    /// # Errors
    /// [`WalletsError::Unconfirmed`] with what would be lost; when there is no such wallet, or another program uses it.
    pub async fn delete(&self, name: &str, is_confirmed: bool) -> Result<(), WalletsError> {
        let (known, wallet_kind) = self.require_files(name).await?;
        if !is_confirmed {
            let mut lost = lost_files(&self.home, &known, wallet_kind);
            let wallet = self.find(name).await?;
            let contracts = self.home.contracts(&known)?;
            let databases = self.home.databases(&known)?;
            let explorer = Some(&self.explorer);
            let data = data_lost_with(wallet.hot(), wallet_kind, &contracts, &databases, explorer);
            lost.extend(data.await?);
            if !lost.is_empty() {
                return Err(WalletsError::Unconfirmed(lost));
            }
        }
        self.check_unheld(name).await?;
        let _no_backup = self.backups.lock(name).await;
        let _moving = self.moves.write().await;
        let _name = self.name_locks.lock(name).await;
        let closed = self.take(&mut *self.registry.lock().await, name).await;
        let deleted = self
            .hold_files(&known)
            .await
            .and_then(|held| Ok(self.home.delete(&held)?));
        if let (Err(_), Some(opening)) = (&deleted, closed) {
            self.insert(name, opening).await?;
        }
        deleted
    }

    /// Finishes what an earlier run was at when it ended in the middle of renaming or deleting a wallet.
    pub(crate) fn finish_moves(&self) {
        if let Err(error) = self.home.finish_moves() {
            tracing::error!(%error, "an interrupted rename or deletion of a wallet could not be finished");
        }
    }

    /// Refuses to move a wallet that another process holds. Once closed, it could not be opened again for reads.
    async fn check_unheld(&self, name: &str) -> Result<(), WalletsError> {
        let (known, _) = self.require_files(name).await?;
        let home = self.home.clone();
        blocking(move || Ok(home.hold(&known).map(drop)?)).await
    }

    async fn move_files(&self, old: &WalletName, new: &WalletName) -> Result<(), WalletsError> {
        let old = self.hold_files(old).await?;
        let new = self.hold_files(new).await?;
        Ok(self.home.rename(&old, &new)?)
    }

    /// Keeps other programs off a wallet and makes its files fit to be moved.
    async fn hold_files(&self, name: &WalletName) -> Result<WalletLock, WalletsError> {
        let home = self.home.clone();
        let wallet = name.clone();
        let held = blocking(move || Ok(home.hold(&wallet)?)).await?;
        let is_free = merge_wals(&self.home.databases(name)?).await;
        is_free.then_some(held).ok_or_else(|| in_use(name).into())
    }
}

fn seeded_access(seed: &[u8], kind: ScriptKind) -> Result<WalletAccess, WalletsError> {
    let keys = AccountKeys::from_seed(seed, kind, 0)?;
    Ok(WalletAccess {
        descriptors: keys.descriptors(),
        birthday: 0,
        wallet_kind: WalletKind::Keys,
        unlocked: Some(UnlockedKeys {
            keys: Arc::new(keys),
            keystore: None,
            test_master_key: Xpriv::new_master(NETWORK, seed).ok(),
            until: None,
        }),
    })
}
