//! The members of a permissioned network, and the margin of a quorum.

use synod_api::ClientError;
use synod_api::node::{FinalityStatus, MemberStatus, VoterSet};

use super::blocks::proposer_ids::Roster;
use crate::state::consensus_health::reachable_members;
use crate::state::refusal::Refusal;
use crate::views::Views;

async fn member_status(explorer: &Views) -> Result<MemberStatus, ClientError> {
    Ok(explorer
        .state
        .monitor
        .with_faults(explorer.state.node.members().await?))
}

/// Queries the node after a look at the nodes of `synod up`, and keeps its refusal.
pub(crate) async fn reported_members(explorer: &Views) -> Result<MemberStatus, ClientError> {
    explorer.state.sample_network().await;
    member_status(explorer).await
}

/// Queries the node; `None` unless the network is permissioned.
pub(crate) async fn fetch_members(explorer: &Views) -> Result<Option<MemberStatus>, Refusal> {
    match member_status(explorer).await {
        Ok(status) => Ok(Some(status)),
        // A node responds with 409 under another engine, and 404 where it is too old.
        Err(error) if matches!(error.status(), Some(404 | 409)) => Ok(None),
        Err(error) => {
            tracing::debug!(%error, "cannot fetch the members from the node");
            Err(Refusal::unavailable("the node is unreachable"))
        }
    }
}

/// The same, after a look at the nodes of `synod up`, so that it includes a fault that was just made.
pub(crate) async fn current_members(explorer: &Views) -> Result<Option<MemberStatus>, Refusal> {
    explorer.state.sample_network().await;
    fetch_members(explorer).await
}

/// Queries the node. A validator that `synod up` has stopped or cut off counts as not voting, which the chain shows only
/// after some epochs.
pub(crate) async fn current_finality(explorer: &Views) -> Result<FinalityStatus, ClientError> {
    super::names::refresh(explorer).await;
    let mut status = explorer.state.node.finality().await?;
    if let Some(sample) = explorer.state.sample_network().await {
        for voter in status.voter_sets.iter_mut().flat_map(|set| &mut set.voters) {
            voter.is_voting &= !sample.is_absent(voter.delegate);
        }
        status.spare_voters = status.voter_sets.iter().map(spare_voters).min().flatten();
    }
    Ok(status)
}

/// Counts the voters that may fail, the heaviest first; `None` if those that vote are no quorum.
fn spare_voters(set: &VoterSet) -> Option<usize> {
    let voting = set.voters.iter().filter(|it| it.is_voting);
    let mut weights = Vec::from_iter(voting.map(|it| it.weight));
    weights.sort_unstable();
    let mut surplus = weights.iter().sum::<u64>().checked_sub(set.quorum)?;
    let mut spare = 0;
    while let Some(rest) = weights.pop().and_then(|it| surplus.checked_sub(it)) {
        surplus = rest;
        spare += 1;
    }
    Some(spare)
}

pub(crate) fn roster(status: &MemberStatus) -> Roster {
    status.members.iter().map(|it| it.key.to_string()).collect()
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
