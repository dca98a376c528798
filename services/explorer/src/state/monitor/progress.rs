//! Whether a side of the network produces and finalizes blocks.
//!
//! This follows from who is on the side, which is known at once. A node's own warnings take ten seconds to several
//! epochs to appear; they cover the remaining causes, such as lossy links.

use synod_api::HashHex;
use synod_api::node::{MemberBody, MemberRole};

use super::sample::{NodeSample, Sample};
use super::sealing;
use crate::state::consensus_health::{ConsensusHealth, Halt};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    /// Its nodes do not respond.
    Unknown,
    Stalled(Halt),
    /// A majority of Raft or Paxos members has no leader.
    Electing,
    Mining {
        miners: usize,
        total: usize,
    },
    MiningOnRequest,
    /// Blocks are sealed, but do not become final.
    Producing(Quorum),
    Finalizing(Quorum),
}

/// The voting power on a side.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Quorum {
    AllValidators,
    /// Every voter votes, but this many other keys with a seat do not seal.
    AllVoters {
        absent: usize,
    },
    /// Every key with a seat seals and votes, but this many others are jailed or stopped.
    AllSeated {
        sidelined: usize,
    },
    Stake {
        permille: u64,
    },
    Delegates {
        online: u64,
        total: u64,
    },
    Members {
        reachable: usize,
        members: usize,
        quorum: usize,
    },
}

impl Progress {
    pub(crate) fn is_stalled(self) -> bool {
        matches!(self, Self::Stalled(_))
    }
}

/// Assesses the side with these nodes.
pub(super) async fn assess(sample: &Sample, side: &[usize]) -> Progress {
    let Some(node) = sample.highest(side) else {
        return Progress::Stalled(Halt::NoNode);
    };
    let Some(chain) = &node.chain else {
        return Progress::Unknown;
    };
    let expected = if chain.is_mined() {
        Some(mining(sample, side))
    } else if sample.producers.is_empty() {
        deciding(sample, side, node)
    } else {
        sealing::assess(sample, side, node).await
    };
    match (expected, node.health) {
        (Some(Progress::Finalizing(_) | Progress::Electing), Some(ConsensusHealth::Halted(_))) => {
            Progress::Stalled(Halt::Overdue)
        }
        _ => expected.unwrap_or(Progress::Unknown),
    }
}

fn mining(sample: &Sample, side: &[usize]) -> Progress {
    let miners: Vec<_> = sample
        .producers
        .iter()
        .filter(|miner| miner.works_on(side))
        .collect();
    if miners.is_empty() {
        Progress::Stalled(Halt::NoMiner)
    } else if miners.iter().all(|miner| miner.is_manual) {
        Progress::MiningOnRequest
    } else {
        Progress::Mining {
            miners: miners.len(),
            total: sample.producers.len(),
        }
    }
}

fn deciding(sample: &Sample, side: &[usize], highest: &NodeSample) -> Option<Progress> {
    let running = sample.running(side);
    let statuses = || running.iter().filter_map(|node| node.members.as_ref());
    // Only a member receives the messages of the others.
    let voter = statuses()
        .filter(|status| status.members.iter().any(|member| member.is_self))
        .max_by_key(|status| (status.changes, status.term));
    let status = voter.or(highest.members.as_ref())?;
    let can_vote = |node: &NodeSample| {
        node.members
            .as_ref()
            .is_none_or(|status| !status.needs_new_key)
    };
    let is_reachable = |member: &&MemberBody| match sample
        .nodes
        .iter()
        .position(|node| node.key == Some(member.key))
    {
        Some(index) => {
            let node = &sample.nodes[index];
            side.contains(&index) && node.is_running() && can_vote(node)
        }
        None => voter.is_some() && member.role != MemberRole::Silent,
    };
    let keys: Vec<HashHex> = status
        .members
        .iter()
        .filter(is_reachable)
        .map(|member| member.key)
        .collect();
    let (reachable, members, quorum) = (keys.len(), status.members.len(), status.quorum as usize);
    let has_leader = statuses().any(|status| status.leader.is_some_and(|key| keys.contains(&key)));
    Some(if reachable < quorum {
        Progress::Stalled(Halt::NoQuorum {
            reachable,
            members,
            quorum,
        })
    } else if status.tolerates_lies || has_leader {
        Progress::Finalizing(Quorum::Members {
            reachable,
            members,
            quorum,
        })
    } else {
        Progress::Electing
    })
}
