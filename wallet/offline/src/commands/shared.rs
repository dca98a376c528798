//! Multisig (shared) wallets, and finding their signers' keystores in the wallet directory.

use std::collections::BTreeSet;

use synod_wallet_core::{
    bitcoin::{Psbt, bip32::Fingerprint},
    descriptors::{Descriptors, SignerKey},
    keystore::{Keystore, KeystoreError},
    psbt,
    signers::SharedKeys,
};
use zeroize::Zeroizing;

use super::{PublicWallet, Session, read_public_wallet};
use crate::{
    exit::{Exit, Failure},
    home::{Home, WalletKind, WalletName},
};

/// A shared wallet that a PSBT spends from, and the keystores that may sign for it.
#[derive(Debug, Clone)]
pub struct SharedWallet {
    /// Its public data.
    pub public: PublicWallet,
    /// The keystores of this directory whose keys take part, with their master keys' fingerprints; just the one that
    /// was named, if any.
    pub signers: Vec<(WalletName, Fingerprint)>,
}

/// Keystores that were opened to sign.
#[derive(Debug)]
pub struct Unlocked {
    /// Their names.
    pub names: Vec<String>,
    /// The keystores.
    pub keystores: Vec<Keystore>,
    /// What they sign with.
    pub keys: SharedKeys,
    /// Those that the password did not open.
    pub refused: Vec<String>,
}

/// Finds the shared wallet that a PSBT is signed or reviewed for: the selected one, or the one whose coins it spends. `None`
/// if the PSBT is for a single-key wallet, or for none in this directory.
///
/// # Errors
/// When the directory or the named wallet cannot be read.
pub fn find(session: &Session, psbt: &Psbt) -> Result<Option<SharedWallet>, Failure> {
    let named = match session.public_wallet() {
        Ok(public) => Some(public),
        Err(failure) if session.wallet.is_some() => return Err(failure),
        Err(_) => None,
    };
    if let Some(public) = &named {
        if public.descriptors.multisig().is_some() {
            let signers = taking_part(session, &public.descriptors)?;
            let public = public.clone();
            return Ok(Some(SharedWallet { public, signers }));
        }
        if public.wallet_kind == WalletKind::WatchOnly {
            return Ok(None);
        }
    }
    for public in shared_wallets(&session.home)? {
        let mut signers = taking_part(session, &public.descriptors)?;
        if let Some(named) = &named {
            signers.retain(|(name, _)| *name == named.name);
        }
        let may_sign = named.is_none() || !signers.is_empty();
        if may_sign && psbt::spends_from(psbt, &public.descriptors) {
            return Ok(Some(SharedWallet { public, signers }));
        }
    }
    Ok(None)
}

/// Reads the shared wallets of the directory; damaged files are left out.
fn shared_wallets(home: &Home) -> Result<Vec<PublicWallet>, Failure> {
    let wallets = home.wallets()?.into_iter();
    let watched = wallets.filter(|(_, wallet_kind)| *wallet_kind == WalletKind::WatchOnly);
    let sides = watched.filter_map(|(name, wallet_kind)| {
        let public = read_public_wallet(home, name, wallet_kind).ok()?;
        public.descriptors.multisig().is_some().then_some(public)
    });
    Ok(sides.collect())
}

/// Returns the shared wallets of the directory that a wallet's keystore signs for.
pub fn shared_with(home: &Home, public: &PublicWallet) -> Vec<WalletName> {
    let is_own = |signer: &SignerKey| {
        public.wallet_kind == WalletKind::Keys
            && signer.fingerprint() == public.descriptors.fingerprint()
    };
    let shared = shared_wallets(home).unwrap_or_default().into_iter();
    let shared = shared.filter(|it| it.descriptors.signers().iter().any(is_own));
    shared.map(|it| it.name).collect()
}

/// Finds the keystores whose master key is one of a wallet's signers, by their public part.
fn taking_part(
    session: &Session,
    descriptors: &Descriptors,
) -> Result<Vec<(WalletName, Fingerprint)>, Failure> {
    let wanted: BTreeSet<Fingerprint> = descriptors
        .signers()
        .iter()
        .map(SignerKey::fingerprint)
        .collect();
    let wallets = session.home.wallets()?.into_iter();
    let keystores = wallets.filter(|(_, wallet_kind)| *wallet_kind == WalletKind::Keys);
    let names = keystores.filter_map(|(name, _)| {
        let header = Keystore::read_header(&session.home.keystore(&name)).ok()?;
        let fingerprint = header.descriptors().ok()?.fingerprint();
        wanted.contains(&fingerprint).then_some((name, fingerprint))
    });
    Ok(names.collect())
}

impl Unlocked {
    /// Creates an empty set.
    pub fn new(descriptors: &Descriptors) -> Self {
        Self {
            names: Vec::new(),
            keystores: Vec::new(),
            keys: SharedKeys::new(descriptors),
            refused: Vec::new(),
        }
    }

    /// Adds an open keystore if it has keys in the wallet: a fingerprint like a signer's does not make it one.
    ///
    /// # Errors
    /// When the stored seed words make no keys.
    pub fn add(&mut self, name: &WalletName, keystore: Keystore) -> Result<(), KeystoreError> {
        if keystore.add_to(&mut self.keys)? > 0 {
            self.names.push(name.as_str().to_owned());
            self.keystores.push(keystore);
        }
        Ok(())
    }
}

impl SharedWallet {
    /// Takes a shared wallet by its public data.
    ///
    /// # Errors
    /// When the directory cannot be read.
    pub fn of(session: &Session, public: PublicWallet) -> Result<Self, Failure> {
        let signers = taking_part(session, &public.descriptors)?;
        Ok(Self { public, signers })
    }

    /// Leaves out the signers who have signed already, unless all have.
    #[must_use]
    pub fn without_signed(&self, psbt: &Psbt) -> Self {
        let signed = psbt::claimed_signers(psbt);
        let mut left = self.clone();
        left.signers.retain(|(_, master)| !signed.contains(master));
        if left.signers.is_empty() {
            return self.clone();
        }
        left
    }

    /// Refuses, before any prompt, when fewer keystores than a payment needs are here.
    ///
    /// # Errors
    /// [`Exit::Incomplete`] with how many signatures are missing.
    pub fn check_enough(&self) -> Result<(), Failure> {
        let Some(required) = self.public.descriptors.fewest_signatures() else {
            return Ok(());
        };
        let missing = required.saturating_sub(self.signers.len());
        if missing == 0 {
            return Ok(());
        }
        let names: Vec<&str> = self.signers.iter().map(|(name, _)| name.as_str()).collect();
        let here = match names.as_slice() {
            [] => "this directory has no signer's key".to_owned(),
            _ => format!("this directory has the keys of {}", names.join(", ")),
        };
        let message = format!(
            "a payment of '{}' needs {} signatures, and {here}: {missing} missing",
            self.public.name.as_str(),
            required
        );
        Err(Failure::new(Exit::Incomplete, "signers-missing", message).hint(
            "run `synod-wallet psbt create --to ADDRESS:AMOUNT -o pay.psbt`, have each signer in turn run `synod-wallet psbt sign pay.psbt -o pay.psbt --force`, then run `synod-wallet tx broadcast pay.psbt`",
        ))
    }

    /// Opens keystores until `wanted` signatures can be given. On a terminal each one's password is prompted for; a
    /// password from elsewhere is tried on all.
    ///
    /// # Errors
    /// When no signer's keystore is here, or none opens.
    pub fn unlock(&self, session: &Session, wanted: usize) -> Result<Unlocked, Failure> {
        if self.signers.is_empty() {
            let name = self.public.name.as_str();
            let message = format!("no keystore in this directory has a key of '{name}'");
            return Err(Failure::new(Exit::Refused, "watch-only", message)
                .hint("sign the PSBT where the signers' keys are"));
        }
        let mut unlocked = Unlocked::new(&self.public.descriptors);
        let mut password: Option<Zeroizing<String>> = None;
        for (name, _) in &self.signers {
            // In a policy the first keystores may hold recovery keys only.
            if unlocked.keys.count() >= wanted && !self.public.descriptors.is_policy() {
                break;
            }
            let opened = session.password.retrying(|| {
                if password.is_none() || session.password.is_prompted() {
                    password = Some(session.password.read_for(name.as_str())?);
                }
                let typed = password.as_deref().map_or("", String::as_str);
                Ok(session.open(name, typed)?)
            });
            match opened {
                Ok(keystore) => unlocked.add(name, keystore)?,
                Err(failure) if failure.code() == KeystoreError::BadPassword.code() => {
                    unlocked.refused.push(name.as_str().to_owned());
                }
                Err(failure) => return Err(failure),
            }
        }
        if unlocked.keystores.is_empty() {
            return Err(KeystoreError::BadPassword.into());
        }
        Ok(unlocked)
    }
}
