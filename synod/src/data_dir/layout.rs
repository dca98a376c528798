//! The layout of a network's data directory: `synod up` writes it, and the other commands find it there.

use std::fs;
use std::path::Path;

use anyhow::Result;
pub(crate) use synod_wallet::network::{
    CLOCK_FILE, DEFAULT_DATA, ENDPOINTS_FILE, EPHEMERAL_FOLDER, INSTANCE_FILE, SEED_FILE,
    SEEDED_FOLDER, SOCKET_FILE, copies::CHAIN_MARKER, files_of,
};

/// The file of the chain spec in the data directory.
pub(crate) const SPEC_FILE: &str = synod_wallet::network::SPEC_FILE;
/// The folder of the nodes' data directories.
pub(crate) const NODES: &str = "nodes";
/// The token of the control plane.
pub(crate) const CONTROL_TOKEN_FILE: &str = "control.token";
/// The file that a running network has locked.
pub(crate) const LOCK_FILE: &str = "lock";
/// The saved options of `synod up`.
pub(crate) const OPTIONS_FILE: &str = "options.json";
/// The log in the data directory.
pub(crate) const LOG_FILE: &str = "synod.log";
/// The log before it.
pub(crate) const OLD_LOG_FILE: &str = "synod.log.1";
/// The data directory of the first miner.
pub(crate) const FIRST_MINER: &str = "miner";
/// The folder of the other miners' data directories.
pub(crate) const OTHER_MINERS: &str = "miners";
/// The folder of the validators' data directories.
pub(crate) const VALIDATORS: &str = "validators";
/// The file in it with the passphrase of all key files.
pub(crate) const PASSPHRASE_FILE: &str = "passphrase";
/// The folder of the Lightning nodes.
pub(crate) const LIGHTNING: &str = "lightning";
/// The data directory of the explorer.
pub(crate) const EXPLORER: &str = "explorer";
/// The data directory of the wallet service.
pub(crate) const WALLET: &str = "wallet";
/// The folder in it with the wallets.
pub(crate) const WALLETS: &str = "wallets";

/// Returns whether a name is that of a numbered data directory, as in `nodes/2`.
pub(crate) fn is_service_number(name: &str) -> bool {
    !name.starts_with(['0', '+']) && name.parse::<u8>().is_ok()
}

/// Returns whether a folder has the token, a key or a database of a service.
pub(crate) fn holds_service_data(folder: &Path) -> bool {
    const FILES: [&str; 5] = [
        "token",
        "seed",
        "member.key",
        "node.sqlite",
        "protection.sqlite",
    ];
    let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.any(|entry| {
        let name = entry.file_name();
        let name = name.to_string_lossy();
        FILES.contains(&&*name) || name.ends_with(".wallet") || name.ends_with(".watch.json")
    })
}

/// Counts the numbered data directories in a folder, which may be missing.
pub(crate) fn count_folders(folder: &Path) -> Result<u16> {
    if !folder.is_dir() {
        return Ok(0);
    }
    let services = fs::read_dir(folder)?.flatten().filter(|entry| {
        entry.file_name().to_str().is_some_and(is_service_number)
            && holds_service_data(&entry.path())
    });
    Ok(u16::try_from(services.count())?)
}
