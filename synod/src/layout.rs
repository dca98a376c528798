//! The layout of a network's data directory: `synod up` writes it, and the other commands find it there.

use std::fs;
use std::path::Path;

use anyhow::Result;
use synod_primitives::CompactTarget;
pub(crate) use synod_wallet::network::{
    DEFAULT_DATA, ENDPOINTS_FILE, EPHEMERAL_FOLDER, SEED_FILE, files_of,
};

/// The file of the chain spec in the data directory.
pub(crate) const SPEC_FILE: &str = synod_wallet::network::SPEC_FILE;
/// The folder of the nodes' data directories.
pub(crate) const NODES: &str = "nodes";
/// The token of the control plane.
pub(crate) const CONTROL_TOKEN_FILE: &str = "control.token";
/// The wallet that the faucet pays from and the first blocks pay to.
pub(crate) const FAUCET_WALLET: &str = synod_wallet::network::seeded::FAUCET;
/// The blocks that pay the faucet.
pub(crate) const FAUCET_BLOCKS: u32 = 1_500;
/// The cap of the default network's difficulty: 4,096 hashes a block, so that blocks on request take no time.
pub(crate) const HARDEST_BITS: CompactTarget = CompactTarget(0x1f0f_ffff);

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
