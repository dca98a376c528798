//! Keystores under the passphrase that the clients give to the wallets of a test network.
//!
//! Security: that passphrase is public, so a fixed salt and a published key give nothing away.

use std::path::Path;

use bdk_wallet::bitcoin::hex::DisplayHex as _;
use zeroize::Zeroizing;

use super::{KdfParams, Keystore, KeystoreError, NewKeystore};

/// The passphrase of the wallets that the clients create on a test network.
pub const TEST_PASSPHRASE: &str = "a wallet for tests";
const SALT: &[u8; 16] = b"synod test salt.";
/// Argon2id of the passphrase and the salt, with 64 MiB, 3 passes and 1 lane.
const KEY: [u8; 32] = [
    0xb7, 0x6c, 0x84, 0xc7, 0x96, 0xf4, 0x31, 0x5b, 0xc7, 0x8f, 0xfe, 0x26, 0x0c, 0x44, 0x01, 0xcf,
    0x76, 0xc5, 0x2c, 0xa3, 0x34, 0x55, 0x05, 0xbf, 0x0e, 0xd4, 0xfd, 0x51, 0xad, 0xcf, 0x23, 0xfd,
];

impl Keystore {
    /// As [`Self::create`] with [`TEST_PASSPHRASE`], whose key is not derived again. The file opens like any other.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn create_for_tests(path: &Path, new: &NewKeystore) -> Result<Self, KeystoreError> {
        Self::create_with(path, new, |header| {
            header.kdf = KdfParams::new(64 * 1024, 3, 1)?;
            header.salt = SALT.to_lower_hex_string();
            Ok(Zeroizing::new(KEY))
        })
    }
}
