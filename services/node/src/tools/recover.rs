//! `synod-node recover`: writes the chain spec with which a network continues after it has lost its quorum for good.
//!
//! The data directory is only read. A node adopts the recovery when it first opens its database with the new spec, after
//! `check_adoption`.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use synod_chainspec::{ChainSpec, Recovery};
use synod_engine::{Millis, ValidatorStatus};
use synod_gossip::MemberId;
use synod_node_core::Node;
use synod_primitives::{Height, hex};

use super::check_database_exists;
use super::network;
use super::new_file::{check_free, create_file};
use crate::app::open_node;
use crate::clock;
use crate::config::NodeConfig;

/// By how many blocks a signed height may exceed what the clock allows.
const CLOCK_TOLERANCE_BLOCKS: u64 = 1_000;

/// Who leaves and joins.
#[derive(Clone, Debug)]
pub struct Changes {
    /// The keys of the lost members, or the delegate hashes of the lost validators.
    pub remove: Vec<String>,
    /// The keys of new members.
    pub add: Vec<String>,
    /// Whether validator keys renew their hash chains from now on.
    pub renew_keys: bool,
    /// Whether the tip becomes a justified checkpoint.
    pub resume_finality: bool,
    /// The greatest height of the signed blocks that all nodes have lost.
    pub resume_sealing: Option<u32>,
}

/// Writes the chain spec, with a recovery at the tip of the data directory, into a new file; returns a summary.
///
/// # Errors
/// The node is running, the file exists, or the changes do not fit the members or validators at the tip.
pub async fn run(config: &NodeConfig, changes: &Changes, file: &Path) -> Result<String> {
    check_database_exists(config)?;
    check_free(file)?;
    let mut spec = config.spec()?;
    let stored = network::of_directory(&config.data).await.ok().flatten();
    network::keep_closed(&mut spec, stored.as_ref());
    let (node, reader, maintenance) = open_node(config, &spec).await?;
    let recovery = recovery_at_tip(&node, &spec, changes);
    tokio::task::spawn_blocking(move || drop(node)).await?;
    reader.close().await;
    maintenance.close().await?;
    let recovery = recovery?;
    let outcome = match recovery.members.len() {
        0 if recovery.excluded.is_empty() && !recovery.renew_keys => {
            recovery.signed_height.map_or_else(
                || "finality resumes from it".to_owned(),
                |height| format!("finality resumes above height {height}"),
            )
        }
        0 if recovery.excluded.is_empty() => "validator keys renew themselves".to_owned(),
        0 => format!("excluded validators: {}", recovery.excluded.len()),
        count => format!("members: {count}"),
    };
    let summary = format!(
        "{} recovers the network {} after block {} at height {} ({outcome}); start every node with --network {0}",
        file.display(),
        spec.name,
        recovery.hash,
        recovery.height,
    );
    // A recovery on which no block was built is replaced.
    spec.recoveries.retain(|it| it.height < recovery.height);
    spec.recoveries.push(recovery);
    if !spec.members.is_empty() {
        spec.members.extend_from_slice(&changes.add);
    }
    let text = spec.format();
    synod_registry::parse_spec(&text).context("the recovery is not possible")?;
    let mut new_file = create_file(file)?;
    new_file.write_all(text.as_bytes())?;
    new_file
        .commit()
        .with_context(|| format!("writing {}", file.display()))?;
    Ok(summary)
}

fn recovery_at_tip(node: &Node, spec: &ChainSpec, changes: &Changes) -> Result<Recovery> {
    let (tip, engine) = (node.view(), node.chain().engine());
    let last = spec.recoveries.last();
    let least = last.map_or(spec.bootstrap_height(), |it| it.height);
    ensure!(
        tip.height >= least,
        "this node has only reached height {}; recover from the node with the greatest height",
        tip.height
    );
    ensure!(
        !changes.renew_keys
            || (spec.consensus.engine.settings().stake().is_some() && !spec.renews_keys()),
        "--renew-keys is not needed: the keys of this network do not expire"
    );
    let mut recovery = Recovery {
        height: tip.height,
        hash: tip.hash,
        members: Vec::new(),
        excluded: Vec::new(),
        renew_keys: changes.renew_keys,
        justified_epoch: None,
        signed_height: None,
    };
    let now = Millis(clock::now_ms());
    if let Some(overview) = engine.members(now) {
        let current = overview.members.iter().map(|it| it.key.0);
        recovery.members = remaining_members(current.collect(), changes)?;
    } else if let Some(overview) = engine.validators(now) {
        let validators = overview.validators.iter();
        let validators = validators.filter(|it| it.state != ValidatorStatus::Slashed);
        let mut current: BTreeSet<_> = validators.map(|it| it.delegate.0).collect();
        for earlier in spec.recoveries.iter().flat_map(|it| &it.excluded) {
            current.remove(earlier);
        }
        recovery.excluded = lost_validators(current, changes, spec)?;
        let replaced = last.filter(|it| it.height == tip.height);
        let kept = replaced.into_iter().flat_map(|it| &it.excluded);
        recovery.excluded.extend(kept);
        recovery.renew_keys |= replaced.is_some_and(|earlier| earlier.renew_keys);
        recovery.signed_height = replaced.and_then(|earlier| earlier.signed_height);
        // The tip is final if checkpoint votes have continued without blocks.
        let is_halted = engine.finalized() == Some(overview.at);
        let has_checkpoints = engine
            .finality()
            .is_some_and(|finality| finality.finalized_epoch.is_some());
        recovery.justified_epoch = (recovery.renew_keys && is_halted && has_checkpoints)
            .then_some(overview.epoch.0)
            .or(replaced.and_then(|earlier| earlier.justified_epoch));
    } else {
        bail!("{} has no quorum that could be lost", engine.name());
    }
    if changes.resume_finality {
        recovery.justified_epoch = Some(resume_epoch(node)?);
    }
    if let Some(reported) = changes.resume_sealing {
        recovery.signed_height = Some(signed_height(node, spec, reported, now)?);
    }
    Ok(recovery)
}

/// Returns an epoch after the tip and after every source that this node knows, so that a vote from it surrounds none.
///
/// Correctness: the clock is not used. With too early an epoch, slashing protection refuses the votes and the recovery
/// can be repeated; one in the future would stop finality until then.
fn resume_epoch(node: &Node) -> Result<u64> {
    let engine = node.chain().engine();
    let tip_time = Millis::from_seconds(node.view().header.time.into());
    let source = engine.finality().and_then(|finality| {
        finality
            .unjustified_source
            .or(finality.justified.map(|it| it.checkpoint.epoch))
    });
    let (source, overview) = source
        .zip(engine.validators(tip_time))
        .context("--resume-finality is only for pos; under dpos use --resume-sealing")?;
    Ok(overview.epoch.max(source).0 + 1)
}

/// Returns a height above all lost blocks: two cycles above the reported one, since every delegate seals in that span.
///
/// Correctness: once keys have stated that height, nothing is final until the chain passes it. So a height that no
/// chain can have reached is refused.
fn signed_height(node: &Node, spec: &ChainSpec, reported: u32, now: Millis) -> Result<Height> {
    let (tip, engine) = (node.view(), &spec.consensus.engine);
    let slots = engine
        .settings()
        .slots()
        .filter(|_| !engine.kind().has_checkpoint_votes);
    let slots =
        slots.context("--resume-sealing is only for dpos; under pos use --resume-finality")?;
    let earlier = spec.recoveries.iter().filter_map(|it| it.signed_height);
    let known = earlier.fold(tip.height, Height::max).0;
    let age_s = now.seconds().saturating_sub(tip.header.time.into());
    // A restored key reports the height of a chain without empty slots.
    let overview = node.chain().engine().validators(now);
    let gapless = u64::from(spec.bootstrap_height().0) + overview.map_or(0, |it| it.slot.0);
    let possible = gapless.max(u64::from(known) + age_s / u64::from(slots.slot_s));
    ensure!(
        u64::from(reported) <= possible + CLOCK_TOLERANCE_BLOCKS,
        "--resume-sealing {reported}: the chain cannot have passed height {possible} yet; check the height that \
         `synod doctor --validator URL` reports, and this computer's clock"
    );
    Ok(Height(
        reported
            .max(known)
            .saturating_add(2 * spec.terms().latest().cycle_slots),
    ))
}

fn remaining_members(mut members: BTreeSet<[u8; 32]>, changes: &Changes) -> Result<Vec<[u8; 32]>> {
    let current: Vec<String> = members.iter().map(hex::encode).collect();
    for key in &changes.remove {
        ensure!(
            members.remove(&key.parse::<MemberId>()?.0),
            "--remove {key}: not a member, or named twice; the members are {}",
            current.join(", ")
        );
    }
    for key in &changes.add {
        let is_member = current.iter().any(|it| it.eq_ignore_ascii_case(key));
        ensure!(
            !is_member && members.insert(key.parse::<MemberId>()?.0),
            "--add {key}: already a member; a new member needs a new key"
        );
    }
    ensure!(
        !members.is_empty(),
        "no member would be left; name new ones with --add"
    );
    Ok(members.into_iter().collect())
}

fn lost_validators(
    mut validators: BTreeSet<[u8; 20]>,
    changes: &Changes,
    spec: &ChainSpec,
) -> Result<Vec<[u8; 20]>> {
    ensure!(
        changes.add.is_empty(),
        "--add is for bft, raft and paxos; a new validator bonds stake after the recovery"
    );
    ensure!(
        !changes.remove.is_empty()
            || changes.renew_keys
            || changes.resume_finality
            || changes.resume_sealing.is_some(),
        "--keep-members is for bft, raft and paxos; name the lost validators with --remove"
    );
    let current: Vec<String> = validators.iter().map(hex::encode).collect();
    let take = |text: &String| {
        let delegate = hex::decode_array(text).ok().or_else(|| founder(spec, text));
        delegate.and_then(|it| validators.take(&it)).with_context(|| {
            let current = current.join(", ");
            format!("--remove {text}: not a validator, or named twice; the delegate hashes are {current}")
        })
    };
    let lost = changes.remove.iter().map(take).collect::<Result<_>>()?;
    ensure!(
        !validators.is_empty(),
        "no validator would be left to seal blocks"
    );
    Ok(lost)
}

/// Returns the delegate hash of the only founder to whom the chain spec gives this name.
fn founder(spec: &ChainSpec, name: &str) -> Option<[u8; 20]> {
    let bonds = &spec.consensus.bootstrap_seal.as_ref()?.bonds;
    let mut named = bonds
        .iter()
        .filter(|it| !name.is_empty() && it.name == name);
    named
        .next()
        .filter(|_| named.next().is_none())
        .map(|it| it.delegate)
}

/// Checks that a database with this tip, which was last opened with the recoveries `stored`, can be opened with `wanted`.
///
/// # Errors
/// A recovery would be undone, or one is added or replaced below the tip, which would discard blocks.
pub(crate) fn check_adoption(stored: &[Recovery], wanted: &[Recovery], tip: Height) -> Result<()> {
    let common = stored
        .iter()
        .zip(wanted)
        .take_while(|(a, b)| a == b)
        .count();
    let (dropped, added) = (stored.get(common), wanted.get(common));
    if let Some(dropped) = dropped.filter(|it| added.is_none() || it.height < tip) {
        bail!(
            "the network was recovered at height {}, but the chain spec lacks that recovery; \
             start with the spec that `synod-node recover` wrote",
            dropped.height
        );
    }
    if let Some(added) = added.filter(|it| it.height < tip) {
        bail!(
            "the chain spec has a recovery at height {}, which would discard this node's blocks up to height {tip}; \
             run `synod-node recover` on this node instead, or, if the network has already continued without \
             these blocks, start with an empty data directory",
            added.height
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use synod_primitives::BlockHash;

    use super::*;

    #[test]
    fn a_recovery_is_adopted_or_replaced_only_while_no_block_is_above_it() {
        let at = |height, member| Recovery {
            height: Height(height),
            hash: BlockHash::ZERO,
            members: vec![[member; 32]],
            renew_keys: false,
            justified_epoch: None,
            signed_height: None,
            excluded: Vec::new(),
        };
        for (stored, wanted, tip, is_allowed) in [
            (vec![], vec![at(7, 1)], 7, true),
            (vec![], vec![at(7, 1), at(9, 2)], 0, true),
            (vec![], vec![at(7, 1)], 8, false),
            (vec![at(7, 1)], vec![at(7, 1)], 99, true),
            (vec![at(7, 1)], vec![], 7, false),
            (vec![at(7, 1)], vec![at(7, 2)], 7, true),
            (vec![at(7, 1)], vec![at(8, 1)], 7, true),
            (vec![at(7, 1)], vec![at(8, 1)], 8, false),
            (vec![at(7, 1)], vec![at(7, 1), at(9, 2)], 9, true),
        ] {
            let checked = check_adoption(&stored, &wanted, Height(tip));
            assert_eq!(checked.is_ok(), is_allowed, "{stored:?} {wanted:?} {tip}");
        }
    }
}
