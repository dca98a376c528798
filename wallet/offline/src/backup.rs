//! The backup file: all files of one wallet, encrypted together.
//!
//! The container is that of [`synod_keyfile`], with the magic bytes `SYNDBAK`. Its header is JSON with the key derivation
//! and salt. Its secret is one line of JSON (the manifest), followed by the files that the manifest lists.

use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use synod_keyfile::{ContainerError, Format, KdfParams, random_bytes, read_private_file};
use synod_wallet_core::keystore::KeystoreError;
use zeroize::Zeroizing;

use crate::{
    exit::{Exit, Failure},
    home::{
        CONTRACTS_ENDING, DATABASE_ENDING, Home, KEYSTORE_ENDING, WATCH_ONLY_ENDING, WalletName,
    },
};

/// The largest backup that is written or read, in bytes.
pub const MAX_BACKUP_BYTES: usize = 1024 * 1024 * 1024;

const FORMAT: Format = Format {
    magic: b"SYNDBAK",
    version: 1,
    max_header_bytes: 1024,
};
/// The files of a backup. The one that makes a wallet visible in its directory is written last.
const ENDINGS: [&str; 4] = [
    DATABASE_ENDING,
    CONTRACTS_ENDING,
    WATCH_ONLY_ENDING,
    KEYSTORE_ENDING,
];

#[derive(Serialize, Deserialize)]
struct Header {
    kdf: KdfParams,
    salt: [u8; 16],
}

#[derive(Serialize, Deserialize)]
struct Manifest {
    name: String,
    created_at: u64,
    /// The ending and the size in bytes of each file.
    files: Vec<(String, usize)>,
}

/// The contents of a backup.
pub struct Backup {
    /// The wallet's name when the backup was made.
    pub name: WalletName,
    /// When it was made (Unix seconds).
    pub created_at: u64,
    files: Vec<(&'static str, Vec<u8>)>,
}

impl Backup {
    /// Collects a wallet's files; `database` is a consistent copy of its database, if it has one.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub fn collect(
        home: &Home,
        name: &WalletName,
        database: Option<Vec<u8>>,
    ) -> Result<Self, Failure> {
        let mut files = Vec::from_iter(database.map(|bytes| (DATABASE_ENDING, bytes)));
        for ending in ENDINGS.into_iter().filter(|it| *it != DATABASE_ENDING) {
            let path = home.file(name, ending);
            if !path.exists() {
                continue;
            }
            // A watch-only file has no secret, and may have been copied here with any permissions.
            let bytes = match ending {
                WATCH_ONLY_ENDING => {
                    crate::io::read_input(&path.to_string_lossy(), MAX_BACKUP_BYTES)?
                }
                _ => read_private_file(&path, MAX_BACKUP_BYTES as u64)?,
            };
            files.push((ending, bytes));
        }
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        Ok(Self {
            name: name.clone(),
            created_at: now.map_or(0, |since| since.as_secs()),
            files,
        })
    }

    /// Encrypts the backup and returns the bytes of its file.
    ///
    /// # Errors
    /// When the password is empty, the backup is larger than [`MAX_BACKUP_BYTES`], or the system has no randomness.
    pub fn encrypt(&self, password: &str) -> Result<Vec<u8>, Failure> {
        let header = Header {
            kdf: KdfParams::default(),
            salt: random_bytes().map_err(KeystoreError::from)?,
        };
        let key = header.derive_key(password)?;
        let sizes = self.files.iter();
        let manifest = Manifest {
            name: self.name.as_str().to_owned(),
            created_at: self.created_at,
            files: sizes
                .map(|(it, bytes)| ((*it).to_owned(), bytes.len()))
                .collect(),
        };
        let mut secret = Zeroizing::new(format!("{}\n", serde_json::json!(manifest)).into_bytes());
        for (_, bytes) in &self.files {
            secret.extend_from_slice(bytes);
        }
        let header = serde_json::json!(header).to_string();
        let file = FORMAT.seal(FORMAT.version, header.as_bytes(), &secret, &key);
        let file = file.map_err(KeystoreError::from)?;
        if file.len() > MAX_BACKUP_BYTES {
            let message = format!("the backup would be larger than {MAX_BACKUP_BYTES} bytes");
            return Err(Failure::new(Exit::Refused, "file-too-large", message));
        }
        Ok(file)
    }

    /// Decrypts a backup file; the password is read only if the file is a backup.
    ///
    /// # Errors
    /// When it is no backup or a newer one, the password is wrong, or the file was changed.
    pub fn decrypt(
        bytes: &[u8],
        password: impl FnOnce() -> Result<Zeroizing<String>, Failure>,
    ) -> Result<Self, Failure> {
        let file = FORMAT.parse(bytes).map_err(|error| match error {
            ContainerError::UnknownVersion(version) => {
                let message = format!("unsupported backup version {version} (expected 1)");
                Failure::new(Exit::InvalidData, "backup-version", message)
                    .hint("restore it with a newer version of the wallet")
            }
            other => malformed(other),
        })?;
        let header: Header = serde_json::from_slice(file.header).map_err(malformed)?;
        let secret = file.open(&header.derive_key(&password()?)?);
        let secret = secret.ok_or(KeystoreError::BadPassword)?;
        let mut parts = secret.splitn(2, |byte| *byte == b'\n');
        let manifest = serde_json::from_slice::<Manifest>(parts.next().unwrap_or_default());
        let manifest = manifest.map_err(malformed)?;
        let (mut rest, mut files) = (parts.next().unwrap_or_default(), Vec::new());
        for (ending, size) in &manifest.files {
            // Security: a file's name is never taken from the backup.
            let ending = ENDINGS.into_iter().find(|known| known == ending);
            let found = ending.zip(rest.split_at_checked(*size));
            let (ending, (bytes, after)) = found.ok_or_else(|| malformed("its list of files"))?;
            files.push((ending, bytes.to_vec()));
            rest = after;
        }
        Ok(Self {
            name: WalletName::parse(&manifest.name)?,
            created_at: manifest.created_at,
            files,
        })
    }

    /// Writes the wallet into a directory under a name.
    ///
    /// # Errors
    /// When the name is taken, or the system refuses; nothing is left behind then.
    pub fn restore(&self, home: &Home, name: &WalletName) -> Result<(), Failure> {
        home.free_name(name.as_str())?;
        home.make()?;
        home.insert(&home.hold(name)?, &self.files)
    }

    /// Adds the wallet service's token file, which is then restored in one step with the others.
    pub fn add_token_file(&mut self, bytes: Vec<u8>) {
        self.files.push((crate::home::TOKENS_ENDING, bytes));
    }
}

impl Header {
    fn derive_key(&self, password: &str) -> Result<synod_keyfile::EncryptionKey, KeystoreError> {
        // As in the keystore, a password file's byte-order mark does not count.
        let password = password.strip_prefix('\u{feff}').unwrap_or(password);
        if password.is_empty() {
            return Err(KeystoreError::EmptyPassword);
        }
        self.kdf.check()?;
        Ok(self.kdf.derive(password, &self.salt)?)
    }
}

fn malformed(reason: impl std::fmt::Display) -> Failure {
    let message = format!("not a Synod wallet backup, or a damaged one: {reason}");
    Failure::new(Exit::InvalidData, "backup-malformed", message)
}
