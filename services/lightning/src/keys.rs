//! The node's keys: one seed in a file for its owner alone.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow, ensure};
use ldk_node::bitcoin::Network;
use ldk_node::bitcoin::bip32::Xpriv;
use ldk_node::bitcoin::secp256k1::{Secp256k1, SecretKey};
use ldk_node::lightning::sign::KeysManager;
use synod_service::{create_secret, read_secret};

/// The file of the seed in the data directory.
const SEED_FILE: &str = "seed";
/// The bytes of a seed.
const SEED_BYTES: usize = 64;

/// What all keys of a node follow from.
pub(crate) struct Seed(pub(crate) [u8; SEED_BYTES]);

impl Seed {
    /// Reads the seed of a data directory; makes it at random when there is none.
    ///
    /// # Errors
    /// The file is readable by others, holds no seed, or cannot be read or made.
    pub(crate) fn load_or_create(data: &Path) -> Result<Self> {
        let path = data.join(SEED_FILE);
        if !path.exists() {
            let mut seed = [0; SEED_BYTES];
            getrandom::fill(&mut seed)
                .map_err(|error| anyhow!("cannot get random numbers from the system: {error}"))?;
            // Where another process was faster, its seed is the one.
            create_secret(&path, &const_hex::encode(seed))?;
        }
        let text = read_secret(&path, 2 * SEED_BYTES)?.context("the seed file is missing")?;
        let mut seed = [0; SEED_BYTES];
        let is_seed = const_hex::decode_to_slice(&text, &mut seed).is_ok();
        ensure!(is_seed, "{} does not hold a seed", path.display());
        Ok(Self(seed))
    }

    /// Returns the node's public key, by which others know it.
    ///
    /// # Errors
    /// The seed makes no keys, which no random one does.
    pub(crate) fn node_id(&self) -> Result<String> {
        let key = self.node_key()?;
        Ok(key.public_key(&Secp256k1::signing_only()).to_string())
    }

    /// Returns the key with which the node signs its invoices.
    ///
    /// # Errors
    /// As [`Self::node_id`].
    pub(crate) fn node_key(&self) -> Result<SecretKey> {
        let master = Xpriv::new_master(Network::Regtest, &self.0)?;
        // The node's library takes the same steps when it starts.
        let keys = KeysManager::new(&master.private_key.secret_bytes(), 0, 0, true);
        Ok(keys.get_node_secret_key())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_seed_is_made_once_and_for_its_owner_alone() {
        let folder = tempfile::tempdir().expect("a folder");
        let first = Seed::load_or_create(folder.path()).expect("made");
        let again = Seed::load_or_create(folder.path()).expect("read");
        assert_eq!(first.0, again.0);
        assert_eq!(first.node_id().expect("an id").len(), 66);
        let file = folder.path().join(SEED_FILE);
        let mode = std::fs::metadata(&file)
            .expect("there")
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o644)).expect("changed");
        assert!(Seed::load_or_create(folder.path()).is_err());
    }
}
