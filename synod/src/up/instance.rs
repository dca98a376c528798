//! The random id of a data directory and its number of reverts, by which wallets outside it recognize both (ADR 29).

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use synod_explorer::NetworkInstance;
use synod_primitives::hex;
pub(super) use synod_wallet::network::INSTANCE_FILE;

use super::secrets::write_private;

/// Reads the instance, or creates it.
///
/// # Errors
/// Its file cannot be read or written.
pub(super) fn load(data: &Path) -> Result<NetworkInstance> {
    let path = data.join(INSTANCE_FILE);
    let reading = || format!("reading {}", path.display());
    match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let mut id = [0_u8; 16];
            getrandom::fill(&mut id)
                .map_err(|error| anyhow!("cannot get random bytes: {error}"))?;
            let instance = NetworkInstance::new(hex::encode(id));
            save(data, &instance).map(|()| instance)
        }
        bytes => serde_json::from_slice(&bytes.with_context(reading)?).with_context(reading),
    }
}

/// Counts a revert.
///
/// # Errors
/// As [`load`].
pub(super) fn count_revert(data: &Path) -> Result<()> {
    let mut instance = load(data)?;
    instance.reverts = instance.reverts.wrapping_add(1);
    save(data, &instance)
}

fn save(data: &Path, instance: &NetworkInstance) -> Result<()> {
    write_private(&data.join(INSTANCE_FILE), &serde_json::to_string(instance)?)
}
