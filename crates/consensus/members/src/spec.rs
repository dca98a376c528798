//! The chain spec table of a permissioned engine.

use serde::{Deserialize, Serialize};
use synod_chainspec::check::{check_sealed_start, is_outside, refuse};
use synod_chainspec::{Consensus, EngineKind, EngineSettings, EngineSpec, EngineTable, SpecError};
use synod_primitives::hex;

use crate::member_set::FaultModel;
use crate::protocol::Protocol;

/// Describes the engine of a protocol; see [`EngineKind`] for `summary` and `preset`.
#[must_use]
pub const fn kind_of<P: Protocol>(summary: &'static str, preset: &'static str) -> EngineKind {
    EngineKind {
        name: P::NAME,
        summary,
        seal_mode: Some(P::MODE),
        has_elections: false,
        has_checkpoint_votes: false,
        epoch_setting: "",
        has_members: true,
        tolerates_lies: matches!(P::FAULTS, FaultModel::Byzantine),
        preset,
        read: |kind, table| MembersSpec::read(kind, table).map(EngineSpec::new),
    }
}

/// The maximum number of members.
const MAX_MEMBERS: u32 = 128;
/// The longest time between two blocks of an idle network: a day.
const MAX_BLOCK_TIME_S: u32 = 86_400;

/// Settings of a permissioned engine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MembersSpec {
    /// The engine.
    pub kind: &'static EngineKind,
    /// The x-only public keys of the initial members, in ascending order.
    pub members: Vec<[u8; 32]>,
    /// Seconds after which an idle network makes an empty block.
    pub block_time_s: u32,
    /// Whether a block's time may equal the median time past.
    pub allow_time_at_median: bool,
}

/// The engine's table.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MembersFile {
    /// The keys of the initial members, as `synod-node member` prints them: 1 to 128, under `paxos` at least 2.
    members: Vec<String>,
    /// The seconds after which an idle network makes an empty block, 1 to 86,400.
    block_time_s: u32,
    /// Lets a block's time equal the median time past, which lifts Bitcoin's limit of six blocks a second; false if absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    allow_time_at_median: bool,
}

impl MembersSpec {
    /// Reads the table of an engine.
    ///
    /// # Errors
    /// A field is missing or invalid, or a member's key is not 64 hex digits.
    pub fn read(kind: &'static EngineKind, table: EngineTable) -> Result<Self, SpecError> {
        let file: MembersFile = table.parse()?;
        let key = |text: &String| hex::decode_array(text).ok();
        let members: Option<Vec<_>> = file.members.iter().map(key).collect();
        let mut members = members.ok_or(SpecError::Value(
            "each member must be the 64 hex digits that `synod-node member` prints",
        ))?;
        members.sort_unstable();
        Ok(Self {
            kind,
            members,
            block_time_s: file.block_time_s,
            allow_time_at_median: file.allow_time_at_median,
        })
    }
}

impl From<&MembersSpec> for MembersFile {
    fn from(settings: &MembersSpec) -> Self {
        Self {
            members: settings.members.iter().map(hex::encode).collect(),
            block_time_s: settings.block_time_s,
            allow_time_at_median: settings.allow_time_at_median,
        }
    }
}

impl EngineSettings for MembersSpec {
    fn kind(&self) -> &'static EngineKind {
        self.kind
    }

    fn block_interval_s(&self) -> Option<u32> {
        Some(self.block_time_s)
    }

    fn check(&self, consensus: &Consensus) -> Result<(), SpecError> {
        let count = u32::try_from(self.members.len()).unwrap_or(u32::MAX);
        refuse(
            is_outside(count, 1, MAX_MEMBERS),
            "a network must have 1 to 128 members",
        )?;
        refuse(
            self.members.windows(2).any(|pair| pair[0] == pair[1]),
            "a member is listed twice",
        )?;
        refuse(
            is_outside(self.block_time_s, 1, MAX_BLOCK_TIME_S),
            "block_time_s must be 1 to 86,400",
        )?;
        check_sealed_start(consensus).map(drop)
    }

    fn founding_members(&self) -> &[[u8; 32]] {
        &self.members
    }

    fn format(&self) -> String {
        EngineTable::format(&MembersFile::from(self))
    }

    fn encode(&self) -> Vec<u64> {
        let words = self.members.iter().flat_map(|key| key.as_chunks::<8>().0);
        let keys = words.map(|word| u64::from_le_bytes(*word));
        [self.members.len() as u64, self.block_time_s.into()]
            .into_iter()
            .chain(keys)
            // Omitted when false, so that chains created before this setting keep their chain id.
            .chain(self.allow_time_at_median.then_some(1))
            .collect()
    }

    fn allow_time_at_median(&self) -> bool {
        self.allow_time_at_median
    }
}
