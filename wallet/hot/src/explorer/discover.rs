//! Finds the explorer of the network whose directory the program was started in.

use std::{os::unix::fs::PermissionsExt, path::Path};

use synod_api::endpoints::EndpointsFile;

/// The file in which `synod up` lists the URLs of a network's services.
const FILE: &str = "endpoints.json";
/// Longest file that is read, in bytes.
const MAX_BYTES: u64 = 1024 * 1024;

/// Returns the Esplora API of the network whose directory is or contains this one; `None` outside of networks.
pub fn api_of(directory: &Path) -> Option<String> {
    directory.ancestors().find_map(|directory| {
        let path = directory.join(FILE);
        let metadata = path.metadata().ok()?;
        // Security: in a shared folder any user could name an explorer. The file of a network is private, so
        // that its owner alone can read it.
        let is_private = metadata.permissions().mode() & 0o077 == 0;
        if !is_private || metadata.len() > MAX_BYTES {
            return None;
        }
        let text = std::fs::read_to_string(&path).ok()?;
        let endpoints = EndpointsFile::parse(FILE, &text).ok()?;
        Some(endpoints.explorer.api)
    })
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};

    use super::*;

    #[test]
    fn the_endpoints_file_is_found_from_a_subdirectory_and_ignored_unless_private() {
        let network = tempfile::tempdir().expect("temporary directory");
        let below = network.path().join("node-1");
        fs::create_dir(&below).expect("directory");
        let path = network.path().join(FILE);
        let endpoints = serde_json::json!({
            "version": 1, "network": "devnet", "engine": "pow", "chain_id": "00".repeat(32), "nodes": [],
            "explorer": {"url": "http://127.0.0.1:1", "api": "http://127.0.0.1:1/api", "esplora_root": "http://127.0.0.1:2"},
            "wallet": {"url": "http://127.0.0.1:3", "token": "t"}, "ready_ms": 1,
        });
        fs::write(&path, endpoints.to_string()).expect("file");
        fs::set_permissions(&path, Permissions::from_mode(0o600)).expect("private");
        let api = Some("http://127.0.0.1:1/api".to_owned());
        assert_eq!(api_of(network.path()), api);
        assert_eq!(api_of(&below), api);
        fs::set_permissions(&path, Permissions::from_mode(0o644)).expect("public");
        assert_eq!(api_of(&below), None);
    }
}
