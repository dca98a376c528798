//! The members of a permissioned network, and the margin of a quorum.

use synod_api::node::{FinalityStatus, MemberStatus};
use synod_explorer_index::names::Names;

use super::blocks::proposer_ids::Roster;
use crate::state::Explorer;
use crate::state::consensus_health::reachable_members;
use crate::state::refusal::Refusal;

/// Queries the node; `None` unless the network is permissioned.
pub(crate) async fn fetch_members(explorer: &Explorer) -> Result<Option<MemberStatus>, Refusal> {
    match explorer.node.members().await {
        Ok(status) => Ok(Some(explorer.monitor.with_faults(status))),
        // A node responds with 409 under another engine, and 404 where it is too old.
        Err(error) if matches!(error.status(), Some(404 | 409)) => Ok(None),
        Err(error) => {
            tracing::debug!(%error, "cannot fetch the members from the node");
            Err(Refusal::unavailable("the node is unreachable"))
        }
    }
}

pub(crate) fn roster(status: &MemberStatus, names: &Names) -> Roster {
    let keys = status.members.iter().map(|it| it.key.to_string());
    keys.map(|key| (key.clone(), names.of(&key))).collect()
}

/// How many more keys can fail before finality stops.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Margin {
    /// The node cannot tell who takes part.
    #[default]
    Unknown,
    NoQuorum,
    Spare(usize),
}

impl Margin {
    pub(crate) fn of_members(status: &MemberStatus) -> Self {
        let Some(reachable) = reachable_members(status) else {
            return Self::Unknown;
        };
        let spare = reachable.checked_sub(status.quorum as usize);
        spare.map_or(Self::NoQuorum, Self::Spare)
    }

    pub(crate) fn of_voters(status: &FinalityStatus) -> Self {
        match status.spare_voters {
            Some(spare) => Self::Spare(spare),
            None if status.voter_sets.is_empty() => Self::Unknown,
            None => Self::NoQuorum,
        }
    }
}
