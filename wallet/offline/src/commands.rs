//! The offline commands. Each takes a [`Session`] and its arguments and returns its output.

pub mod address;
pub mod backup;
pub mod completions;
pub mod contract;
pub mod create;
pub mod export;
pub mod label;
pub mod manage;
pub mod message;
pub mod passwd;
pub mod psbt;
pub mod seed;
pub mod seeded;
pub mod shared;
pub mod signer;
pub mod wallets;

use std::path::PathBuf;

use synod_wallet_core::{
    descriptors::{DescriptorError, Descriptors},
    keys::AccountKeys,
    keystore::{Keystore, KeystoreError},
    psbt::KeychainPosition,
    signers::WalletKeys,
    watch_only::{MAX_WATCH_ONLY_BYTES, WatchOnly},
};

use self::shared::SharedWallet;
use crate::{
    exit::{Exit, Failure},
    home::{Home, WalletKind, WalletName},
    io::read_text,
    password::PasswordArgs,
};

/// The way back to the coins of a wallet whose password is lost.
const RECOVER_AGAIN: &str = "`synod-wallet create NAME --recover` recovers the coins from the seed words under a new name; \
    to keep labels and payments too, see docs/wallet-keys.md#a-forgotten-password";

/// What a command runs in: which wallets, which one, how to unlock it.
#[derive(Debug, Clone)]
pub struct Session {
    /// The wallet directory.
    pub home: Home,
    /// The wallet that was named, if any.
    pub wallet: Option<String>,
    /// Where the password comes from.
    pub password: PasswordArgs,
    /// Whether warnings count as confirmed.
    pub yes: bool,
    /// What is done with every keystore that was opened.
    pub opened: Option<Opened>,
    /// How reviews name the network; the cold wallet knows none.
    pub network: Option<String>,
    /// The network's seed file, and the name of a wallet whose keys derive from it.
    pub seeded: Option<(PathBuf, String)>,
    /// The wallets of the local network, which record contracts like those of the directory.
    pub neighbors: Vec<Session>,
    /// Where the wallet's database has the command's address, if a search would not reach it.
    pub position: Option<KeychainPosition>,
}

/// See [`Session::opened`].
pub type Opened = fn(&Session, &WalletName, &mut Keystore);

/// A wallet's public data.
#[derive(Debug, Clone)]
pub struct PublicWallet {
    /// The name.
    pub name: WalletName,
    /// Whether it has keys.
    pub wallet_kind: WalletKind,
    /// The descriptors.
    pub descriptors: Descriptors,
    /// The height before which it has no coins.
    pub birthday: u32,
}

impl Session {
    /// Reads the public data of the selected wallet; needs no password.
    ///
    /// # Errors
    /// When there is no such wallet or its file is damaged.
    pub fn public_wallet(&self) -> Result<PublicWallet, Failure> {
        if let Some((file, name)) = self.seeded() {
            return Ok(PublicWallet {
                name: WalletName::parse(name)?,
                wallet_kind: WalletKind::Keys,
                descriptors: seeded::keys(file, name)?.descriptors(),
                birthday: 0,
            });
        }
        let (name, wallet_kind) = self.home.find(self.wallet.as_deref())?;
        read_public_wallet(&self.home, name, wallet_kind)
    }

    /// Opens the signing keys of the selected wallet: its keystore's, or those of as many signers as a shared wallet needs.
    ///
    /// # Errors
    /// When they are not here, or a password is missing or wrong.
    pub fn wallet_keys(&self) -> Result<WalletKeys, Failure> {
        let public = self.public_wallet()?;
        let Some(required) = public.descriptors.fewest_signatures() else {
            return Ok(WalletKeys::Account(self.account_keys()?));
        };
        let shared = SharedWallet::of(self, public)?;
        shared.check_enough()?;
        let unlocked = shared.unlock(self, required)?;
        if unlocked.keys.count() < required {
            let message = format!(
                "wrong password for {}, whose signature is needed",
                unlocked.refused.join(", ")
            );
            return Err(Failure::new(Exit::Locked, "bad-password", message)
                .hint("omit the password file to be prompted for each signer's password"));
        }
        Ok(WalletKeys::Shared(Box::new(unlocked.keys)))
    }

    /// Refuses to begin a payment of a shared wallet whose signers are not here in sufficient number.
    ///
    /// # Errors
    /// As [`SharedWallet::check_enough`].
    pub fn check_signers(&self) -> Result<(), Failure> {
        SharedWallet::of(self, self.public_wallet()?)?.check_enough()
    }

    /// Refuses, before any prompt, a payment that cannot be signed here.
    ///
    /// # Errors
    /// As [`Self::check_signers`], and for a watch-only wallet.
    pub fn check_keys(&self) -> Result<(), Failure> {
        let public = self.public_wallet()?;
        if public.wallet_kind == WalletKind::WatchOnly
            && public.descriptors.fewest_signatures().is_none()
        {
            let hint = "`synod-wallet(hot) psbt create --to ADDRESS:AMOUNT -o pay.psbt` creates a PSBT to sign where the keys are; if they are on this machine, select them with --dir and -w";
            return Err(self.no_keys(&public, hint));
        }
        SharedWallet::of(self, public)?.check_enough()
    }

    /// Opens the keys of the selected single-signature wallet.
    ///
    /// # Errors
    /// As [`Self::keystore`].
    pub fn account_keys(&self) -> Result<AccountKeys, Failure> {
        match self.seeded() {
            Some((file, name)) => seeded::keys(file, name),
            None => Ok(self.keystore()?.keys()?),
        }
    }

    /// Opens the keystore of the selected wallet.
    ///
    /// # Errors
    /// When it has none, or the password is missing or wrong.
    pub fn keystore(&self) -> Result<Keystore, Failure> {
        self.check_not_seeded()?;
        let (name, wallet_kind) = self.home.find(self.wallet.as_deref())?;
        if wallet_kind == WalletKind::WatchOnly {
            let public = read_public_wallet(&self.home, name, wallet_kind)?;
            let hint = "run this where the keys are; if they are on this machine, select them with --dir and -w";
            return Err(self.no_keys(&public, hint));
        }
        self.password.retrying(|| {
            let opened = self.open(&name, &self.password.read()?);
            opened.map_err(|error| match error {
                KeystoreError::BadPassword => {
                    Failure::from(error).hint(format!("if you have forgotten it, {RECOVER_AGAIN}"))
                }
                other => other.into(),
            })
        })
    }

    /// Explains that a watch-only wallet cannot sign.
    fn no_keys(&self, public: &PublicWallet, hint: &str) -> Failure {
        if public.descriptors.multisig().is_some() {
            return DescriptorError::SeveralSigners.into();
        }
        let (name, dir) = (public.name.as_str(), self.home.dir().display());
        let message = format!("wallet '{name}' is watch-only and has no keys in {dir}");
        Failure::new(Exit::Refused, "watch-only", message).hint(hint)
    }

    fn open(&self, name: &WalletName, password: &str) -> Result<Keystore, KeystoreError> {
        let mut keystore = Keystore::open(&self.home.keystore(name), password)?;
        if let Some(opened) = self.opened {
            opened(self, name, &mut keystore);
        }
        Ok(keystore)
    }
}

/// Reads the public data of a wallet.
///
/// # Errors
/// When its file is damaged.
pub fn read_public_wallet(
    home: &Home,
    name: WalletName,
    wallet_kind: WalletKind,
) -> Result<PublicWallet, Failure> {
    let (descriptors, birthday) = match wallet_kind {
        WalletKind::Keys => {
            let header = Keystore::read_header(&home.keystore(&name))?;
            (header.descriptors()?, header.birthday)
        }
        WalletKind::WatchOnly => {
            let text = read_text(
                &home.watch_only(&name).to_string_lossy(),
                MAX_WATCH_ONLY_BYTES,
            )?;
            let file = WatchOnly::parse(&text)?;
            (file.descriptors()?, file.birthday())
        }
    };
    Ok(PublicWallet {
        name,
        wallet_kind,
        descriptors,
        birthday,
    })
}
