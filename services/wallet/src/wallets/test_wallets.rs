//! Test wallets: keys without encryption, and Bitcoin Core's notions of a wallet's name and of loading.
//!
//! Files in the wallet directory, with mode 0600: `NAME.test.json` for each wallet, and `test-wallets.json` with the aliases
//! that are loaded at startup, or not. Wallets from [`Wallets::open_from_seed`] are test wallets too, without a file.

mod attach;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use synod_api::wallet::raw::TestWallet;
use synod_wallet_core::{
    bitcoin::hashes::{Hash as _, sha256},
    keys::{AccountKeys, ScriptKind},
    keystore::{KeystoreError, read_private_file, replace_private_file},
    mnemonic::{SeedWords, WordCount},
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    home::WalletName,
};
use zeroize::Zeroizing;

use super::{OpenWallet, Wallets, WalletsError, blocking, unlocked::current_keys};

/// The longest alias in bytes, as for a file name.
const MAX_ALIAS_BYTES: usize = 255;
/// The largest file that is read.
const MAX_FILE_BYTES: u64 = 1 << 20;
pub(super) const WALLET_ENDING: &str = ".test.json";
pub(super) const STARTUP_FILE: &str = "test-wallets.json";

/// The test wallets with a file or an alias, and which aliases are loaded.
#[derive(Debug, Default)]
pub(super) struct TestWallets {
    names: BTreeMap<String, String>,
    /// The names of those without keys.
    blank: BTreeSet<String>,
    /// The names of those that are loaded, and whose accounts REST has never asked for.
    detached: BTreeSet<String>,
    loaded: BTreeSet<String>,
    /// The aliases for which `load_on_startup` was given.
    on_startup: BTreeMap<String, bool>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum StartupFile {
    Choices(BTreeMap<String, bool>),
    /// The format up to release 0.4.
    Loaded(Vec<String>),
}

#[derive(Serialize, Deserialize)]
struct WalletFile {
    alias: String,
    #[serde(rename = "type")]
    kind: ScriptKind,
    /// `None` for a blank wallet.
    seed_words: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    detached: bool,
}

impl OpenWallet {
    /// Refuses a wallet with a keystore, whose signatures need a review and a record, or without keys.
    pub(crate) fn test_keys(&self) -> Result<Arc<AccountKeys>, WalletsError> {
        if !self.is_repeatable {
            let message = "only test wallets fund and sign raw transactions; use a PSBT";
            return Err(Failure::new(Exit::Refused, "not-a-test-wallet", message).into());
        }
        self.keys()
    }

    pub(crate) fn test_master_key(&self) -> Option<String> {
        Some(current_keys(&self.unlocked)?.test_master_key?.to_string())
    }
}

impl Wallets {
    /// Finds the test wallets in the directory, and opens those that are loaded at startup.
    pub(crate) async fn open_test_wallets(&self) -> Result<(), WalletsError> {
        let mut wallets = self.test_wallets.lock().await;
        // The directory does not exist before its first wallet.
        let entries = std::fs::read_dir(self.home.dir()).into_iter().flatten();
        for entry in entries.flatten() {
            let file_name = entry.file_name().to_string_lossy().into_owned();
            if let Some(name) = file_name.strip_suffix(WALLET_ENDING) {
                let file: WalletFile = read_json(&entry.path())?;
                if file.seed_words.is_none() {
                    wallets.blank.insert(name.to_owned());
                }
                wallets.names.insert(file.alias, name.to_owned());
            } else if file_name == STARTUP_FILE {
                wallets.on_startup = match read_json(&entry.path())? {
                    StartupFile::Choices(choices) => choices,
                    StartupFile::Loaded(aliases) => {
                        aliases.into_iter().map(|alias| (alias, true)).collect()
                    }
                };
            }
        }
        let chosen = wallets.on_startup.iter().filter(|(_, loads)| **loads);
        wallets.loaded = chosen.map(|(alias, _)| alias.clone()).collect();
        let names = wallets.loaded.iter().filter_map(|it| wallets.names.get(it));
        for name in Vec::from_iter(names.cloned()) {
            self.load_test_file(&mut wallets, &name).await?;
        }
        Ok(())
    }

    /// Finds the account of a test wallet; a blank or detached wallet has none.
    pub(crate) async fn test_account(
        &self,
        name: &str,
    ) -> Result<Option<Arc<OpenWallet>>, WalletsError> {
        let wallets = self.test_wallets.lock().await;
        if wallets.blank.contains(name) || wallets.detached.contains(name) {
            return Ok(None);
        }
        drop(wallets);
        let account = self.find(name).await?;
        account.test_keys()?;
        Ok(Some(account))
    }

    /// Lists the test wallets by alias.
    pub async fn test_wallets(&self) -> Vec<TestWallet> {
        self.list_test_wallets(&*self.test_wallets.lock().await)
            .await
    }

    async fn list_test_wallets(&self, wallets: &TestWallets) -> Vec<TestWallet> {
        let mut names = wallets.names.clone();
        let aliased: BTreeSet<&String> = wallets.names.values().collect();
        for name in self.registry.lock().await.seeded() {
            if !aliased.contains(name) {
                names.insert(name.clone(), name.clone());
            }
        }
        let entry = |(alias, name): (String, String)| TestWallet {
            loaded: wallets.loaded.contains(&alias),
            alias,
            name,
        };
        names.into_iter().map(entry).collect()
    }

    /// Loads a wallet from [`Wallets::open_from_seed`] under an alias, unless a wallet has that alias.
    pub async fn load_as(&self, name: &str, alias: &str) {
        let mut wallets = self.test_wallets.lock().await;
        if !wallets.names.contains_key(alias) {
            wallets.names.insert(alias.to_owned(), name.to_owned());
            if wallets.on_startup.get(alias) != Some(&false) {
                wallets.loaded.insert(alias.to_owned());
            }
        }
    }

    /// Returns the last `load_on_startup` that was given for an alias.
    pub async fn loads_on_startup(&self, alias: &str) -> Option<bool> {
        self.test_wallets
            .lock()
            .await
            .on_startup
            .get(alias)
            .copied()
    }

    /// Creates and loads a test wallet with new keys, or a blank one if there is no `kind`.
    ///
    /// # Errors
    /// When the alias is too long or taken, or a file cannot be written.
    pub(crate) async fn create_test_wallet(
        &self,
        alias: &str,
        kind: Option<ScriptKind>,
        on_startup: Option<bool>,
    ) -> Result<TestWallet, WalletsError> {
        let mut wallets = self.test_wallets.lock().await;
        let name = name_of(alias)?;
        if wallets.names.contains_key(alias) {
            return Err(WalletsError::NameTaken(name));
        }
        let name = self.free_name(name.as_str()).await?;
        let words = SeedWords::generate(WordCount::TwentyFour)?;
        let file = WalletFile {
            alias: alias.to_owned(),
            kind: kind.unwrap_or_default(),
            seed_words: kind.map(|_| words.as_str().to_owned()),
            detached: kind.is_some() && self.handovers.is_some(),
        };
        self.home.make()?;
        // A journal exists only if the file of an earlier wallet with this name was deleted.
        let _ = std::fs::remove_file(self.journal_file(name.as_str()));
        write_json(self.test_file(name.as_str()), &file).await?;
        let name = name.as_str().to_owned();
        set(&mut wallets.blank, &name, kind.is_none());
        wallets.names.insert(alias.to_owned(), name);
        self.change_loaded(&mut wallets, alias, true, on_startup)
            .await
    }

    /// Loads or unloads a test wallet; `on_startup` changes whether the next start loads it.
    ///
    /// # Errors
    /// When there is no such wallet, it is in that state already, or its files cannot be used.
    pub async fn set_test_wallet_loaded(
        &self,
        alias: &str,
        is_loaded: bool,
        on_startup: Option<bool>,
    ) -> Result<TestWallet, WalletsError> {
        let mut wallets = self.test_wallets.lock().await;
        self.change_loaded(&mut wallets, alias, is_loaded, on_startup)
            .await
    }

    async fn change_loaded(
        &self,
        wallets: &mut TestWallets,
        alias: &str,
        loaded: bool,
        on_startup: Option<bool>,
    ) -> Result<TestWallet, WalletsError> {
        let mut listed = self.list_test_wallets(wallets).await.into_iter();
        let wallet = listed.find(|it| it.alias == alias);
        let wallet = wallet.ok_or_else(|| WalletsError::NotFound(alias.to_owned()))?;
        if wallet.loaded == loaded {
            let (code, state) = if loaded {
                ("wallet-loaded", "already")
            } else {
                ("wallet-not-loaded", "not")
            };
            let message = format!("wallet '{alias}' is {state} loaded");
            return Err(Failure::new(Exit::Locked, code, message).into());
        }
        if self.test_file(&wallet.name).exists() {
            if loaded {
                self.load_test_file(wallets, &wallet.name).await?;
            } else {
                wallets.detached.remove(&wallet.name);
                let _name = self.name_locks.lock(&wallet.name).await;
                self.registry.lock().await.remove(&wallet.name).await;
            }
        }
        set(&mut wallets.loaded, alias, loaded);
        if on_startup
            .is_some_and(|loads| wallets.on_startup.insert(alias.to_owned(), loads) != on_startup)
        {
            write_json(self.home.dir().join(STARTUP_FILE), &wallets.on_startup).await?;
        }
        Ok(TestWallet { loaded, ..wallet })
    }

    async fn load_test_file(
        &self,
        wallets: &mut TestWallets,
        name: &str,
    ) -> Result<(), WalletsError> {
        let file: WalletFile = read_json(&self.test_file(name))?;
        if file.detached && self.handovers.is_some() {
            wallets.detached.insert(name.to_owned());
            return Ok(());
        }
        self.open_test_account(name, &file).await
    }

    async fn open_test_account(&self, name: &str, file: &WalletFile) -> Result<(), WalletsError> {
        let Some(words) = &file.seed_words else {
            return Ok(());
        };
        let seed = SeedWords::parse(words)?.seed();
        self.add_from_seed(name, seed.as_slice(), file.kind)
            .await
            .map(drop)
    }

    /// Returns whether a wallet was created as a test wallet.
    pub(crate) fn has_test_file(&self, name: &str) -> bool {
        self.test_file(name).exists()
    }

    pub(super) fn test_file(&self, name: &str) -> PathBuf {
        self.home.dir().join(format!("{name}{WALLET_ENDING}"))
    }
}

/// Returns the name under `/v1/wallets`: the alias, or a hash of it where it is not a valid name.
fn name_of(alias: &str) -> Result<WalletName, Failure> {
    if alias.len() > MAX_ALIAS_BYTES {
        let message = format!("the wallet name is longer than {MAX_ALIAS_BYTES} bytes");
        return Err(Failure::new(Exit::Usage, "wallet-name", message));
    }
    let hash = sha256::Hash::hash(alias.as_bytes()).to_string();
    WalletName::parse(alias).or_else(|_| WalletName::parse(&format!("test-{}", &hash[..16])))
}

/// Inserts or removes an alias.
fn set(aliases: &mut BTreeSet<String>, alias: &str, is_member: bool) {
    if is_member {
        aliases.insert(alias.to_owned());
    } else {
        aliases.remove(alias);
    }
}

fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, WalletsError> {
    let bytes = read_private_file(path, MAX_FILE_BYTES).map_err(KeystoreError::from)?;
    // Security: the parser's message may quote the seed words.
    serde_json::from_slice(&Zeroizing::new(bytes)).map_err(|_| {
        let message = format!("{} is damaged; restore or delete it", path.display());
        Failure::new(Exit::Internal, "test-wallet-damaged", message).into()
    })
}

async fn write_json(path: PathBuf, value: &impl Serialize) -> Result<(), WalletsError> {
    let text = Zeroizing::new(format!("{:#}\n", serde_json::json!(value)));
    let write = move || replace_private_file(&path, text.as_bytes()).map_err(KeystoreError::from);
    blocking(move || Ok(write()?)).await
}
