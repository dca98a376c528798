//! Reopening a keystore with its derived key, without the password.

use std::path::Path;

use synod_keyfile::{EncryptionKey, lock_private_file, read_private_file};

use super::{Keystore, KeystoreError, MAX_FILE_BYTES, format};

/// What opens a keystore again, for as long as its password stays the same.
pub struct KeystoreKey(EncryptionKey);

impl std::fmt::Debug for KeystoreKey {
    /// Security: the key never reaches a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("KeystoreKey(hidden)")
    }
}

impl Keystore {
    /// Returns what opens this keystore again.
    pub fn reopening_key(&self) -> KeystoreKey {
        KeystoreKey(self.key.clone())
    }

    /// Opens a keystore as it is now; waits while another program holds it.
    ///
    /// # Errors
    /// As [`Keystore::open`]; [`KeystoreError::BadPassword`] when the password is another one by now.
    pub fn reopen(path: &Path, key: &KeystoreKey) -> Result<Self, KeystoreError> {
        // As in `open`: no lock file for a wallet that does not exist.
        read_private_file(path, MAX_FILE_BYTES)?;
        let lock = lock_private_file(path)?;
        let bytes = read_private_file(path, MAX_FILE_BYTES)?;
        let sealed = format::parse(&bytes)?;
        let payload = format::open(&sealed, &key.0)?;
        let keystore = Self {
            path: path.to_owned(),
            header: sealed.header,
            key: key.0.clone(),
            payload,
            lock: Some(lock),
        };
        keystore.check_descriptors()?;
        Ok(keystore)
    }
}
