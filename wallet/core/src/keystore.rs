//! The keystore: one file that holds a wallet's secrets, sealed under a password.
//!
//! The layout is that of [`synod_keyfile`], with the magic bytes `SYNDWLT`. Its header is JSON ([`Header`]): network, key
//! derivation, salt, public descriptors, birthday; its secret is JSON too ([`Payload`]). Golden tests freeze both.
//!
//! Every version is read, and [`VERSION`] is written; `wallet/FORMATS.md` has the differences. Opening a file never changes it.
//!
//! Invariant: what is returned by [`Keystore::open`] was sealed by someone who knew the password,
//! header included; nothing of a file that fails its tag is ever used.

mod format;
mod payload;
mod reopen;
mod signer;
mod test_passphrase;
#[cfg(test)]
mod tests;

use std::{
    fs::File,
    path::{Path, PathBuf},
};

use synod_keyfile::{EncryptionKey, MAX_PASSPHRASE_BYTES, NoRandomness, lock_private_file};

pub use synod_keyfile::{
    KdfError, KdfParams, PrivateFileError, create_private_file, read_private_file,
    replace_private_file,
};

pub use self::{
    format::{Header, MAX_HEADER_BYTES, VERSION},
    payload::{MAX_LABELS, MAX_SIGNED_RECORDS, Payload, Revealed, SignedRecord, SignedTerms},
    reopen::KeystoreKey,
    test_passphrase::TEST_PASSPHRASE,
};
use crate::{
    ErrorKind,
    descriptors::{DescriptorError, Descriptors},
    keys::{AccountKeys, ScriptKind},
    mnemonic::{MnemonicError, SeedWords},
};

/// Why a keystore could not be made, read or written.
#[derive(Debug, thiserror::Error)]
pub enum KeystoreError {
    /// The file could not be read or written.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// Not a keystore, cut short, or the header is damaged.
    #[error("not a keystore: {0}")]
    Malformed(&'static str),
    /// A version that this program does not know.
    #[error(
        "unsupported keystore version {0} (expected at most {VERSION}); use the newer program that wrote it"
    )]
    UnknownVersion(u8),
    /// The file belongs to another network.
    #[error("the keystore belongs to the network '{0}'")]
    WrongNetwork(String),
    /// No key could be derived of the password.
    #[error("keystore: {0}")]
    Kdf(#[from] KdfError),
    /// Wrong password, or the file was changed.
    #[error("wrong password, or the file was changed")]
    BadPassword,
    /// Wrong password, which contains NUL.
    #[error(
        "wrong password: it contains NUL, as UTF-16 without a byte-order mark does; save the file as UTF-8"
    )]
    NulInPassword,
    /// The password is empty.
    #[error("the password must not be empty")]
    EmptyPassword,
    /// A new password is longer than the commands read.
    #[error("the password must be 1 to {MAX_PASSPHRASE_BYTES} bytes long")]
    LongPassword,
    /// A limit on what the file may hold was reached.
    #[error("the keystore is full: {0}")]
    Full(&'static str),
    /// The seed words are bad.
    #[error(transparent)]
    Mnemonic(#[from] MnemonicError),
    /// The descriptors are bad.
    #[error(transparent)]
    Descriptor(#[from] DescriptorError),
}

impl KeystoreError {
    /// Returns the error for a password that opens nothing.
    pub fn wrong(password: &str) -> Self {
        match synod_keyfile::refuse_nul(password) {
            Ok(()) => Self::BadPassword,
            Err(_) => Self::NulInPassword,
        }
    }

    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::File(e) => file_code(e),
            Self::Malformed(_) => "keystore-malformed",
            Self::UnknownVersion(_) => "keystore-version",
            Self::WrongNetwork(_) => "wrong-network",
            Self::Kdf(KdfError::OutOfRange(_)) => "keystore-kdf-out-of-range",
            Self::Kdf(KdfError::Failed) => "keystore-kdf",
            Self::BadPassword | Self::NulInPassword => "bad-password",
            Self::EmptyPassword => "empty-password",
            Self::LongPassword => "password-length",
            Self::Full(_) => "keystore-full",
            Self::Mnemonic(e) => e.code(),
            Self::Descriptor(e) => e.code(),
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        use PrivateFileError as File;
        match self {
            Self::File(File::NotFound(_)) => ErrorKind::FileMissing,
            Self::File(error) if error.is_held() => ErrorKind::Busy,
            Self::File(File::Io { .. }) | Self::Kdf(KdfError::Failed) => ErrorKind::Internal,
            Self::File(File::Exists(_) | File::NotRegular(_) | File::Permissions(_))
            | Self::Full(_) => ErrorKind::Refused,
            Self::BadPassword | Self::NulInPassword | Self::EmptyPassword | Self::LongPassword => {
                ErrorKind::Locked
            }
            Self::File(File::TooLarge(_))
            | Self::Kdf(KdfError::OutOfRange(_))
            | Self::Malformed(_)
            | Self::UnknownVersion(_)
            | Self::WrongNetwork(_)
            | Self::Mnemonic(_)
            | Self::Descriptor(_) => ErrorKind::InvalidData,
        }
    }
}

fn file_code(error: &PrivateFileError) -> &'static str {
    match error {
        PrivateFileError::Exists(_) => "wallet-exists",
        PrivateFileError::NotFound(_) => "wallet-not-found",
        error if error.is_held() => "wallet-held",
        PrivateFileError::Io { .. } => "keystore-io",
        PrivateFileError::NotRegular(_) => "keystore-not-regular",
        PrivateFileError::Permissions(_) => "keystore-permissions",
        PrivateFileError::TooLarge(_) => "keystore-too-large",
    }
}

impl From<NoRandomness> for KeystoreError {
    fn from(_: NoRandomness) -> Self {
        MnemonicError::NoEntropy.into()
    }
}

/// Longest keystore file that is read, in bytes. The limits of [`Payload`] keep every file that is written below it.
const MAX_FILE_BYTES: u64 = 64 * 1024 * 1024;

/// What a new keystore is made of.
#[derive(Debug)]
pub struct NewKeystore {
    /// The seed words.
    pub words: SeedWords,
    /// The kind of outputs.
    pub kind: ScriptKind,
    /// The account number (BIP44).
    pub account: u32,
    /// The height before which the wallet has no coins.
    pub birthday: u32,
    /// How the password is turned into a key.
    pub kdf: KdfParams,
}

/// An opened keystore. A lock file keeps a second program from writing between its load and its save.
pub struct Keystore {
    path: PathBuf,
    header: Header,
    key: EncryptionKey,
    payload: Payload,
    /// `None` only in a [`ReadOnlyKeystore`].
    lock: Option<File>,
}

/// A keystore that was read without its lock, and cannot be changed.
#[derive(Debug)]
pub struct ReadOnlyKeystore(Keystore);

impl std::ops::Deref for ReadOnlyKeystore {
    type Target = Keystore;

    fn deref(&self) -> &Keystore {
        &self.0
    }
}

impl std::fmt::Debug for Keystore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Keystore({})", self.path.display())
    }
}

impl Keystore {
    /// Makes a new keystore file; it is durable when this returns.
    ///
    /// # Errors
    /// When the file exists, the parameters are below the floor, or the system refuses.
    pub fn create(path: &Path, new: &NewKeystore, password: &str) -> Result<Self, KeystoreError> {
        let password = new_password(password)?;
        Self::create_with(path, new, |header| header.derive_key(password))
    }

    /// As [`Self::create`]; `key_of` returns the key of the new header, and may replace its salt.
    fn create_with(
        path: &Path,
        new: &NewKeystore,
        key_of: impl FnOnce(&mut Header) -> Result<EncryptionKey, KeystoreError>,
    ) -> Result<Self, KeystoreError> {
        format::check_kdf(new.kdf)?;
        let keys = AccountKeys::from_seed(&new.words.seed()[..], new.kind, new.account)?;
        let descriptors = keys.descriptors();
        let mut header = Header::new(&descriptors, new.birthday, new.kdf)?;
        let key = key_of(&mut header)?;
        let payload = Payload::new(&new.words, new.kind, new.account);
        let lock = lock_private_file(path)?;
        create_private_file(path, &format::seal(&header, &key, &payload)?)?;
        Ok(Self {
            path: path.to_owned(),
            header,
            key,
            payload,
            lock: Some(lock),
        })
    }

    /// Reads the public part of a keystore, which needs no password and is therefore not proven.
    ///
    /// # Errors
    /// When the file is missing, damaged, of another network or readable by others.
    pub fn read_header(path: &Path) -> Result<Header, KeystoreError> {
        let bytes = read_private_file(path, MAX_FILE_BYTES)?;
        Ok(format::parse(&bytes)?.header)
    }

    /// Opens a keystore; waits, up to a timeout, while another program holds it.
    ///
    /// # Errors
    /// When the password is wrong or the file was changed, is missing, damaged or readable by others.
    pub fn open(path: &Path, password: &str) -> Result<Self, KeystoreError> {
        // The file is looked at first, so that no lock file is made for a wallet that does not exist.
        read_private_file(path, MAX_FILE_BYTES)?;
        Self::unseal(path, password, Some(lock_private_file(path)?))
    }

    /// Reads a keystore without its lock, and so without waiting: the file is only ever replaced as a whole.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn inspect(path: &Path, password: &str) -> Result<ReadOnlyKeystore, KeystoreError> {
        Self::unseal(path, password, None).map(ReadOnlyKeystore)
    }

    fn unseal(path: &Path, password: &str, lock: Option<File>) -> Result<Self, KeystoreError> {
        let bytes = read_private_file(path, MAX_FILE_BYTES)?;
        let sealed = format::parse(&bytes)?;
        let unseal = |password: &str| -> Result<_, KeystoreError> {
            let key = sealed.header.derive_key(password)?;
            Ok((format::open(&sealed, &key)?, key))
        };
        let plain = without_mark(password);
        let (payload, key) = match unseal(plain) {
            Err(KeystoreError::BadPassword) => {
                match unseal(&synod_keyfile::with_byte_order_mark(plain)) {
                    Err(KeystoreError::BadPassword) => Err(KeystoreError::wrong(password)),
                    outcome => outcome,
                }
            }
            outcome => outcome,
        }?;
        let keystore = Self {
            path: path.to_owned(),
            header: sealed.header,
            key,
            payload,
            lock,
        };
        keystore.check_descriptors()?;
        Ok(keystore)
    }

    /// Writes the payload back, atomically and durably.
    ///
    /// # Errors
    /// When the system refuses; the old file is then still whole.
    pub fn save(&self) -> Result<(), KeystoreError> {
        debug_assert!(self.lock.is_some(), "an inspected keystore is not saved");
        let file = format::seal(&self.header, &self.key, &self.payload)?;
        Ok(replace_private_file(&self.path, &file)?)
    }

    /// Seals the keystore under another password, with a new salt.
    ///
    /// # Errors
    /// As [`Keystore::create`].
    pub fn change_password(&mut self, password: &str, kdf: KdfParams) -> Result<(), KeystoreError> {
        let password = new_password(password)?;
        format::check_kdf(kdf)?;
        let header = Header::new(&self.descriptors()?, self.header.birthday, kdf)?;
        let key = header.derive_key(password)?;
        replace_private_file(&self.path, &format::seal(&header, &key, &self.payload)?)?;
        self.header = header;
        self.key = key;
        Ok(())
    }

    /// Returns the public part.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the public descriptors.
    ///
    /// # Errors
    /// When the header holds none that are supported.
    pub fn descriptors(&self) -> Result<Descriptors, KeystoreError> {
        self.header.descriptors()
    }

    /// Returns the secret part.
    pub fn payload(&self) -> &Payload {
        &self.payload
    }

    /// Returns the secret part to change it; [`Keystore::save`] makes the change durable.
    pub fn payload_mut(&mut self) -> &mut Payload {
        &mut self.payload
    }

    /// Derives the account's private keys.
    ///
    /// # Errors
    /// When the stored seed words make none.
    pub fn keys(&self) -> Result<AccountKeys, KeystoreError> {
        let words = self.payload.seed_words()?;
        Ok(AccountKeys::from_seed(
            &words.seed()[..],
            self.payload.kind(),
            self.payload.account(),
        )?)
    }

    /// Correctness: an address shown from the header must be one that the seed can sign for.
    fn check_descriptors(&self) -> Result<(), KeystoreError> {
        if self.keys()?.descriptors() == self.descriptors()? {
            Ok(())
        } else {
            Err(KeystoreError::Malformed(
                "the descriptors do not match the seed",
            ))
        }
    }
}

/// Checks the length of a new password. One of any length opens a keystore.
///
/// # Errors
/// When it is empty, or longer than the commands read.
pub fn new_password(password: &str) -> Result<&str, KeystoreError> {
    match without_mark(password) {
        "" => Err(KeystoreError::EmptyPassword),
        long if long.len() > MAX_PASSPHRASE_BYTES => Err(KeystoreError::LongPassword),
        password => Ok(password),
    }
}

/// Returns the password without the byte-order mark that some editors put before a file's first line.
fn without_mark(password: &str) -> &str {
    password.strip_prefix('\u{feff}').unwrap_or(password)
}
