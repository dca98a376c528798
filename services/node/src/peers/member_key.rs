//! This node's key as a member of a permissioned network, in the data directory.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, anyhow};
use synod_api::HashHex;
use synod_api::hex::NodeIdHex;
use synod_chainspec::ChainSpec;
use synod_gossip::{MemberId, MemberKey, Members};
use synod_service::{create_secret, read_secret};

use crate::config::NodeConfig;

/// The file of the secret key: 64 hex digits, for its owner alone.
pub(crate) const KEY_FILE: &str = "member.key";
/// The characters of the key.
const KEY_LENGTH: usize = 64;

/// Reads the key of a data directory, or generates it.
///
/// # Errors
/// The file is readable by others, has no valid key, or cannot be read or created.
pub fn own_member_key(data: &Path) -> Result<MemberKey> {
    let path = data.join(KEY_FILE);
    if let Some(key) = load(&path)? {
        return Ok(key);
    }
    synod_service::atomic_file::data_directory::check_user(data)?;
    create_directory(data)?;
    let (key, text) = generate()?;
    if create_secret(&path, &text)? {
        return Ok(key);
    }
    // Another process has just created the file, so its key counts.
    load(&path)?.with_context(|| format!("{} has vanished", path.display()))
}

/// Gives a data directory the key with this secret, unless it has one.
///
/// # Errors
/// The secret is none, or the file cannot be created.
pub fn save_member_key(data: &Path, secret: [u8; 32]) -> Result<()> {
    MemberKey::from_secret(secret).context("the secret is not a valid private key")?;
    create_directory(data)?;
    create_secret(
        &data.join(KEY_FILE),
        &HashHex::from_bytes(secret).to_string(),
    )?;
    Ok(())
}

fn create_directory(data: &Path) -> Result<()> {
    synod_service::atomic_file::data_directory::create(data)
        .with_context(|| format!("the data directory {}", data.display()))
}

/// Reads the key of a data directory; `None` where none was generated.
///
/// # Errors
/// The file is readable by others, or has no valid key.
pub(crate) fn find_member_key(data: &Path) -> Result<Option<MemberKey>> {
    load(&data.join(KEY_FILE))
}

fn load(path: &Path) -> Result<Option<MemberKey>> {
    let Some(text) = read_secret(path, KEY_LENGTH)? else {
        return Ok(None);
    };
    let secret = HashHex::parse(&text).ok();
    let key = secret.and_then(|it| MemberKey::from_secret(it.to_bytes()));
    let no_key = || anyhow!("{} does not contain a member key", path.display());
    key.map(Some).ok_or_else(no_key)
}

/// Generates a key; nearly every number of 32 bytes is valid.
fn generate() -> Result<(MemberKey, String)> {
    loop {
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(|error| anyhow!("no randomness: {error}"))?;
        if let Some(key) = MemberKey::from_secret(secret) {
            return Ok((key, HashHex::from_bytes(secret).to_string()));
        }
    }
}

/// Returns the keys that the chain spec and the configuration list.
///
/// # Errors
/// A key is malformed.
pub(crate) fn listed_keys(config: &NodeConfig, spec: &ChainSpec) -> Result<BTreeSet<MemberId>> {
    let listed = config.member.iter().chain(&spec.members);
    Ok(listed.map(|it| it.parse()).collect::<Result<_, _>>()?)
}

/// Reads the fixed list of peers of a network without members; `None` if there is none and the network is open.
///
/// # Errors
/// A key is malformed, or this node's own key is unusable or not listed.
pub(crate) fn load_members(
    config: &NodeConfig,
    spec: &ChainSpec,
    run: NodeIdHex,
) -> Result<Option<Members>> {
    let known = listed_keys(config, spec)?;
    if known.is_empty() {
        return Ok(None);
    }
    let key = own_member_key(&config.data)?;
    let chain_id = spec.chain_id().0;
    Ok(Some(Members::new(key, chain_id, run, known)?))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn the_member_key_is_generated_once_with_mode_0600() {
        let folder = tempfile::tempdir().expect("a directory");
        let data = folder.path().join("data");
        let drawn = own_member_key(&data).expect("drawn");
        assert_eq!(own_member_key(&data).expect("read").id(), drawn.id());
        let path = data.join(KEY_FILE);
        let mode = |path: &Path| std::fs::metadata(path).expect("there").permissions().mode();
        assert_eq!((mode(&path) & 0o777, mode(&data) & 0o777), (0o600, 0o700));
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).expect("set");
        let exposed = own_member_key(&data).expect_err("exposed").to_string();
        assert!(exposed.contains("readable by others"), "{exposed}");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600)).expect("set");
        for bad in ["", "00", &"0".repeat(64), &"f".repeat(64), &"A".repeat(64)] {
            std::fs::write(&path, bad).expect("written");
            assert!(own_member_key(&data).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_member_list_must_include_this_node_and_no_list_means_permissionless() {
        let folder = tempfile::tempdir().expect("a directory");
        let mut config = NodeConfig::new(folder.path().to_owned());
        let spec = synod_registry::preset("devnet").expect("a preset");
        let run = NodeIdHex::from_bytes([1; 16]);
        assert!(load_members(&config, &spec, run).expect("open").is_none());
        assert!(!folder.path().join(KEY_FILE).exists());
        let (other, _) = generate().expect("drawn");
        config.member = vec![other.id().to_string()];
        let refused = load_members(&config, &spec, run)
            .expect_err("not listed")
            .to_string();
        let own = own_member_key(folder.path())
            .expect("drawn")
            .id()
            .to_string();
        assert!(refused.contains(&own), "{refused}");
        config.member.push(own.clone());
        let made = load_members(&config, &spec, run)
            .expect("a member")
            .expect("members");
        assert_eq!(made.id().to_string(), own);
        config.member.push("f".repeat(64));
        assert!(load_members(&config, &spec, run).is_err());
        // The chain spec's list counts as well.
        config.member = vec![other.id().to_string()];
        let mut spec = spec;
        spec.members = vec![own];
        assert!(
            load_members(&config, &spec, run)
                .expect("a member")
                .is_some()
        );
    }
}
