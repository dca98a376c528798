//! The private keys of a multisig wallet's local signers.

use std::fmt;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        Sequence,
        bip32::{ChildNumber, DerivationPath, Xpriv, Xpub},
        key::Secp256k1,
        secp256k1::{All, Keypair},
    },
};

use crate::{
    NETWORK,
    descriptors::{DescriptorError, Descriptors, SignerKey},
    keys::{AccountKeys, COIN_TYPE, SHARED_PURPOSE, ScriptKind},
    psbt::{ApprovedPsbt, PsbtError, Signed, Signer},
};

/// Derives the key that a seed brings into a shared wallet: `m/48'/1'/ACCOUNT'/2'` (BIP48), `/1'` within P2SH, for taproot
/// `m/48'/1'/ACCOUNT'/3'` as Coldcard has it.
///
/// # Errors
/// When the account number is out of range, or the kind has no wallets with several signers.
pub fn signer_key(
    seed: &[u8],
    kind: ScriptKind,
    account: u32,
) -> Result<SignerKey, DescriptorError> {
    let script = match kind {
        ScriptKind::ShWsh => 1,
        ScriptKind::Wsh => 2,
        ScriptKind::Tr => 3,
        _ => return Err(DescriptorError::Kind),
    };
    let hardened = |index| {
        ChildNumber::from_hardened_idx(index).map_err(|_| DescriptorError::AccountNumber(account))
    };
    let steps = [SHARED_PURPOSE, COIN_TYPE, account, script].map(hardened);
    let path: DerivationPath = steps.into_iter().collect::<Result<Vec<_>, _>>()?.into();
    let secp = Secp256k1::new();
    let master = Xpriv::new_master(NETWORK, seed).map_err(|_| DescriptorError::Seed)?;
    let derived = master.derive_priv(&secp, &path);
    let mut derived = derived.map_err(|_| DescriptorError::Seed)?;
    let key = Xpub::from_priv(&secp, &derived);
    derived.private_key.non_secure_erase();
    Ok(SignerKey::new(Some((master.fingerprint(&secp), path)), key))
}

/// The private keys that sign for a wallet.
#[derive(Debug)]
pub enum WalletKeys {
    /// Of a wallet of one key.
    Account(AccountKeys),
    /// Of a shared wallet.
    Shared(Box<SharedKeys>),
}

impl Signer for WalletKeys {
    fn sign(&self, permitted: ApprovedPsbt) -> Result<Signed, PsbtError> {
        match self {
            Self::Account(keys) => keys.sign(permitted),
            Self::Shared(keys) => keys.sign(permitted),
        }
    }
}

/// The private keys of those signers of a shared wallet who are here.
pub struct SharedKeys {
    descriptors: Descriptors,
    accounts: Vec<Xpriv>,
    secp: Secp256k1<All>,
}

impl SharedKeys {
    /// Starts without any signer's keys.
    pub fn new(descriptors: &Descriptors) -> Self {
        Self {
            descriptors: descriptors.clone(),
            accounts: Vec::new(),
            secp: Secp256k1::new(),
        }
    }

    /// Adds the keys that a seed has in the wallet and returns their number.
    ///
    /// # Errors
    /// When the seed makes no keys.
    pub fn add_seed(&mut self, seed: &[u8]) -> Result<usize, DescriptorError> {
        let master = Xpriv::new_master(NETWORK, seed).map_err(|_| DescriptorError::Seed)?;
        let fingerprint = master.fingerprint(&self.secp);
        let before = self.accounts.len();
        for signer in self.descriptors.signers() {
            if signer.fingerprint() != fingerprint {
                continue;
            }
            let derived = master.derive_priv(&self.secp, &signer.path());
            let derived = derived.map_err(|_| DescriptorError::Seed)?;
            // Correctness: fingerprints are short, and a definition can name a wrong path.
            let is_key =
                Xpub::from_priv(&self.secp, &derived).public_key == signer.key().public_key;
            if is_key && !self.accounts.contains(&derived) {
                self.accounts.push(derived);
            }
        }
        Ok(self.accounts.len() - before)
    }

    /// Returns the number of signatures that these keys can give.
    pub fn count(&self) -> usize {
        self.accounts.len()
    }

    /// Returns the wallet's descriptors.
    pub fn descriptors(&self) -> &Descriptors {
        &self.descriptors
    }

    /// Derives the keys of one address, of the signers who are here, that count in an input with this sequence number.
    ///
    /// # Errors
    /// When the index is outside 0 to 2^31 - 1.
    pub fn keypairs(
        &self,
        keychain: KeychainKind,
        index: u32,
        sequence: Sequence,
    ) -> Result<Vec<Keypair>, DescriptorError> {
        let child =
            ChildNumber::from_normal_idx(index).map_err(|_| DescriptorError::Index(index))?;
        let wanted = self.descriptors.signing_keys((keychain, index), sequence)?;
        let mut keypairs = Vec::new();
        for account in &self.accounts {
            for step in self.descriptors.steps(keychain) {
                let steps = [ChildNumber::Normal { index: step }, child];
                let key = account.derive_priv(&self.secp, &steps);
                let key = key.map_err(|_| DescriptorError::Index(index))?;
                keypairs.push(key.to_keypair(&self.secp));
            }
        }
        keypairs.retain(|keypair| wanted.contains(&keypair.x_only_public_key().0));
        Ok(keypairs)
    }

    /// Returns the signing context.
    pub fn secp(&self) -> &Secp256k1<All> {
        &self.secp
    }
}

impl Drop for SharedKeys {
    fn drop(&mut self) {
        for account in &mut self.accounts {
            account.private_key.non_secure_erase();
        }
    }
}

impl fmt::Debug for SharedKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SharedKeys({})", self.accounts.len())
    }
}
