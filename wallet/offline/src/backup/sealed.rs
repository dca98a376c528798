//! The encryption of a backup.
//!
//! The file begins with a container of [`synod_keyfile`], its *head*. In version 1 the head's secret is the whole backup. In
//! version 2 it is a random key, and the backup follows as a [`CipherStream`] under that key.

use std::io::{self, Cursor, Read};

use serde::{Deserialize, Serialize};
use synod_keyfile::{
    CipherStream, ContainerError, EncryptionKey, Format, KdfParams, NONCE_BYTES, SealedFile,
    TAG_BYTES, random_bytes,
};
use synod_wallet_core::keystore::KeystoreError;
use zeroize::Zeroizing;

use super::{Backup, malformed, unreadable};
use crate::exit::{Exit, Failure};

/// The largest backup of version 1, in bytes. It is decrypted in memory.
pub const MAX_VERSION_1_BYTES: usize = 1024 * 1024 * 1024;

const FORMAT: Format = Format {
    magic: b"SYNDBAK",
    version: 2,
    max_header_bytes: 1024,
};
/// The magic bytes, the version and the length of the header.
const PREFIX_BYTES: usize = 12;
const KEY_BYTES: usize = 32;

#[derive(Serialize, Deserialize)]
struct Header {
    kdf: KdfParams,
    salt: [u8; 16],
}

/// The bytes of a backup file, which are encrypted as they are read.
pub struct BackupFile {
    /// The length of the whole file.
    pub size_bytes: u64,
    bytes: Box<dyn Read + Send>,
}

impl Read for BackupFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.bytes.read(buffer)
    }
}

impl Backup {
    /// Derives the key, and returns the file.
    ///
    /// # Errors
    /// When the password is empty, or the system has no randomness.
    pub fn encrypt(self, password: &str) -> Result<BackupFile, Failure> {
        let salt = random_bytes().map_err(KeystoreError::from)?;
        let nonce = random_bytes().map_err(KeystoreError::from)?;
        let key = Zeroizing::new(random_bytes().map_err(KeystoreError::from)?);
        self.encrypt_with(password, salt, nonce, &key)
    }

    fn encrypt_with(
        self,
        password: &str,
        salt: [u8; 16],
        nonce: [u8; NONCE_BYTES],
        stream_key: &EncryptionKey,
    ) -> Result<BackupFile, Failure> {
        let kdf = KdfParams::default();
        let header = Header { kdf, salt };
        let key = header.derive_key(password)?;
        let header = serde_json::to_vec(&header).expect("texts and numbers are JSON");
        let head = FORMAT.seal_with_nonce((FORMAT.version, &header), &stream_key[..], &key, nonce);
        let head = head.map_err(KeystoreError::from)?;
        let (payload, size) = self.into_payload();
        Ok(BackupFile {
            size_bytes: head.len() as u64 + CipherStream::encrypted_bytes(size),
            bytes: Box::new(Cursor::new(head).chain(CipherStream::encrypt(stream_key, payload))),
        })
    }
}

/// A backup file whose head has been read.
pub struct SealedBackup {
    head: Vec<u8>,
    header: Header,
    rest: Box<dyn Read + Send>,
}

impl SealedBackup {
    /// Reads the head of a file; that needs no password.
    ///
    /// # Errors
    /// When it is no backup or a newer one, or cannot be read.
    pub fn read(mut file: Box<dyn Read + Send>) -> Result<Self, Failure> {
        let mut head = Vec::new();
        let mut read_to = |head: &mut Vec<u8>, length: usize| {
            let missing = length.saturating_sub(head.len()) as u64;
            let read = (&mut file).take(missing).read_to_end(head);
            read.map(|_| head.len() == length)
                .map_err(|error| unreadable(&error))
        };
        read_to(&mut head, PREFIX_BYTES)?;
        let header_bytes = head.last_chunk().map_or(0, |it| u32::from_le_bytes(*it));
        let header_bytes = FORMAT.max_header_bytes.min(header_bytes as usize);
        let length = PREFIX_BYTES + header_bytes + NONCE_BYTES + KEY_BYTES + TAG_BYTES;
        let is_complete = read_to(&mut head, length)?;
        let parsed = parse(&head)?;
        let header = serde_json::from_slice(parsed.header).map_err(malformed)?;
        if !is_complete {
            return Err(malformed(ContainerError::CutShort));
        }
        if parsed.version == 1 && read_to(&mut head, MAX_VERSION_1_BYTES + 1)? {
            let message = format!("a backup of version 1 has at most {MAX_VERSION_1_BYTES} bytes");
            return Err(Failure::new(Exit::InvalidData, "file-too-large", message));
        }
        Ok(Self {
            head,
            header,
            rest: file,
        })
    }

    /// Returns the bytes that have been read. They identify the backup, because they include its random salt.
    pub fn head(&self) -> &[u8] {
        &self.head
    }

    /// Tries a password, which takes a key derivation, and returns the secret for [`Self::open`].
    ///
    /// # Errors
    /// When the password is wrong, or the head was changed.
    pub fn unlock(&self, password: &str) -> Result<Zeroizing<Vec<u8>>, Failure> {
        let secret = parse(&self.head)?.open(&self.header.derive_key(password)?);
        secret.ok_or_else(|| {
            Failure::from(KeystoreError::wrong(password)).hint(
                "a backup keeps the password that it was made with, also after `synod-wallet passwd`; \
                 without that password, `synod-wallet create NAME --recover` recovers the coins from the seed words",
            )
        })
    }

    /// Begins to decrypt the file.
    ///
    /// # Errors
    /// When its beginning is damaged.
    pub fn open(self, secret: Zeroizing<Vec<u8>>) -> Result<Backup, Failure> {
        if parse(&self.head)?.version == 1 {
            return Backup::from_payload(Box::new(Cursor::new(secret)));
        }
        let key = <[u8; KEY_BYTES]>::try_from(&secret[..]).map_err(malformed)?;
        let stream = CipherStream::decrypt(&Zeroizing::new(key), self.rest);
        Backup::from_payload(Box::new(stream))
    }
}

fn parse(head: &[u8]) -> Result<SealedFile<'_>, Failure> {
    FORMAT.parse(head).map_err(|error| match error {
        ContainerError::UnknownVersion(version) => {
            let message = format!("unsupported backup version {version} (expected 1 or 2)");
            Failure::new(Exit::InvalidData, "backup-version", message)
                .hint("restore it with a newer version of the wallet")
        }
        other => malformed(other),
    })
}

impl Header {
    fn derive_key(&self, password: &str) -> Result<EncryptionKey, KeystoreError> {
        // As in the keystore, a password file's byte-order mark does not count.
        let password = password.strip_prefix('\u{feff}').unwrap_or(password);
        if password.is_empty() {
            return Err(KeystoreError::EmptyPassword);
        }
        self.kdf.check()?;
        Ok(self.kdf.derive(password, &self.salt)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOLDEN: &[u8] = include_bytes!("../../../cold/tests/golden/backup-v2.bin");

    #[test]
    fn version_2_is_written_byte_for_byte() {
        let sealed = SealedBackup::read(Box::new(GOLDEN)).expect("a backup");
        let secret = sealed.unlock("right").expect("its password");
        let backup = sealed.open(secret).expect("a manifest");
        let file = backup.encrypt_with("right", [1; 16], [2; 24], &Zeroizing::new([3; 32]));
        let (mut file, mut bytes) = (file.expect("encrypted"), Vec::new());
        file.read_to_end(&mut bytes).expect("read");
        assert!(bytes == GOLDEN);
        assert_eq!(file.size_bytes, GOLDEN.len() as u64);
    }
}
