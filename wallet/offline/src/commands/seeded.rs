//! The wallets of `synod up --wallet`. They have no keystore: their keys derive from the network's seed.

use std::path::Path;

use synod_keyfile::read_private_file;
use synod_wallet_core::{
    bitcoin::{
        hashes::{Hash as _, HashEngine as _, sha256},
        hex::FromHex as _,
    },
    keys::{AccountKeys, ScriptKind},
};
use zeroize::Zeroizing;

use super::Session;
use crate::exit::{Exit, Failure};

/// The kind of their addresses.
pub const SCRIPT_KIND: ScriptKind = ScriptKind::Wpkh;
/// The wallet that the faucet pays from. Its seed is the network's own.
pub const FAUCET: &str = "faucet";
const MAX_SEED_FILE_BYTES: u64 = 1024;

/// Derives a wallet's seed, as a tagged hash (BIP340).
pub fn wallet_seed(network_seed: &[u8; 32], name: &str) -> Zeroizing<[u8; 32]> {
    let tag = sha256::Hash::hash(b"synod/up/wallet").to_byte_array();
    let mut engine = sha256::Hash::engine();
    for part in [&tag[..], &tag, network_seed, name.as_bytes()] {
        engine.input(part);
    }
    Zeroizing::new(sha256::Hash::from_engine(engine).to_byte_array())
}

pub(super) fn keys(seed_file: &Path, name: &str) -> Result<AccountKeys, Failure> {
    let bytes = Zeroizing::new(read_private_file(seed_file, MAX_SEED_FILE_BYTES)?);
    let seed = <[u8; 32]>::from_hex(String::from_utf8_lossy(&bytes).trim()).map_err(|_| {
        let message = format!(
            "{} does not hold a seed (expected 64 hex digits)",
            seed_file.display()
        );
        Failure::new(Exit::InvalidData, "network-seed", message)
    })?;
    let seed = if name == FAUCET {
        Zeroizing::new(seed)
    } else {
        wallet_seed(&seed, name)
    };
    Ok(AccountKeys::from_seed(&*seed, SCRIPT_KIND, 0)?)
}

impl Session {
    /// Returns the seed file and the name of the selected wallet, if that is a seeded one.
    pub(super) fn seeded(&self) -> Option<(&Path, &str)> {
        let (file, name) = self.seeded.as_ref()?;
        (self.wallet.as_ref() == Some(name)).then_some((file, name))
    }

    /// Refuses a seeded wallet.
    ///
    /// # Errors
    /// When the selected wallet is one.
    pub fn check_not_seeded(&self) -> Result<(), Failure> {
        let Some((_, name)) = self.seeded() else {
            return Ok(());
        };
        let message = format!(
            "wallet '{name}' of `synod up --wallet` has no keystore, which this command needs"
        );
        Err(Failure::new(Exit::Refused, "no-keystore", message)
            .hint("`synod-wallet create NAME` creates a wallet with one"))
    }
}
