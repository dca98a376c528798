//! The validators or members whose votes made a block final.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_seal::{Certificate, Mode, Seal, SealKey, VoteLink, find_seal};
use tokio::time::timeout;
use utoipa::ToSchema;

use super::BlockProposer;

use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::Views;

/// The blocks whose votes are read at once.
const STRIDE: u32 = 64;
/// The most blocks that are searched. Finality that took longer is not explained.
const MAX_BLOCKS: u32 = 1024;

/// The keys whose signatures prove a block final.
#[derive(Serialize, ToSchema)]
pub(crate) struct BlockFinalizers {
    /// Under `pos`, the epoch whose checkpoint the votes finalized: this block or a later one. Otherwise null.
    pub(crate) epoch: Option<u64>,
    /// Under `pos`, the validators whose votes blocks include. Otherwise one quorum of the members; more may have signed.
    pub(crate) signers: Vec<BlockProposer>,
}

/// Finds the finalizers of an active block; `None` while there are none, and under `pow` and `dpos`.
///
/// No key has voted on the genesis block or a bootstrap block, although the node proves them with later votes.
pub(super) async fn find(
    explorer: &Views,
    snapshot: &mut Snapshot,
    record: &BlockRecord,
) -> Result<Option<BlockFinalizers>, ExploreError> {
    if record.stale.is_some() {
        return Ok(None);
    }
    let named = |id: String| BlockProposer {
        name: explorer.names.of_validator(&id),
        id,
    };
    let mode = seal_at(snapshot, record.height).await?.map(|it| it.mode);
    if mode.is_some_and(Mode::has_members) {
        let certificate = certificate(explorer, snapshot, record).await?;
        return Ok(certificate.map(|certificate| {
            let keys = certificate.signatures.iter();
            let signers = keys.map(|(key, _)| named(key.to_string()));
            BlockFinalizers {
                epoch: None,
                signers: signers.collect(),
            }
        }));
    }
    if mode != Some(Mode::Pos) {
        return Ok(None);
    }
    let Some((link, keys)) = finalizing_votes(snapshot, record.height).await? else {
        return Ok(None);
    };

    let ids = keys.iter().map(|key| key.delegate_hash().to_string());
    let mut signers: Vec<BlockProposer> = ids.map(named).collect();
    signers.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(Some(BlockFinalizers {
        epoch: Some(link.source.epoch.0),
        signers,
    }))
}

pub(in crate::views) async fn seal_at(
    snapshot: &mut Snapshot,
    height: u32,
) -> Result<Option<Seal>, ExploreError> {
    let coinbase = snapshot.coinbases_up_to(height, 1).await?.pop();
    Ok(coinbase.and_then(|(_, coinbase)| find_seal(&coinbase).ok()))
}

/// Takes the certificate from the next block's seal. If it is not there, as for the last block, the node is asked.
async fn certificate(
    explorer: &Views,
    snapshot: &mut Snapshot,
    record: &BlockRecord,
) -> Result<Option<Certificate>, ExploreError> {
    let next = seal_at(snapshot, record.height + 1).await?;
    let stored = next.as_ref().and_then(|it| it.sections.certificate());
    if let Some(certificate) = stored.filter(|it| it.hash == record.hash) {
        return Ok(Some(certificate.clone()));
    }
    let found = timeout(
        NODE_TIMEOUT,
        explorer.state.node.finality_proof(record.hash),
    )
    .await;
    let found = found.ok().and_then(Result::ok);
    Ok(found.and_then(|it| Certificate::decode(it.proof.as_bytes()).ok()))
}

/// Finds the first link between consecutive epochs that finalized the block at `height` or a later one (Casper FFG).
///
/// The index has no weights. A link had its quorum if later votes start from its target, or if it starts or ends at the last final block.
async fn finalizing_votes(
    snapshot: &mut Snapshot,
    height: u32,
) -> Result<Option<(VoteLink, BTreeSet<SealKey>)>, ExploreError> {
    let Some(final_height) = snapshot.pool.final_height.filter(|it| *it >= height) else {
        return Ok(None);
    };
    let end = snapshot.tip.height.min(height + MAX_BLOCKS);
    let mut votes: BTreeMap<VoteLink, BTreeSet<SealKey>> = BTreeMap::new();
    let mut heights = BTreeMap::new();
    let (mut read, mut found) = (height, None);
    heights.extend(
        snapshot
            .reader
            .block_at(height)
            .await?
            .map(|it| (it.hash, height)),
    );
    while read < end && found.is_none() {
        let count = STRIDE.min(end - read);
        read += count;
        let blocks = snapshot.reader.blocks_down_from(read, count).await?;
        heights.extend(blocks.iter().map(|it| (it.hash, it.height)));
        for (_, coinbase) in snapshot.coinbases_up_to(read, count).await? {
            let seal = find_seal(&coinbase).ok();
            for vote in seal.iter().flat_map(|it| it.sections.votes()) {
                votes.entry(vote.link).or_default().insert(vote.key);
            }
        }
        let source_height = |link: &VoteLink| heights.get(&link.source.hash).copied();
        let candidates = || {
            let links = votes.keys().filter(|link| is_finalizing(link, &votes));
            links.filter(|link| source_height(link).is_some_and(|it| it <= final_height))
        };
        // The votes that made the target final may not be in a block yet.
        let is_built_on = |link: &&VoteLink| {
            heights.get(&link.target.hash) == Some(&final_height)
                || votes.keys().any(|it| it.source == link.target)
        };
        let is_latest = |link: &&VoteLink| read == end && source_height(link) == Some(final_height);
        let epoch = |link: &&VoteLink| link.source.epoch;
        let built_on = candidates().filter(is_built_on).min_by_key(epoch);
        let latest = candidates().filter(is_latest).max_by_key(epoch);
        found = built_on.or(latest).copied();
    }
    Ok(found.and_then(|link| votes.remove_entry(&link)))
}

/// Returns whether a link joins consecutive epochs, and no other link to its target has more votes.
fn is_finalizing(link: &VoteLink, votes: &BTreeMap<VoteLink, BTreeSet<SealKey>>) -> bool {
    let mut rivals = votes.iter().filter(|(it, _)| it.target == link.target);
    link.target.epoch.0 == link.source.epoch.0 + 1
        && rivals.all(|(_, keys)| keys.len() <= votes[link].len())
}
