//! The preimage of a hash lock.

use std::fmt;

use bdk_wallet::{
    bitcoin::{
        hashes::{Hash as _, hash160, ripemd160, sha256},
        hex::{DisplayHex as _, FromHex as _},
        psbt::{Input, Psbt},
    },
    miniscript::{DefiniteDescriptorKey, hash256, policy::semantic::Policy},
};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use super::ContractError;
use crate::text;

/// The length of a secret in bytes; miniscript takes no other.
pub const SECRET_BYTES: usize = 32;
/// Longest file that is read as a secret, in bytes.
pub const MAX_SECRET_FILE_BYTES: usize = 1024;

/// A secret of 32 bytes.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct Secret([u8; SECRET_BYTES]);

impl Secret {
    /// Takes a new one from the system's randomness.
    ///
    /// # Errors
    /// [`ContractError::Random`].
    pub fn random() -> Result<Self, ContractError> {
        let mut bytes = [0; SECRET_BYTES];
        getrandom::fill(&mut bytes).map_err(|_| ContractError::Random)?;
        Ok(Self(bytes))
    }

    /// Reads a file's content: 32 bytes as they are, or as text of 64 hex digits.
    ///
    /// # Errors
    /// [`ContractError::Secret`].
    pub fn read(content: &[u8]) -> Result<Self, ContractError> {
        if let Ok(bytes) = <[u8; SECRET_BYTES]>::try_from(content) {
            return Ok(Self(bytes));
        }
        let text = text::decode(content).map(Zeroizing::new);
        let text = Zeroizing::new(text::compact(&text.map_err(|_| ContractError::Secret)?));
        let bytes = <[u8; SECRET_BYTES]>::from_hex(&text);
        bytes.map(Self).map_err(|_| ContractError::Secret)
    }

    /// Returns it as 64 hex digits.
    pub fn to_hex(&self) -> Zeroizing<String> {
        Zeroizing::new(self.0.to_lower_hex_string())
    }

    /// Returns its SHA256, as contracts name it.
    pub fn sha256(&self) -> sha256::Hash {
        sha256::Hash::hash(&self.0)
    }

    /// Returns whether it is the secret behind a hash.
    pub(super) fn opens(&self, hash: &Policy<DefiniteDescriptorKey>) -> bool {
        match hash {
            Policy::Sha256(hash) => *hash == self.sha256(),
            Policy::Hash256(hash) => *hash == hash256::Hash::hash(&self.0),
            Policy::Ripemd160(hash) => *hash == ripemd160::Hash::hash(&self.0),
            Policy::Hash160(hash) => *hash == hash160::Hash::hash(&self.0),
            _ => false,
        }
    }

    /// Puts it into an input of a PSBT, which then shows it to everybody who has the PSBT.
    pub(super) fn show_in(&self, input: &mut Input) {
        let bytes = self.0.to_vec();
        input.sha256_preimages.insert(self.sha256(), bytes.clone());
        let hash = hash256::Hash::hash(&self.0).to_byte_array();
        let hash = bdk_wallet::bitcoin::hashes::sha256d::Hash::from_byte_array(hash);
        input.hash256_preimages.insert(hash, bytes.clone());
        let hash = ripemd160::Hash::hash(&self.0);
        input.ripemd160_preimages.insert(hash, bytes.clone());
        let hash = hash160::Hash::hash(&self.0);
        input.hash160_preimages.insert(hash, bytes);
    }
}

/// Returns the secrets that a contract spend shows, which are the same in all of its inputs.
pub fn shown_secrets(psbt: &Psbt) -> Vec<Secret> {
    let first = psbt.inputs.first().into_iter();
    let preimages = first.flat_map(|input| input.sha256_preimages.values());
    preimages.filter_map(|it| Secret::read(it).ok()).collect()
}

/// Takes the secrets out of a PSBT, so that it can be kept where nothing secret is.
pub fn hide_secrets(psbt: &mut Psbt) {
    for input in &mut psbt.inputs {
        input.sha256_preimages.clear();
        input.hash256_preimages.clear();
        input.ripemd160_preimages.clear();
        input.hash160_preimages.clear();
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret(SHA256 {})", self.sha256())
    }
}
