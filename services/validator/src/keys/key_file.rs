//! The key file: one sealing key, encrypted under a passphrase.
//!
//! The layout is that of [`synod_keyfile`], with the magic bytes `SYNDKEY` and version 1. The header is JSON
//! ([`KeyHeader`]); the secret has 64 bytes: the signing secret, then the hash chain's.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use synod_api::{HashHex, NodeIdHex};
use synod_keyfile::{
    ContainerError, Format, KdfError, KdfParams, NoRandomness, PrivateFileError,
    create_private_file, random_bytes, read_private_file,
};
use synod_seal::SealKey;
use synod_service::atomic_file::{self, Mode};

use super::{SECRET_BYTES, SealingKey};
use crate::protection::MAX_KEYS;

/// The maximum size of a key file or passphrase file.
pub(super) const MAX_FILE_BYTES: u64 = 64 * 1024;
/// The version of the layout.
const VERSION: u8 = 1;
const FORMAT: Format = Format {
    magic: b"SYNDKEY",
    version: VERSION,
    max_header_bytes: 4096,
};
/// The extension of key files, which are named after their public key.
const EXTENSION: &str = "key";

/// The reason why a key file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The file could not be read or written.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// The file has a newer format version than this build supports.
    #[error(
        "{path} has version {found}, this build supports versions up to {VERSION}: use the newer \
         program that wrote it"
    )]
    Newer {
        /// The file.
        path: PathBuf,
        /// The file's format version.
        found: u8,
    },
    /// The file is truncated, or is not a key file.
    #[error("not a key file: {0}")]
    Malformed(ContainerError),
    /// The JSON header cannot be parsed.
    #[error("not a key file: its header is damaged")]
    Header,
    /// Deriving the encryption key from the passphrase failed.
    #[error("key file: {0}")]
    Kdf(#[from] KdfError),
    /// One of a directory's files is damaged.
    #[error("{0}: {1}; replace it with a good copy")]
    Damaged(PathBuf, Box<Self>),
    /// Wrong passphrase, or the file was changed.
    #[error("wrong passphrase, or the file {0} was changed")]
    Passphrase(PathBuf),
    /// The passphrase is wrong, and is not valid text.
    #[error("wrong passphrase: {0}")]
    PassphraseText(#[from] synod_keyfile::PassphraseError),
    /// The directory has more key files than the limit.
    #[error("{0} holds more than {MAX_KEYS} key files")]
    TooMany(PathBuf),
    /// The operating system's random source failed.
    #[error(transparent)]
    NoRandomness(#[from] NoRandomness),
}

impl KeyFileError {
    fn is_damage(&self) -> bool {
        matches!(self, Self::Malformed(_) | Self::Header | Self::Kdf(_))
    }
}

/// The public part of a key file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyHeader {
    /// The key, X-only.
    pub key: HashHex,
    /// The hash chain's anchor: the hash of its first reveal.
    pub anchor: HashHex,
    /// The length of the hash chain.
    pub chain_length: u32,
    /// The parameters for deriving the encryption key from the passphrase.
    pub kdf: KdfParams,
    /// The salt.
    salt: NodeIdHex,
}

impl KeyHeader {
    /// Returns the public key.
    #[must_use]
    pub fn public(&self) -> SealKey {
        SealKey(self.key.to_bytes())
    }
}

/// A key file that is parsed, but not decrypted.
#[derive(Clone, Debug)]
pub struct KeyFile {
    path: PathBuf,
    header: KeyHeader,
    bytes: Vec<u8>,
}

impl KeyFile {
    /// Encrypts a key into a new file in `directory`, and syncs it to disk.
    ///
    /// # Errors
    /// A file for this key exists, or I/O fails.
    pub fn create(
        directory: &Path,
        key: &SealingKey,
        passphrase: &str,
    ) -> Result<PathBuf, KeyFileError> {
        let header = KeyHeader {
            key: HashHex::from_bytes(key.public().0),
            anchor: HashHex::from_bytes(key.anchor()),
            chain_length: key.chain_length(),
            kdf: KdfParams::default(),
            salt: NodeIdHex::from_bytes(random_bytes()?),
        };
        let derived = header.kdf.derive(passphrase, &header.salt.to_bytes())?;
        let json = serde_json::to_vec(&header).map_err(|_| KeyFileError::Header)?;
        let bytes = FORMAT.seal(VERSION, &json, key.secrets(), &derived);
        let bytes = bytes.map_err(KeyFileError::Malformed)?;
        write_new(directory, key.public(), &bytes)
    }

    /// Copies the file into a directory, under the name of its key.
    pub(crate) fn copy_to(&self, directory: &Path) -> Result<PathBuf, KeyFileError> {
        write_new(directory, self.header.public(), &self.bytes)
    }

    /// If this key's file in `directory` is damaged, replaces it with this one, and keeps the old
    /// one with the extension `damaged`.
    pub(crate) fn repair_in(&self, directory: &Path) -> Result<(), KeyFileError> {
        let path = path_in(directory, self.header.public());
        let is_damaged = match Self::read(&path) {
            // A file that is truncated in its ciphertext still parses.
            Ok(other) => other.bytes != self.bytes && self.bytes.starts_with(&other.bytes),
            Err(error) => error.is_damage(),
        };
        if !is_damaged {
            return Ok(());
        }
        fs::copy(&path, path.with_extension("damaged"))
            .and_then(|_| atomic_file::replace(&path, &self.bytes, Mode::Private))
            .map_err(|error| io_error(&path, error))
    }

    /// Returns the path that the file was read from.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Reads a key file, and runs the checks that need no passphrase.
    ///
    /// # Errors
    /// The file is not a key file, or other users may read it.
    pub fn read(path: &Path) -> Result<Self, KeyFileError> {
        let bytes = read_private_file(path, MAX_FILE_BYTES)?;
        let sealed = FORMAT.parse(&bytes).map_err(|error| match error {
            ContainerError::UnknownVersion(found) => KeyFileError::Newer {
                path: path.to_owned(),
                found,
            },
            error => KeyFileError::Malformed(error),
        })?;
        let header: KeyHeader =
            serde_json::from_slice(sealed.header).map_err(|_| KeyFileError::Header)?;
        header.kdf.check()?;
        Ok(Self {
            path: path.to_owned(),
            header,
            bytes,
        })
    }

    /// Reads all key files of a directory, sorted by key. A missing directory has none.
    ///
    /// # Errors
    /// As [`KeyFile::read`], or the directory has more key files than the limit.
    pub fn read_all(directory: &Path) -> Result<Vec<Self>, KeyFileError> {
        let io = |error| io_error(directory, error);
        let entries = match fs::read_dir(directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(io(error)),
        };
        let mut files = Vec::new();
        for entry in entries {
            let path = entry.map_err(io)?.path();
            if path.extension().is_some_and(|it| it == EXTENSION) {
                match Self::read(&path) {
                    Err(error) if error.is_damage() => {
                        return Err(KeyFileError::Damaged(path, Box::new(error)));
                    }
                    file => files.push(file?),
                }
            }
            if files.len() > MAX_KEYS {
                return Err(KeyFileError::TooMany(directory.to_owned()));
            }
        }
        files.sort_by_key(|file| file.header.key);
        Ok(files)
    }

    /// Returns the public header, which is not authenticated until the file is decrypted.
    #[must_use]
    pub fn header(&self) -> &KeyHeader {
        &self.header
    }

    /// Decrypts the key.
    ///
    /// # Errors
    /// The passphrase is wrong, or the file was changed.
    pub fn open(&self, passphrase: &str) -> Result<SealingKey, KeyFileError> {
        match self.decrypt(passphrase) {
            Err(KeyFileError::Passphrase(_)) => {
                let opened = self.decrypt(&synod_keyfile::with_byte_order_mark(passphrase));
                if opened.is_err() {
                    synod_keyfile::refuse_nul(passphrase)?;
                }
                opened
            }
            outcome => outcome,
        }
    }

    fn decrypt(&self, passphrase: &str) -> Result<SealingKey, KeyFileError> {
        let wrong = || KeyFileError::Passphrase(self.path.clone());
        let derived = self
            .header
            .kdf
            .derive(passphrase, &self.header.salt.to_bytes())?;
        let sealed = FORMAT.parse(&self.bytes).map_err(KeyFileError::Malformed)?;
        let plain = sealed.open(&derived).ok_or_else(wrong)?;
        let secrets: &[u8; SECRET_BYTES] = plain.as_slice().try_into().map_err(|_| wrong())?;
        SealingKey::from_secrets(secrets, self.header.chain_length)
            .filter(|key| key.public() == self.header.public())
            .ok_or_else(wrong)
    }
}

fn path_in(directory: &Path, key: SealKey) -> PathBuf {
    directory.join(format!("{key}.{EXTENSION}"))
}

fn write_new(directory: &Path, key: SealKey, bytes: &[u8]) -> Result<PathBuf, KeyFileError> {
    atomic_file::private::create_directory(directory)
        .map_err(|error| io_error(directory, error))?;
    let path = path_in(directory, key);
    create_private_file(&path, bytes)?;
    Ok(path)
}

fn io_error(directory: &Path, source: io::Error) -> KeyFileError {
    let path = directory.to_owned();
    PrivateFileError::Io { path, source }.into()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use synod_api::HexBytes;

    use super::*;

    fn created() -> (tempfile::TempDir, PathBuf, SealingKey) {
        let folder = tempfile::tempdir().expect("a folder");
        let key = SealingKey::from_secrets(&[7; 64], 100).expect("a key");
        let path = KeyFile::create(folder.path(), &key, "right").expect("created");
        (folder, path, key)
    }

    #[test]
    fn a_key_opens_with_the_file_whose_byte_order_mark_or_nul_is_in_its_passphrase() {
        let key = SealingKey::from_secrets(&[7; 64], 100).expect("a key");
        for (stored, saved) in [("\u{feff}ab", "\u{feff}ab\r\n"), ("a\0b\0", "a\0b\0\n\0")] {
            let folder = tempfile::tempdir().expect("a folder");
            let path = KeyFile::create(folder.path(), &key, stored).expect("created");
            let passphrase = synod_keyfile::first_line(saved.as_bytes()).expect("a line");
            let file = KeyFile::read(&path).expect("readable");
            assert_eq!(
                file.open(&passphrase).expect("opens").public(),
                key.public()
            );
        }
    }

    #[test]
    fn a_key_file_requires_its_passphrase_and_owner_only_permissions() {
        let (folder, path, key) = created();
        let mode = fs::metadata(&path).expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        let file = KeyFile::read(&path).expect("readable");
        assert_eq!(file.header().public(), key.public());
        let opened = file.open("right").expect("opens");
        assert_eq!(
            (opened.public(), opened.anchor()),
            (key.public(), key.anchor())
        );
        assert!(matches!(
            file.open("wrong"),
            Err(KeyFileError::Passphrase(_))
        ));
        let again = KeyFile::create(folder.path(), &key, "other");
        assert!(
            matches!(again, Err(KeyFileError::File(PrivateFileError::Exists(_)))),
            "never replaced"
        );
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("set");
        assert!(matches!(
            KeyFile::read(&path),
            Err(KeyFileError::File(PrivateFileError::Permissions(_)))
        ));
    }

    #[test]
    fn a_modified_or_truncated_key_file_is_refused() {
        let (_folder, path, _) = created();
        let bytes = fs::read(&path).expect("a file");
        for length in 0..bytes.len() - 96 {
            fs::write(&path, &bytes[..length]).expect("written");
            assert!(KeyFile::read(&path).is_err(), "length {length}");
        }
        // A byte of each part: magic, length, header, nonce, ciphertext, tag.
        let end = bytes.len();
        for at in [0, 7, 8, 20, end - 100, end - 50, end - 1] {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            fs::write(&path, changed).expect("written");
            let opened = KeyFile::read(&path).and_then(|it| it.open("right"));
            assert!(opened.is_err(), "byte {at}");
        }
    }

    /// The format is frozen: a file of an earlier release opens, and the same content gives the
    /// same bytes.
    #[test]
    fn version_one_files_stay_readable_and_byte_for_byte_the_same() {
        let golden = include_str!("../../tests/golden/key-v1.hex").trim();
        let golden = serde_json::from_str::<HexBytes>(&format!("\"{golden}\"")).expect("hex");
        let golden = golden.as_bytes();
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("golden.key");
        create_private_file(&path, golden).expect("written");
        let file = KeyFile::read(&path).expect("readable");
        let passphrase = "52d2b30997c343cd00cf5c7f86ee45bf";
        let key = file.open(passphrase).expect("opens");
        let header = serde_json::to_vec(file.header()).expect("json");
        let salt = file.header.salt.to_bytes();
        let derived = file.header.kdf.derive(passphrase, &salt).expect("a key");
        let nonce = golden[12 + header.len()..].first_chunk().expect("a nonce");
        let again = FORMAT.seal_with_nonce((VERSION, &header), key.secrets(), &derived, *nonce);
        assert_eq!(again.expect("made"), golden);
    }

    #[test]
    fn a_newer_key_file_version_is_reported_as_unsupported() {
        let (_folder, path, _) = created();
        let mut bytes = fs::read(&path).expect("a file");
        assert_eq!(bytes[..8], *b"SYNDKEY\x01");
        bytes[7] = 2;
        fs::write(&path, bytes).expect("written");
        let refused = KeyFile::read(&path).expect_err("newer").to_string();
        assert_eq!(
            refused,
            format!(
                "{} has version 2, this build supports versions up to 1: use the newer program that \
                 wrote it",
                path.display()
            )
        );
    }

    #[test]
    fn symlinks_are_refused_and_non_key_files_are_ignored() {
        let (folder, path, _) = created();
        let link = folder.path().join("link.key");
        std::os::unix::fs::symlink(&path, &link).expect("a link");
        assert!(matches!(
            KeyFile::read(&link),
            Err(KeyFileError::File(PrivateFileError::NotRegular(_)))
        ));
        fs::remove_file(link).expect("removed");
        fs::write(folder.path().join("readme"), "not a key").expect("written");
        assert_eq!(KeyFile::read_all(folder.path()).expect("readable").len(), 1);
        let nowhere = folder.path().join("nowhere");
        assert!(KeyFile::read_all(&nowhere).expect("none").is_empty());
    }
}
