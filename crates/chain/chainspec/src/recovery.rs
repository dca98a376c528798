//! Disaster recoveries: operators replace the members, exclude validators or allow key renewal after a block that they name.
//!
//! A recovery is outside the chain id, so the blocks, keys and data directories of the network stay valid.

use serde::{Deserialize, Serialize};
use synod_primitives::{BlockHash, Height, hex, tagged_hash};

use crate::check::refuse;
use crate::{ChainId, ChainSpec, Consensus, EngineTable, SpecError};

/// A change of who takes part in consensus, made by the operators because no quorum is left to make it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recovery {
    /// The height of the last block before the recovery.
    pub height: Height,
    /// That block, which must be on the active chain.
    pub hash: BlockHash,
    /// In a permissioned network: the keys of the members from the next block on, in ascending order.
    pub members: Vec<[u8; 32]>,
    /// With stake: the delegate hashes that are never selected again, in ascending order.
    pub excluded: Vec<[u8; 20]>,
    /// With stake: whether keys may renew their hash chains from the next block on, as under rules version 2.
    pub renew_keys: bool,
    /// Under `pos`: an epoch whose checkpoint is that block, and is justified without votes.
    pub justified_epoch: Option<u64>,
    /// Under `dpos`: a height above all blocks that were signed and then lost. Later seals state at least this height
    /// as sealed and as prevoted, so they contradict none of those blocks.
    pub signed_height: Option<Height>,
}

impl Recovery {
    /// Returns whether a delegate is left out of a validator set that is selected at `height`.
    ///
    /// Correctness: a set that is selected at the recovery's own block is unchanged, since a stopped node may have
    /// stored it already.
    #[must_use]
    pub fn excludes(&self, delegate: &[u8; 20], height: Height) -> bool {
        height > self.height && self.excluded.contains(delegate)
    }

    /// Returns whether this recovery lets the block at `height` renew a hash chain.
    #[must_use]
    pub fn allows_renewal(&self, height: Height) -> bool {
        self.renew_keys && height > self.height
    }

    fn network_id(&self, before: ChainId) -> ChainId {
        let epoch = self.justified_epoch.map(u64::to_le_bytes);
        let signed = self.signed_height.map(|it| it.0.to_le_bytes());
        let parts: [&[u8]; 8] = [
            &before.0,
            &self.height.0.to_le_bytes(),
            self.hash.as_bytes(),
            self.members.as_flattened(),
            self.excluded.as_flattened(),
            if self.renew_keys { &[1] } else { &[] },
            epoch.as_slice().as_flattened(),
            signed.as_slice().as_flattened(),
        ];
        ChainId(tagged_hash("synod/recovery/1", &parts))
    }
}

impl ChainSpec {
    /// Returns whether validator keys renew their hash chains: from rules version 2 on, or after a recovery.
    #[must_use]
    pub fn renews_keys(&self) -> bool {
        self.terms().founding().renews_keys
            || self.recoveries.iter().any(|recovery| recovery.renew_keys)
    }

    /// Computes the id that peers compare in handshakes: the chain id, hashed with each recovery.
    #[must_use]
    pub fn network_id(&self) -> ChainId {
        self.network_id_after(self.recoveries.len())
    }

    /// Computes the network id of a spec that has only the first `count` recoveries.
    #[must_use]
    pub fn network_id_after(&self, count: usize) -> ChainId {
        let recoveries = self.recoveries.iter().take(count);
        recoveries.fold(self.chain_id(), |id, it| it.network_id(id))
    }
}

/// One of `[[recoveries]]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecoveryFile {
    /// The height of the last block before the recovery.
    height: u32,
    /// Its hash.
    hash: BlockHash,
    /// Under `bft`, `raft` and `paxos`: the keys of the members from the next block on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    members: Vec<String>,
    /// Under `pos` and `dpos`: the delegate hashes of the validators that are never selected again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    excluded: Vec<String>,
    /// Under `pos` and `dpos` with rules version 1: validator keys no longer expire.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    renew_keys: bool,
    /// Under `pos`: the epoch from which finality resumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    justified_epoch: Option<u64>,
    /// Under `dpos`: a height above all blocks that were signed and then lost. Finality resumes above it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    signed_height: Option<u32>,
}

impl From<&Recovery> for RecoveryFile {
    fn from(recovery: &Recovery) -> Self {
        Self {
            height: recovery.height.0,
            hash: recovery.hash,
            members: recovery.members.iter().map(hex::encode).collect(),
            excluded: recovery.excluded.iter().map(hex::encode).collect(),
            renew_keys: recovery.renew_keys,
            justified_epoch: recovery.justified_epoch,
            signed_height: recovery.signed_height.map(|it| it.0),
        }
    }
}

/// Reads and validates the recoveries of a spec file.
pub(crate) fn read(
    files: &[RecoveryFile],
    consensus: &Consensus,
) -> Result<Vec<Recovery>, SpecError> {
    refuse(
        files.windows(2).any(|it| it[0].height >= it[1].height),
        "the heights of recoveries must ascend",
    )?;
    files.iter().map(|it| it.read(consensus)).collect()
}

impl RecoveryFile {
    fn read(&self, consensus: &Consensus) -> Result<Recovery, SpecError> {
        let kind = consensus.engine.kind();
        refuse(!kind.is_sealed(), "proof of work has no recoveries")?;
        refuse(
            consensus
                .bootstrap
                .is_some_and(|it| self.height < it.blocks),
            "the height of a recovery is at least bootstrap.blocks",
        )?;
        refuse(
            self.signed_height.is_some() && (kind.has_members || kind.has_checkpoint_votes),
            "`signed_height` in a recovery is only for dpos",
        )?;
        let resumes_finality = self.signed_height.is_some()
            || (kind.has_checkpoint_votes && self.justified_epoch.is_some());
        refuse(
            self.members.is_empty() == kind.has_members
                || (self.excluded.is_empty() && !self.renew_keys && !resumes_finality)
                    != kind.has_members,
            "a recovery lists `members` under bft, raft and paxos, and `excluded` or `renew_keys` under pos and dpos, or `justified_epoch` under pos, or `signed_height` under dpos",
        )?;
        if kind.has_members {
            self.check_members(consensus)?;
        }
        Ok(Recovery {
            height: Height(self.height),
            hash: self.hash,
            members: sorted(&self.members)?,
            excluded: sorted(&self.excluded)?,
            renew_keys: self.renew_keys,
            justified_epoch: self.justified_epoch,
            signed_height: self.signed_height.map(Height),
        })
    }

    /// Checks that the engine would accept these members at the start of a network.
    fn check_members(&self, consensus: &Consensus) -> Result<(), SpecError> {
        let kind = consensus.engine.kind();
        let mut table: toml::Table = toml::from_str(&consensus.engine.settings().format())?;
        table.insert("members".to_owned(), self.members.clone().into());
        let engine = (kind.read)(kind, EngineTable::new(kind.name, table.into()))?;
        engine.settings().check(consensus)
    }
}

fn sorted<const N: usize>(texts: &[String]) -> Result<Vec<[u8; N]>, SpecError> {
    let all: Result<Vec<_>, _> = texts.iter().map(|it| hex::decode_array(it)).collect();
    let reason = "in a recovery, a member's key has 64 hex digits and a delegate hash 40";
    let mut all = all.map_err(|_| SpecError::Value(reason))?;
    all.sort_unstable();
    Ok(all)
}
