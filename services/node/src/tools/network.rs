//! The network of a data directory, for commands that are given none.
//!
//! The database has the chain spec as far as all nodes of the network share it: without trusted
//! blocks, peers and members.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use bytes::Bytes;
use synod_chainspec::{ChainSpec, Trust};
use synod_node_core::{Node, NodeError, StorageError};
use synod_primitives::hex;
use synod_sqlite::{Reader, SPEC_RECORD, stored_network};

use super::recover::check_adoption;
use crate::amendments::check_amendments;
use crate::config::NodeConfig;

/// Returns the chain spec of a data directory; `None` if there is no readable database, which
/// opening it reports.
///
/// # Errors
/// The database was created by an older program that did not store the spec, and it does not belong
/// to a preset.
pub async fn of_directory(data: &Path) -> Result<Option<ChainSpec>> {
    let Ok(stored) = stored_network(data).await else {
        return Ok(None);
    };
    let chain_id = stored.identity.chain_id;
    let stored_spec = stored.spec.as_deref().and_then(parse);
    let presets = ChainSpec::PRESETS
        .iter()
        .filter_map(|name| synod_registry::preset(name).ok());
    let mut known = stored_spec.into_iter().chain(presets);
    if let Some(spec) = known.find(|it| it.chain_id().0 == chain_id) {
        return Ok(Some(spec));
    }
    bail!(
        "{} holds the network {} (chain id {}...), whose chain spec is not stored there: name it with --network FILE",
        data.display(),
        stored.identity.network,
        hex::encode(&chain_id[..4])
    )
}

/// Returns the stored spec for a node that is started without a network; `None` if the default network applies.
///
/// # Errors
/// The directory has no spec, or other machines could connect to the node.
pub(crate) async fn to_run_with(config: &NodeConfig) -> Result<Option<ChainSpec>> {
    let default = config.spec()?.chain_id().0;
    let stored = stored_network(&config.data).await;
    if !stored.is_ok_and(|it| it.identity.chain_id != default) {
        return Ok(None);
    }
    let Some(spec) = of_directory(&config.data).await? else {
        return Ok(None);
    };
    let notice = format!(
        "{} holds the network {}, whose stored chain spec has no peers, trusted blocks or list of nodes that may connect",
        config.data.display(),
        spec.name
    );
    // Security: without that list, a private network's node would serve its ledger to any peer.
    let is_local = config.listen.ip().is_loopback() && config.peer_listen.is_none();
    ensure!(
        is_local || !config.member.is_empty(),
        "{notice}. Add --network with the preset or file that the node ran with, or listen on loopback only"
    );
    tracing::warn!("{notice}; to use those of your chain spec, add --network FILE");
    Ok(Some(spec))
}

/// Returns the spec as a database stores it.
pub(crate) fn stored_text(spec: &ChainSpec) -> Bytes {
    let shared = ChainSpec {
        trust: Trust::default(),
        peers: Vec::new(),
        members: Vec::new(),
        ..spec.clone()
    };
    Bytes::from(shared.format())
}

/// Closes a spec that does not say whether it is closed, if the stored one is.
///
/// Security: an older copy of the file must not publish the ledger.
pub(crate) fn keep_closed(spec: &mut ChainSpec, stored: Option<&ChainSpec>) {
    if stored.is_some_and(ChainSpec::is_closed) {
        spec.closed.get_or_insert(true);
    }
}

/// Applies [`keep_closed`], and returns the spec that the database should store; `None` if it has it already.
///
/// # Errors
/// The database cannot be read, or its blocks do not fit the recoveries or the amendment of the spec.
pub(crate) async fn missing_text(reader: &Reader, spec: &mut ChainSpec) -> Result<Option<Bytes>> {
    let record = reader.record(SPEC_RECORD).await?;
    let stored = record.as_deref().and_then(parse);
    keep_closed(spec, stored.as_ref());
    let text = stored_text(spec);
    if record.as_ref() == Some(&text) {
        return Ok(None);
    }
    let tip = reader.status().await?.tip;
    let height = tip.map(|(height, _)| height).unwrap_or_default();
    check_amendments(stored.as_ref(), spec, height)?;
    let recoveries = stored.map(|it| it.recoveries).unwrap_or_default();
    check_adoption(&recoveries, &spec.recoveries, height)?;
    Ok(Some(text))
}

fn parse(text: &[u8]) -> Option<ChainSpec> {
    synod_registry::parse_spec(std::str::from_utf8(text).ok()?).ok()
}

/// Validates the best rejected branch again, which a node that got an amendment late has rejected under the former terms.
pub(crate) fn retry_rejected(
    node: &mut Node,
    spec: &ChainSpec,
    now: u64,
) -> Result<(), StorageError> {
    let first = spec.all_amendments().first().map(|it| it.height);
    let rejected = first.and_then(|height| node.chain().best_rejected_from(height));
    match rejected.map(|hash| node.reconsider(hash, now)) {
        Some(Err(NodeError::Storage(error))) => Err(error),
        _ => Ok(()),
    }
}

/// Stores the spec in the database; a full disk is no error, so that the node can still be read.
pub(crate) fn save_spec(node: &mut Node, text: Bytes) -> Result<(), StorageError> {
    match node.set_record(SPEC_RECORD, text) {
        Err(StorageError::Full(error)) => {
            tracing::warn!(%error, "the chain spec is not stored in the data directory yet");
            Ok(())
        }
        written => written,
    }
}

#[cfg(test)]
mod tests {
    use synod_sqlite::{Options, Store};

    use super::*;
    use crate::app::identity_of;

    async fn directory_of(spec: &ChainSpec) -> tempfile::TempDir {
        let folder = tempfile::tempdir().expect("a directory");
        let store = Store::open(folder.path(), &identity_of(spec), &Options::default()).await;
        store.expect("made").close().await.expect("closed");
        folder
    }

    #[tokio::test]
    async fn a_node_runs_with_the_stored_spec_only_on_loopback_or_with_a_member_list() {
        let spec = synod_registry::preset("regtest").expect("a preset");
        let data = directory_of(&spec).await;
        let mut config = NodeConfig::new(data.path().to_owned());
        assert_eq!(to_run_with(&config).await.expect("local"), Some(spec));
        config.listen.set_ip([0_u8; 4].into());
        assert!(to_run_with(&config).await.is_err());
        config.member.push("key".to_owned());
        assert!(to_run_with(&config).await.is_ok());

        let devnet = directory_of(&config.spec().expect("the default")).await;
        (config.data, config.member) = (devnet.path().to_owned(), Vec::new());
        assert_eq!(to_run_with(&config).await.expect("the default"), None);
    }

    #[tokio::test]
    async fn a_directory_without_a_spec_is_a_presets_or_asks_for_one() {
        let nowhere = tempfile::tempdir().expect("a directory");
        assert_eq!(of_directory(nowhere.path()).await.expect("none"), None);
        let mut spec = synod_registry::preset("regtest").expect("a preset");
        let old = directory_of(&spec).await;
        let found = of_directory(old.path()).await.expect("found");
        assert_eq!(found, Some(spec.clone()));

        spec.override_activation("segwit@7").expect("a deployment");
        let old = directory_of(&spec).await;
        let refused = of_directory(old.path()).await.expect_err("unknown");
        assert!(refused.to_string().contains("--network FILE"), "{refused}");
    }
}
