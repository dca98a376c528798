//! The wallet directory: its wallets and the paths of their files.

mod contracts;
mod rename;
mod scratch;
mod secrets;

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;
use synod_atomic_file::data_directory;

pub use self::{
    contracts::MAX_CONTRACTS,
    rename::{HIDDEN_ENDINGS, WalletLock, in_use},
    scratch::{SCRATCH_ENDING, Scratch},
    secrets::Unpublished,
};
use crate::exit::{Exit, Failure};

/// Longest wallet name, in characters.
pub const MAX_NAME_CHARS: usize = 64;
/// Ending of a keystore file.
pub const KEYSTORE_ENDING: &str = ".wallet";
/// Ending of a watch-only file.
pub const WATCH_ONLY_ENDING: &str = ".watch.json";
/// Ending of the file with a wallet's contracts.
pub const CONTRACTS_ENDING: &str = ".contracts";
/// Ending of the file that marks a swap's secret as unpublished.
pub const UNPUBLISHED_ENDING: &str = ".unpublished";
/// Ending of the file with the hashes of a wallet's tokens for the wallet service.
pub const TOKENS_ENDING: &str = ".tokens.json";
/// Ending of the hot wallet's database.
pub const DATABASE_ENDING: &str = ".sqlite";
/// The length of the key in `NAME.KEY.sqlite`, the database of a further network.
pub const NETWORK_KEY_CHARS: usize = 16;

/// Returns whether a text can be such a key.
pub fn is_network_key(text: &str) -> bool {
    text.len() == NETWORK_KEY_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Options that select the wallet.
#[derive(Debug, Clone, Default, Args)]
pub struct HomeArgs {
    /// Directory of the wallets [default: ~/.synod/wallets]
    #[arg(long, value_name = "DIR", global = true, env = "SYNOD_WALLET_DIR")]
    pub dir: Option<PathBuf>,
    /// Wallet to use; optional when there is only one
    #[arg(
        long,
        short = 'w',
        value_name = "NAME",
        global = true,
        env = "SYNOD_WALLET"
    )]
    pub wallet: Option<String>,
}

/// Whether a wallet holds keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WalletKind {
    /// It has a keystore.
    Keys,
    /// It has public descriptors only.
    WatchOnly,
}

/// A wallet's name, safe to be part of a file name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct WalletName(String);

impl WalletName {
    /// Checks a name: lower-case letters, digits, `-` and `_`, beginning with a letter or digit.
    ///
    /// # Errors
    /// When it has other characters or is empty or too long.
    pub fn parse(name: &str) -> Result<Self, Failure> {
        let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_';
        let begins = name.starts_with(|c: char| c.is_ascii_alphanumeric());
        if begins && name.len() <= MAX_NAME_CHARS && name.chars().all(fits) {
            return Ok(Self(name.to_owned()));
        }
        let message =
            format!("invalid wallet name (expected 1 to {MAX_NAME_CHARS} of a-z, 0-9, - and _)");
        Err(Failure::new(Exit::Usage, "wallet-name", message))
    }

    /// Returns the name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The wallet directory.
#[derive(Debug, Clone)]
pub struct Home {
    dir: PathBuf,
}

impl Home {
    /// Takes a directory; it is made when the first wallet is.
    pub fn new(dir: PathBuf) -> Self {
        Self { dir }
    }

    /// Finds the directory from the options.
    ///
    /// # Errors
    /// When none is given and there is no home directory.
    pub fn from_args(args: &HomeArgs) -> Result<Self, Failure> {
        if let Some(dir) = &args.dir {
            return Ok(Self::new(dir.clone()));
        }
        let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty());
        let home = home.ok_or_else(|| {
            Failure::new(Exit::Usage, "no-home", "there is no home directory")
                .hint("set --dir or SYNOD_WALLET_DIR")
        })?;
        Ok(Self::new(home.join(".synod").join("wallets")))
    }

    /// Makes the directory, for its owner only.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn make(&self) -> Result<(), Failure> {
        data_directory::create(&self.dir).map_err(|e| {
            Failure::new(
                Exit::Internal,
                "wallet-dir",
                format!("{}: {e}", self.dir.display()),
            )
        })
    }

    /// Refuses to let root use the wallets of another user, who could not open the files that even a read can create.
    ///
    /// # Errors
    /// When this process is root's, and the wallets are not.
    pub fn check_user(&self) -> Result<(), Failure> {
        let mut entries = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        let wallet = entries.find(|it| it.file_name().to_str().and_then(wallet_of).is_some());
        data_directory::check_user_by(&self.dir, wallet.map(|it| it.path()).as_deref())
            .map_err(|error| Failure::new(Exit::Refused, "wallet-dir", error))
    }

    /// Returns the directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the path of a wallet's keystore.
    pub fn keystore(&self, name: &WalletName) -> PathBuf {
        self.dir.join(format!("{}{KEYSTORE_ENDING}", name.as_str()))
    }

    /// Returns the path of a wallet's watch-only file.
    pub fn watch_only(&self, name: &WalletName) -> PathBuf {
        self.dir
            .join(format!("{}{WATCH_ONLY_ENDING}", name.as_str()))
    }

    /// Returns the path of a wallet's database.
    pub fn database(&self, name: &WalletName) -> PathBuf {
        self.file(name, DATABASE_ENDING)
    }

    /// Returns the path of the wallet's file with this ending.
    pub(crate) fn file(&self, name: &WalletName, ending: &str) -> PathBuf {
        self.dir.join(format!("{}{ending}", name.as_str()))
    }

    /// Returns the wallets by name.
    ///
    /// # Errors
    /// When the directory cannot be read; one that does not exist holds no wallets.
    pub fn wallets(&self) -> Result<Vec<(WalletName, WalletKind)>, Failure> {
        let entries = match fs::read_dir(&self.dir) {
            Ok(entries) => entries,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(e) => {
                return Err(Failure::new(
                    Exit::Internal,
                    "wallet-dir",
                    format!("{}: {e}", self.dir.display()),
                ));
            }
        };
        let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let mut wallets: Vec<_> = names.filter_map(|file| wallet_of(&file)).collect();
        wallets.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(wallets)
    }

    /// Returns the kind of the wallet with this name, if there is one, without listing the directory.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn kind(&self, name: &WalletName) -> Result<Option<WalletKind>, Failure> {
        for (path, kind) in [
            (self.keystore(name), WalletKind::Keys),
            (self.watch_only(name), WalletKind::WatchOnly),
        ] {
            match path.symlink_metadata() {
                Ok(_) => return Ok(Some(kind)),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => return Err(self.broken(&error)),
            }
        }
        Ok(None)
    }

    /// Finds the selected wallet: the named one, else the only one.
    ///
    /// # Errors
    /// [`Exit::NotFound`] when it does not exist, [`Exit::Usage`] when there are several.
    pub fn find(&self, name: Option<&str>) -> Result<(WalletName, WalletKind), Failure> {
        if let Some(name) = name {
            let name = WalletName::parse(name)?;
            return match self.kind(&name)? {
                Some(kind) => Ok((name, kind)),
                None => Err(self.not_found(&format!("wallet '{}' not found", name.as_str()))),
            };
        }
        match self.wallets()?.as_slice() {
            [only] => Ok(only.clone()),
            [] => Err(self.not_found("no wallet found")),
            _ => Err(
                Failure::new(Exit::Usage, "wallet-ambiguous", "there are several wallets")
                    .hint("-w NAME selects one; `synod-wallet list` shows them"),
            ),
        }
    }

    /// Checks the name of a new wallet.
    ///
    /// # Errors
    /// [`Exit::Refused`] when there is a wallet of that name, [`Exit::Usage`] when it cannot be a name.
    pub fn free_name(&self, name: &str) -> Result<WalletName, Failure> {
        let name = WalletName::parse(name)?;
        if self.kind(&name)?.is_some() || self.is_being_removed(&name) {
            let message = format!("wallet '{}' already exists", name.as_str());
            return Err(Failure::new(Exit::Refused, "wallet-exists", message));
        }
        self.check_no_wal(&name)?;
        Ok(name)
    }

    fn not_found(&self, message: &str) -> Failure {
        let message = format!("{message} in {}", self.dir.display());
        Failure::new(Exit::NotFound, "wallet-not-found", message)
            .hint("`synod-wallet list` shows the wallets; `synod-wallet create NAME` creates a new one, and `synod-wallet create NAME --watch-only FILE` imports a shared one from its descriptor or BSMS file")
    }
}

fn wallet_of(file: &str) -> Option<(WalletName, WalletKind)> {
    let (name, wallet_kind) = match file.strip_suffix(KEYSTORE_ENDING) {
        Some(name) => (name, WalletKind::Keys),
        None => (file.strip_suffix(WATCH_ONLY_ENDING)?, WalletKind::WatchOnly),
    };
    Some((WalletName::parse(name).ok()?, wallet_kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_leave_the_directory() {
        for good in ["a", "shop-1", "0_x", &"x".repeat(MAX_NAME_CHARS)] {
            assert!(WalletName::parse(good).is_ok(), "{good}");
        }
        for bad in [
            "",
            ".",
            "..",
            "../a",
            "a/b",
            "A",
            "a b",
            ".a",
            "-a",
            "é",
            &"x".repeat(MAX_NAME_CHARS + 1),
        ] {
            assert!(WalletName::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_only_wallet_is_found_without_a_name() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let home = Home::new(directory.path().to_owned());
        assert_eq!(home.find(None).map_err(|f| f.exit()), Err(Exit::NotFound));
        fs::write(directory.path().join("a.wallet"), "").expect("file");
        fs::write(directory.path().join(".a.wallet.lock"), "").expect("file");
        assert_eq!(
            home.find(None).expect("one"),
            (WalletName("a".to_owned()), WalletKind::Keys)
        );
        fs::write(directory.path().join("b.watch.json"), "").expect("file");
        assert_eq!(home.find(None).map_err(|f| f.exit()), Err(Exit::Usage));
        assert_eq!(
            home.find(Some("b")).expect("named").1,
            WalletKind::WatchOnly
        );
        assert_eq!(
            home.find(Some("c")).map_err(|f| f.exit()),
            Err(Exit::NotFound)
        );
    }
}
