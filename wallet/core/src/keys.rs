//! The private keys of one account (BIP44, 49, 84, 86; coin type 1).

mod first_addresses;
mod script_kind;

use std::fmt;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{
        bip32::{ChildNumber, DerivationPath, Fingerprint, Xpriv, Xpub},
        hashes::{Hash as _, HashEngine as _, Hmac, HmacEngine, sha256},
        key::Secp256k1,
        secp256k1::{All, Keypair},
    },
};
use zeroize::Zeroizing;

pub use self::script_kind::{SHARED_PURPOSE, ScriptKind};
use crate::{
    NETWORK,
    descriptors::{DescriptorError, Descriptors},
    stake::{OWNER_CHAIN, OWNER_INDEX},
};

/// BIP44's coin type of every test network.
pub const COIN_TYPE: u32 = 1;

/// The private key of an account, from which every key of its two keychains is derived.
pub struct AccountKeys {
    kind: ScriptKind,
    fingerprint: Fingerprint,
    path: DerivationPath,
    account: Xpriv,
    secp: Secp256k1<All>,
}

impl AccountKeys {
    /// Derives an account from a seed (BIP32: 16 to 64 bytes).
    ///
    /// # Errors
    /// When the seed or the account number cannot make keys, or the kind has several signers.
    pub fn from_seed(seed: &[u8], kind: ScriptKind, account: u32) -> Result<Self, DescriptorError> {
        if kind.is_shared() {
            return Err(DescriptorError::SeveralSigners);
        }
        let secp = Secp256k1::new();
        let master = Xpriv::new_master(NETWORK, seed).map_err(|_| DescriptorError::Seed)?;
        let hardened = |n| {
            ChildNumber::from_hardened_idx(n).map_err(|_| DescriptorError::AccountNumber(account))
        };
        let path: DerivationPath = vec![
            hardened(kind.purpose())?,
            hardened(COIN_TYPE)?,
            hardened(account)?,
        ]
        .into();
        let derived = master
            .derive_priv(&secp, &path)
            .map_err(|_| DescriptorError::Seed)?;
        Ok(Self {
            kind,
            fingerprint: master.fingerprint(&secp),
            path,
            account: derived,
            secp,
        })
    }

    /// Returns the public descriptors of the account.
    pub fn descriptors(&self) -> Descriptors {
        let xpub = Xpub::from_priv(&self.secp, &self.account);
        Descriptors::from_xpub(self.kind, self.fingerprint, &self.path, xpub)
            .expect("an account key of our own derivation makes valid descriptors")
    }

    /// Derives the key of one address.
    ///
    /// # Errors
    /// When the index is outside 0 to 2^31 - 1.
    pub fn keypair(&self, keychain: KeychainKind, index: u32) -> Result<Keypair, DescriptorError> {
        let child =
            ChildNumber::from_normal_idx(index).map_err(|_| DescriptorError::Index(index))?;
        let chain = ChildNumber::Normal {
            index: u32::from(keychain == KeychainKind::Internal),
        };
        let key = self
            .account
            .derive_priv(&self.secp, &[chain, child])
            .map_err(|_| DescriptorError::Index(index))?;
        Ok(key.to_keypair(&self.secp))
    }

    /// Derives the key that owns the account's stake.
    ///
    /// # Errors
    /// Never for keys that exist: the derivation fails with a chance of 2^-127.
    pub fn stake_keypair(&self) -> Result<Keypair, DescriptorError> {
        let steps = [OWNER_CHAIN, OWNER_INDEX].map(|index| ChildNumber::Normal { index });
        let key = self
            .account
            .derive_priv(&self.secp, &steps)
            .map_err(|_| DescriptorError::Index(OWNER_INDEX))?;
        Ok(key.to_keypair(&self.secp))
    }

    /// Derives the key of any chain and index of the account.
    ///
    /// # Errors
    /// When one of them is outside 0 to 2^31 - 1.
    pub(crate) fn keypair_at(&self, chain: u32, index: u32) -> Result<Keypair, DescriptorError> {
        let step = |it| ChildNumber::from_normal_idx(it).map_err(|_| DescriptorError::Index(it));
        let steps = [step(chain)?, step(index)?];
        let key = self.account.derive_priv(&self.secp, &steps);
        let key = key.map_err(|_| DescriptorError::Index(index))?;
        Ok(key.to_keypair(&self.secp))
    }

    /// Returns a pseudorandom value that only the owner of the account can compute: HMAC-SHA256 under its private key.
    pub(crate) fn keyed_hash(&self, domain: &[u8], input: &[u8; 32]) -> [u8; 32] {
        let secret = Zeroizing::new(self.account.private_key.secret_bytes());
        let mut engine = HmacEngine::<sha256::Hash>::new(&*secret);
        engine.input(domain);
        engine.input(input);
        Hmac::from_engine(engine).to_byte_array()
    }

    /// Returns the kind of the account's outputs.
    pub fn kind(&self) -> ScriptKind {
        self.kind
    }

    /// Returns the signing context.
    pub fn secp(&self) -> &Secp256k1<All> {
        &self.secp
    }
}

impl Drop for AccountKeys {
    fn drop(&mut self) {
        self.account.private_key.non_secure_erase();
    }
}

impl fmt::Debug for AccountKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "AccountKeys({}, {}/{})",
            self.kind, self.fingerprint, self.path
        )
    }
}
