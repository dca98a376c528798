//! Whether a side of the network produces and finalizes blocks.
//!
//! This follows from who is on the side, which is known at once. A node's own warnings take ten seconds to several
//! epochs to appear; they cover the remaining causes, such as lossy links.

use synod_api::HashHex;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{MemberBody, MemberRole, ValidatorBody, ValidatorPage, ValidatorsQuery};

use super::sample::{NodeSample, Sample, promptly};
use crate::consensus_health::{ConsensusHealth, Halt, reported_health};

/// A validator outside `synod up` counts as online for this many epochs after its last block or vote.
const ONLINE_EPOCHS: u64 = 2;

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
        sealing(sample, side, node).await
    };
    match (expected, reported_health(chain)) {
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

async fn sealing(sample: &Sample, side: &[usize], node: &NodeSample) -> Option<Progress> {
    let is_lagging = reported_health(node.chain.as_ref()?).is_some();
    // Speed: a healthy network is spared the list of validators.
    if !is_lagging
        && sample
            .producers
            .iter()
            .all(|producer| producer.works_on(side))
    {
        return Some(Progress::Finalizing(Quorum::AllValidators));
    }
    let query = ValidatorsQuery {
        cursor: None,
        limit: Some(MAX_VALIDATORS_PAGE),
    };
    let page = promptly(node.client.validators(&query)).await?;
    let is_weighted = page.engine == "pos";
    let (mut online, mut total) = (0, 0);
    for validator in page
        .validators
        .iter()
        .filter(|validator| validator.seat.is_some())
    {
        let weight = if is_weighted {
            validator.active_sat.to_sat()
        } else {
            1
        };
        let delegate = validator.delegate.to_string();
        let own = sample
            .producers
            .iter()
            .find(|producer| producer.delegates.contains(&delegate));
        total += weight;
        if own.map_or_else(
            || has_signed_recently(validator, &page),
            |own| own.works_on(side),
        ) {
            online += weight;
        }
    }
    Some(by_voting_power(online, total, is_weighted))
}

fn has_signed_recently(validator: &ValidatorBody, page: &ValidatorPage) -> bool {
    let sealed = validator
        .last_slot
        .map(|slot| slot / page.epoch_slots.max(1));
    let epochs = ONLINE_EPOCHS * crate::stake::cycle_slots(page).div_ceil(page.epoch_slots.max(1));
    sealed
        .max(validator.last_vote_epoch)
        .is_some_and(|epoch| epoch + epochs >= page.epoch)
}

fn by_voting_power(online: u64, total: u64, is_weighted: bool) -> Progress {
    if online == 0 {
        return Progress::Stalled(Halt::NoValidator);
    }
    let quorum = if is_weighted {
        Quorum::Stake {
            permille: online * 1000 / total,
        }
    } else {
        Quorum::Delegates { online, total }
    };
    if online * 3 > total * 2 {
        Progress::Finalizing(quorum)
    } else {
        Progress::Producing(quorum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finality_needs_more_than_two_thirds() {
        let supply = 2_100_000_000_000_000;
        let stake = Quorum::Stake { permille: 666 };
        assert_eq!(
            by_voting_power(supply / 3 * 2, supply, true),
            Progress::Producing(stake)
        );
        assert_eq!(
            by_voting_power(supply / 3 * 2 + 1, supply, true),
            Progress::Finalizing(stake)
        );
        assert!(by_voting_power(0, 0, true).is_stalled());
    }
}
