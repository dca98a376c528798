//! A permissioned network: its spec, and the keys derived from the network's seed.
//!
//! Every node that a new network starts with is a member.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use k256::schnorr::SigningKey;
use synod_chainspec::{ChainSpec, EngineKind};
use synod_engine_members::MembersSpec;
use synod_node::peers::save_member_key;
use synod_primitives::tagged_hash;

use super::sealing::{bootstrap_key, public};
use crate::up::options::args::{DEFAULT_NODES, UpArgs};

/// The members of a new network under BFT: one of them may be Byzantine.
const DEFAULT_BFT_MEMBERS: u16 = 4;
/// Seconds after which an idle network makes an empty block.
const DEFAULT_BLOCK_TIME_S: u32 = 10;

/// Makes the spec of a new network.
///
/// # Errors
/// The arguments contradict what the engine allows.
pub(in crate::up) fn new_spec(
    engine: &EngineKind,
    args: &UpArgs,
    time: u32,
    seed: &[u8; 32],
) -> Result<ChainSpec> {
    let default = if engine.tolerates_lies {
        DEFAULT_BFT_MEMBERS
    } else {
        DEFAULT_NODES
    };
    let members: Vec<String> = (0..args.nodes.unwrap_or(default))
        .map(|index| Ok(format!("\"{}\"", public_key(seed, index)?)))
        .collect::<Result<_>>()?;
    let blocks = synod_registry::preset("sealed")?.bootstrap_height().0;
    let block_time = args.block_time.map(whole_seconds).transpose()?;
    let name = engine.name;
    let text = format!(
        "base = \"sealed\"\nengine = \"{name}\"\n[{name}]\nmembers = [{}]\nblock_time_s = {}\n\
         allow_time_at_median = true\n[bootstrap]\ntime = {}\nblocks = {blocks}\nkey = \"{}\"\n",
        members.join(", "),
        block_time.unwrap_or(DEFAULT_BLOCK_TIME_S),
        time - blocks,
        public(&bootstrap_key(seed)?),
    );
    Ok(synod_registry::parse_spec(&text)?)
}

/// Returns how many members the spec lists; `None` under other engines.
pub(in crate::up) fn count(spec: &ChainSpec) -> Option<u16> {
    u16::try_from(settings(spec)?.members.len()).ok()
}

/// Returns whether the requested block time differs from the network's.
///
/// # Errors
/// It is not a whole number of seconds.
pub(in crate::up) fn has_other_block_time(spec: &ChainSpec, args: &UpArgs) -> Result<bool> {
    let (Some(settings), Some(asked)) = (settings(spec), args.block_time) else {
        return Ok(false);
    };
    Ok(whole_seconds(asked)? != settings.block_time_s)
}

fn settings(spec: &ChainSpec) -> Option<&MembersSpec> {
    spec.consensus.engine.downcast()
}

fn whole_seconds(time: Duration) -> Result<u32> {
    ensure!(
        time.subsec_nanos() == 0,
        "--block-time must be in whole seconds in a permissioned network; blocks with transactions do not wait for it"
    );
    Ok(u32::try_from(time.as_secs())?)
}

/// Writes a node's member key into its data directory, unless there is one.
///
/// # Errors
/// The file cannot be written.
pub(in crate::up) fn save_key(directory: &Path, seed: &[u8; 32], index: u16) -> Result<()> {
    save_member_key(directory, key(seed, index)?.to_bytes().into())
        .with_context(|| format!("the member key in {}", directory.display()))
}

/// Returns the public member key of a node.
///
/// # Errors
/// The seed gives no valid key.
pub(in crate::up) fn public_key(seed: &[u8; 32], index: u16) -> Result<String> {
    Ok(public(&key(seed, index)?).to_string())
}

fn key(seed: &[u8; 32], index: u16) -> Result<SigningKey> {
    let secret = tagged_hash("synod/up/member", &[seed, &index.to_le_bytes()]);
    SigningKey::from_slice(&secret)
        .map_err(|_| anyhow!("this seed gives no valid key; use another"))
}
