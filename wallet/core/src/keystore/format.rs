//! Serialization of the keystore file.

use bdk_wallet::bitcoin::hex::{DisplayHex, FromHex};
use serde::{Deserialize, Serialize};
use synod_keyfile::{ContainerError, EncryptionKey, Format, KdfError, SealedFile, random_bytes};
use zeroize::Zeroizing;

use super::{KdfParams, KeystoreError, Payload};
use crate::{NETWORK, descriptors::Descriptors, mnemonic::MnemonicError};

/// The version of the format that is written. All lower ones are read too.
pub const VERSION: u8 = 3;
/// Longest header, in bytes.
pub const MAX_HEADER_BYTES: usize = 16 * 1024;

const FORMAT: Format = Format {
    magic: b"SYNDWLT",
    version: VERSION,
    max_header_bytes: MAX_HEADER_BYTES,
};
const SALT_BYTES: usize = 16;

impl From<ContainerError> for KeystoreError {
    fn from(error: ContainerError) -> Self {
        match error {
            ContainerError::CutShort => Self::Malformed("cut short"),
            ContainerError::Magic => Self::Malformed("wrong magic bytes"),
            ContainerError::LongHeader => Self::Malformed("header too long"),
            ContainerError::UnknownVersion(version) => Self::UnknownVersion(version),
            ContainerError::LongSecret => Self::Full("payload"),
            ContainerError::NoRandomness(_) => MnemonicError::NoEntropy.into(),
        }
    }
}

/// The public part of a keystore: readable without the password, sealed as associated data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// The network, always `regtest`.
    pub network: String,
    /// How the password becomes the key.
    pub kdf: KdfParams,
    /// The salt, 16 bytes in hex.
    pub(super) salt: String,
    /// The receiving descriptor.
    pub external: String,
    /// The change descriptor.
    pub internal: String,
    /// The height before which the wallet has no coins.
    pub birthday: u32,
}

impl Header {
    pub(super) fn new(
        descriptors: &Descriptors,
        birthday: u32,
        kdf: KdfParams,
    ) -> Result<Self, KeystoreError> {
        let salt: [u8; SALT_BYTES] = random_bytes()?;
        Ok(Self {
            network: NETWORK.to_string(),
            kdf,
            salt: salt.to_lower_hex_string(),
            external: descriptors.external(),
            internal: descriptors.internal(),
            birthday,
        })
    }

    /// Returns the descriptors.
    ///
    /// # Errors
    /// When they are not of a supported form.
    pub fn descriptors(&self) -> Result<Descriptors, KeystoreError> {
        Ok(Descriptors::parse(&self.external, &self.internal)?)
    }

    pub(super) fn derive_key(&self, password: &str) -> Result<EncryptionKey, KeystoreError> {
        let salt = <[u8; SALT_BYTES]>::from_hex(&self.salt)
            .map_err(|_| KeystoreError::Malformed("salt"))?;
        Ok(self.kdf.derive(password, &salt)?)
    }

    fn check(&self) -> Result<(), KeystoreError> {
        if self.network != NETWORK.to_string() {
            return Err(KeystoreError::WrongNetwork(crate::text::displayable(
                &self.network,
            )));
        }
        check_kdf(self.kdf)?;
        self.descriptors().map(|_| ())
    }
}

/// Checks the cost of a key, of new files and of those that are read.
pub(super) fn check_kdf(kdf: KdfParams) -> Result<(), KdfError> {
    // This crate's own unit tests take weaker parameters, which cost no time.
    #[cfg(test)]
    if kdf == super::tests::weak_kdf() {
        return Ok(());
    }
    kdf.check()
}

/// A keystore file taken apart, its header read and checked, its payload still encrypted.
pub(super) struct Sealed<'a> {
    pub(super) header: Header,
    file: SealedFile<'a>,
}

pub(super) fn parse(bytes: &[u8]) -> Result<Sealed<'_>, KeystoreError> {
    let file = FORMAT.parse(bytes)?;
    let header: Header =
        serde_json::from_slice(file.header).map_err(|_| KeystoreError::Malformed("header"))?;
    header.check()?;
    Ok(Sealed { header, file })
}

pub(super) fn open(sealed: &Sealed<'_>, key: &EncryptionKey) -> Result<Payload, KeystoreError> {
    let plain = sealed.file.open(key).ok_or(KeystoreError::BadPassword)?;
    let mut payload: Payload =
        serde_json::from_slice(&plain).map_err(|_| KeystoreError::Malformed("payload"))?;
    if sealed.file.version < 3 {
        payload.convert_reference_marks();
    }
    Ok(payload)
}

pub(super) fn seal(
    header: &Header,
    key: &EncryptionKey,
    payload: &Payload,
) -> Result<Vec<u8>, KeystoreError> {
    let (header, plain) = encode(header, payload)?;
    Ok(FORMAT.seal(VERSION, &header, &plain, key)?)
}

/// As `seal` with a given version and nonce, to compare the bytes with those of golden files.
#[cfg(test)]
pub(super) fn seal_with_nonce(
    version: u8,
    header: &Header,
    key: &EncryptionKey,
    payload: &Payload,
    nonce: [u8; synod_keyfile::NONCE_BYTES],
) -> Result<Vec<u8>, KeystoreError> {
    let (header, plain) = encode(header, payload)?;
    let header = (version, header.as_slice());
    Ok(FORMAT.seal_with_nonce(header, &plain, key, nonce)?)
}

fn encode(
    header: &Header,
    payload: &Payload,
) -> Result<(Vec<u8>, Zeroizing<Vec<u8>>), KeystoreError> {
    let header = serde_json::to_vec(header).map_err(|_| KeystoreError::Malformed("header"))?;
    let plain = serde_json::to_vec(payload).map_err(|_| KeystoreError::Malformed("payload"))?;
    Ok((header, Zeroizing::new(plain)))
}
