//! `synod-node create-network`: creates the chain spec and the first blocks of a permissioned network.
//!
//! The key that seals the first blocks is random and is discarded, so no other first blocks can be sealed. They
//! pay the coins that the network begins with, and the other members get them from this node.

use std::io::Write as _;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use synod_chainspec::ChainSpec;
use synod_gossip::{MemberId, MemberKey};
use synod_node_core::Node;
use synod_primitives::Script;
use synod_script::{Address, Network};
use synod_seal::SealKey;

use super::new_file::{check_free, create_file};
use crate::app::open_node;
use crate::clock;
use crate::config::NodeConfig;
use crate::stake::seal_bootstrap;

/// What the new network is like.
#[derive(Clone, Debug)]
pub struct NewNetwork {
    /// `bft`, `raft` or `paxos`.
    pub engine: String,
    /// What people call it.
    pub name: String,
    /// Seconds after which an idle network makes an empty block.
    pub block_time_s: u32,
}

/// Writes the chain spec into a new file and the first blocks into the data directory; returns a
/// summary. The members and the address that the first blocks pay are those of the configuration.
///
/// # Errors
/// Something is missing or malformed, the file exists, or the data directory holds a chain already.
pub async fn run(config: NodeConfig, network: &NewNetwork, file: &Path) -> Result<String> {
    check_free(file)?;
    let payout = &config.payout.address;
    ensure!(
        !payout.is_empty(),
        "specify --payout, the address that receives the rewards of the first blocks"
    );
    let script = Address::parse(payout, Network::Regtest)
        .with_context(|| format!("the payout {payout:?}"))?
        .script_pubkey();
    let key = random_key()?;
    let spec = new_spec(&config, network, &key)?;
    let mut new_file = create_file(file)?;
    new_file.write_all(spec.format().as_bytes())?;
    let (node, reader, maintenance) = open_node(&config, &spec).await?;
    let blocks = spec.bootstrap_height().0;
    let sealed = tokio::task::spawn_blocking(move || seal(node, &key, &script));
    sealed.await.context("making the first blocks")??;
    reader.close().await;
    maintenance.close().await?;
    new_file
        .commit()
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(format!(
        "{} has the network {} with {} members; its first {blocks} blocks are in {} and pay {payout}",
        file.display(),
        spec.name,
        config.member.len(),
        config.data.display(),
    ))
}

fn new_spec(config: &NodeConfig, network: &NewNetwork, key: &MemberKey) -> Result<ChainSpec> {
    ensure!(
        !config.member.is_empty(),
        "name each member with --member; `synod-node member` prints its key"
    );
    let members: Vec<String> = config
        .member
        .iter()
        .map(|it| Ok(format!("\"{}\"", it.parse::<MemberId>()?)))
        .collect::<Result<_>>()?;
    let base = synod_registry::preset("sealed")?.bootstrap_height().0;
    let time = u32::try_from(clock::now())?.saturating_sub(base);
    let NewNetwork {
        engine,
        name,
        block_time_s,
    } = network;
    let text = format!(
        "base = \"sealed\"\nname = {name:?}\nengine = {engine:?}\n[{engine}]\nmembers = [{}]\n\
         block_time_s = {block_time_s}\nallow_time_at_median = true\n[bootstrap]\ntime = {time}\nkey = \"{}\"\n",
        members.join(", "),
        key.id(),
    );
    Ok(synod_registry::parse_spec(&text)?)
}

fn random_key() -> Result<MemberKey> {
    let mut secret = [0; 32];
    getrandom::fill(&mut secret).map_err(|error| anyhow!("no randomness: {error}"))?;
    MemberKey::from_secret(secret)
        .context("the random number is not a valid private key; try again")
}

fn seal(mut node: Node, key: &MemberKey, payout: &Script) -> Result<()> {
    ensure!(
        node.view().height.0 == 0,
        "the data directory holds a chain already"
    );
    let mut sign = |digest: [u8; 32]| key.sign(&digest);
    let public = SealKey(key.id().0);
    seal_bootstrap(&mut node, public, payout, &mut sign, clock::now())??;
    node.flush()?;
    Ok(())
}
