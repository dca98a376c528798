//! The random id of a data directory and its number of reverts, by which wallets outside it recognize both (ADR 29).

use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use synod_api::HashHex;
use synod_explorer::NetworkInstance;
use synod_primitives::{hex, tagged_hash};

use super::layout::INSTANCE_FILE;
use super::secrets::write_private;

/// Reads the instance, or creates it.
///
/// # Errors
/// Its file cannot be read or written.
pub(crate) fn load(data: &Path) -> Result<NetworkInstance> {
    let path = data.join(INSTANCE_FILE);
    let reading = || format!("reading {}", path.display());
    match synod_input::read(&path) {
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

/// Returns the id by which nodes recognize the network (ADR 40). It covers the directory's inode and file system, so a
/// restart or a rename keeps it, and a copy has another.
///
/// # Errors
/// As [`load`].
pub(crate) fn for_peers(data: &Path) -> Result<HashHex> {
    let reading = || format!("reading {}", data.display());
    let inode = fs::metadata(data).with_context(reading)?.ino();
    // Unlike the device number, this id survives a reboot.
    let file_system = rustix::fs::statvfs(data).map_or(0, |it| it.f_fsid);
    let id = load(data)?.id;
    let parts = [
        id.as_bytes(),
        &inode.to_le_bytes(),
        &file_system.to_le_bytes(),
    ];
    Ok(HashHex::from_bytes(tagged_hash(
        "synod/up/instance",
        &parts,
    )))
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
