//! Doppelganger detection: finds another process that signs with our keys.
//!
//! This signer records every signature in its protection database before releasing it. So if the
//! chain has a seal or vote of our key that is later than the database's record, either another
//! process made it or the database is an old copy. The validator scans the active chain for some
//! slots before its first signature, and continuously afterwards.
//!
//! This catches operator mistakes, but is no guarantee: the other process's signature is seen only
//! once it is in a block.

mod turns;

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use synod_api::node::{Duties, ValidatorsQuery, frames};
use synod_api::validator::ValidatorKey;
use synod_api::{ClientError, HashHex, NodeClient};
use synod_primitives::Block;
use synod_seal::{Mode, Seal, SealedHeader, find_seal};

use self::turns::WatchedTurns;
use crate::restore::Cutoff;

/// The maximum number of blocks scanned back from the tip, at startup or after a reorganization.
const LOOK_BACK: usize = 64;
/// The number of scanned block hashes that are remembered, to avoid scanning them again.
const REMEMBERED: usize = 4 * LOOK_BACK;
/// By default, the maximum number of epochs or rounds to watch before the first signature.
const WATCH_EPOCHS: u64 = 2;
const REMEDY: &str =
    "Stop the other one; then import its protection here, or run `synod-validator key restore`";

/// A signature by one of our keys that this signer did not make.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Doppelganger {
    /// A seal.
    #[error(
        "block {block} has a seal of our key {key} for slot {slot}, which this signer did not \
         make: another validator runs with the same key, or the protection database is an old \
         one. {REMEDY}"
    )]
    Seal {
        /// The key.
        key: HashHex,
        /// The block.
        block: HashHex,
        /// The block's slot.
        slot: u64,
    },
    /// A vote.
    #[error(
        "block {block} carries a vote of our key {key} for epoch {target}, which this signer did \
         not make: another validator runs with the same key, or the protection database is an \
         old one. {REMEDY}"
    )]
    Vote {
        /// The key.
        key: HashHex,
        /// The block that includes the vote.
        block: HashHex,
        /// The vote's target epoch.
        target: u64,
    },
}

/// The reason why a scan of the chain stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WatchError {
    #[error(transparent)]
    Found(#[from] Doppelganger),
    #[error(transparent)]
    Node(#[from] ClientError),
    #[error("the node's block {0} cannot be decoded")]
    Block(HashHex),
}

/// Signatures of our own that the protection database may lack.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Unrecorded {
    #[default]
    Nothing,
    /// Any signature from before this start. Becomes `Until` once a node has reported the current
    /// slot.
    UntilStart,
    Until(Cutoff),
}

/// The state of doppelganger detection: the scanned blocks, and the time and turns watched.
#[derive(Debug, Default)]
pub(crate) struct DoppelgangerWatch {
    unrecorded: Unrecorded,
    read: VecDeque<HashHex>,
    /// The height of the tip at the last scan.
    read_height: Option<u32>,
    /// Milliseconds during which the chain was followed.
    watched_ms: u64,
    last_steady_ms: Option<u64>,
    turns: HashMap<HashHex, WatchedTurns>,
}

impl DoppelgangerWatch {
    pub(crate) fn new(unrecorded: Unrecorded) -> Self {
        Self {
            unrecorded,
            ..Self::default()
        }
    }

    /// Returns the last slot and epoch for which our own signatures may be missing from the
    /// database.
    pub(crate) fn cutoff(&self) -> Option<Cutoff> {
        match self.unrecorded {
            Unrecorded::Until(cutoff) => Some(cutoff),
            _ => None,
        }
    }

    /// Returns the keys with their last slot and target raised to the cutoff, so that their own
    /// unrecorded signatures are not taken for a doppelganger's.
    async fn with_unrecorded(
        &mut self,
        node: &NodeClient,
        keys: &[ValidatorKey],
    ) -> Result<Vec<ValidatorKey>, ClientError> {
        if matches!(self.unrecorded, Unrecorded::UntilStart) {
            let page = node.validators(&ValidatorsQuery::default()).await?;
            self.unrecorded = Unrecorded::Until(Cutoff::after(page.slot, page.epoch_slots));
        }
        let raise = |key: &ValidatorKey| ValidatorKey {
            last_slot: key.last_slot.max(self.cutoff().map(|it| it.slot)),
            last_target: key.last_target.max(self.cutoff().map(|it| it.epoch)),
            ..key.clone()
        };
        Ok(keys.iter().map(raise).collect())
    }

    /// Adds the time since the last call to the watched time. Call this after each successful scan.
    pub(crate) fn add_watched_time(&mut self, steady_ms: u64) {
        if let Some(last) = self.last_steady_ms {
            self.watched_ms = self
                .watched_ms
                .saturating_add(steady_ms.saturating_sub(last));
        }
        self.last_steady_ms = Some(steady_ms);
    }

    /// Pauses the watched time while no node is reachable, since new blocks are not seen then.
    pub(crate) fn interrupt(&mut self) {
        self.last_steady_ms = None;
    }

    /// Returns the slots still to be watched.
    fn slots_left(&self, wanted: u64, slot_ms: u64) -> u64 {
        let slots = self.watched_ms / slot_ms.max(1);
        wanted.saturating_sub(slots)
    }

    /// Counts the block duties that our keys skip during the watch, which can shorten it (see
    /// `turns`).
    pub(crate) fn count_turns(&mut self, keys: &[ValidatorKey], duties: &Duties) {
        for key in keys {
            let signed = key.last_slot.max(self.cutoff().map(|it| it.slot));
            let turns = self.turns.entry(key.key).or_default();
            for duty in duties.seals.iter().filter(|duty| duty.key == key.key) {
                turns.count(duty, signed, self.watched_ms);
            }
        }
    }

    /// Returns an upper bound on the slots that a key must still be watched for. `configured`
    /// replaces the default duration.
    pub(crate) fn slots_left_for(
        &self,
        key: HashHex,
        configured: Option<u64>,
        duties: &Duties,
    ) -> u64 {
        if let Some(wanted) = configured {
            return self.slots_left(wanted, duties.slot_ms);
        }
        let most = duties.epoch_slots.saturating_mul(WATCH_EPOCHS);
        let most = self.slots_left(most, duties.slot_ms);
        let turns = self.turns.get(&key);
        turns
            .and_then(|turns| turns.slots_left(self.watched_ms, duties.slot_ms))
            .map_or(most, |left| left.min(most))
    }

    /// Scans the unread blocks of the active chain for a doppelganger, from the tip down, as far as
    /// the node has them.
    pub(crate) async fn follow(
        &mut self,
        node: &NodeClient,
        tip: HashHex,
        height: u32,
        chain_id: &[u8; 32],
        keys: &[ValidatorKey],
    ) -> Result<(), WatchError> {
        let keys = &self.with_unrecorded(node, keys).await?;
        let mut prefetched = HashMap::new();
        let unread = self
            .read_height
            .map_or(u32::MAX, |read| height.saturating_sub(read));
        if unread > 1 {
            prefetched = last_blocks(node, height, unread).await.unwrap_or_default();
        }
        let mut next = tip;
        let mut fresh = Vec::new();
        while fresh.len() < LOOK_BACK && !self.read.contains(&next) {
            fresh.push(next);
            let bytes = match prefetched.remove(&next) {
                Some(bytes) => bytes,
                None => match node.block_raw(next).await {
                    // The node is pruned or was started from a snapshot, and has no older blocks.
                    Err(error)
                        if matches!(error.code(), Some("block-pruned" | "block-not-stored")) =>
                    {
                        break;
                    }
                    bytes => bytes?,
                },
            };
            let previous = check_block(&bytes, next, chain_id, keys)?;
            if previous == HashHex::from_bytes([0; 32]) {
                break;
            }
            next = previous;
        }
        // Mark the blocks as read only now, so that a failed scan is repeated in full.
        self.read.extend(fresh.into_iter().rev());
        self.read_height = Some(height);
        while self.read.len() > REMEMBERED {
            self.read.pop_front();
        }
        Ok(())
    }
}

/// Fetches the last blocks up to `height` in one request, at most [`LOOK_BACK`]. The node may return
/// fewer, or lack the route.
async fn last_blocks(
    node: &NodeClient,
    height: u32,
    wanted: u32,
) -> Option<HashMap<HashHex, Bytes>> {
    let count = wanted.min(u32::try_from(LOOK_BACK).ok()?);
    let body = node
        .blocks_raw(height.saturating_sub(count - 1), count)
        .await
        .ok()?;
    let by_hash = |raw: Bytes| {
        let hash = Block::decode(&raw).ok()?.hash();
        Some((HashHex::from_internal(*hash.as_bytes()), raw))
    };
    frames::split(body)?.into_iter().map(by_hash).collect()
}

/// Checks a block for a doppelganger's seal or vote; returns the parent's hash.
fn check_block(
    bytes: &Bytes,
    hash: HashHex,
    chain_id: &[u8; 32],
    keys: &[ValidatorKey],
) -> Result<HashHex, WatchError> {
    let bad = || WatchError::Block(hash);
    let block = Block::decode(bytes).map_err(|_| bad())?;
    if HashHex::from_internal(*block.hash().as_bytes()) != hash {
        return Err(bad());
    }
    let coinbase = block.transactions().first().ok_or_else(bad)?;
    if let Ok(seal) = find_seal(coinbase) {
        find_vote(&seal, hash, chain_id, keys)?;
        find_sealed(&seal, &block, chain_id, keys)?;
    }
    Ok(HashHex::from_internal(
        *block.header().previous_block_hash.as_bytes(),
    ))
}

fn find_sealed(
    seal: &Seal,
    block: &Block,
    chain_id: &[u8; 32],
    keys: &[ValidatorKey],
) -> Result<(), Doppelganger> {
    let ours = keys.iter().find(|it| it.key.to_bytes() == seal.key.0);
    let newer = ours.filter(|it| Some(seal.slot.0) > it.last_slot);
    let Some(key) = newer.filter(|_| seal.mode != Mode::Bootstrap) else {
        return Ok(());
    };
    // Security: verify the seal, so that a malicious node cannot stop the validator with a forged
    // one.
    let checked = SealedHeader::of_block(block).and_then(|it| it.check(chain_id).ok());
    match checked {
        Some(checked) => Err(Doppelganger::Seal {
            key: key.key,
            block: HashHex::from_internal(*checked.hash().as_bytes()),
            slot: seal.slot.0,
        }),
        None => Ok(()),
    }
}

fn find_vote(
    seal: &Seal,
    block: HashHex,
    chain_id: &[u8; 32],
    keys: &[ValidatorKey],
) -> Result<(), Doppelganger> {
    for vote in seal.sections.votes() {
        let target = vote.link.target.epoch.0;
        let ours = keys.iter().find(|it| it.key.to_bytes() == vote.key.0);
        let newer = ours.filter(|it| Some(target) > it.last_target);
        if let Some(key) = newer.filter(|_| vote.is_signed(chain_id)) {
            return Err(Doppelganger::Vote {
                key: key.key,
                block,
                target,
            });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
