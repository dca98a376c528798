//! Reads the status of a node for the trace: its role, its chain and its faults.

use synod_engine::{MemberOverview, MessagePurpose, ValidatorOverview, ValidatorStatus};
use synod_primitives::{Block, BlockHash};
use synod_seal::{SealKey, find_seal};

use super::Network;
use crate::plan::Duration;
use crate::trace::{NodeStatus, Role, short_hash};

/// How far a member has come in an election, as its messages show. Engines report only whom they follow, and
/// under Paxos that is the candidate itself.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Campaign {
    #[default]
    None,
    /// It has asked for votes in this term.
    Running(u64),
    /// It has acted as the leader of this term.
    Won(u64),
}

impl Campaign {
    /// Returns whether the term has changed since the member asked for votes. Its next message shows whether it has
    /// begun that term itself or follows a rival.
    pub(super) fn is_outdated(self, term: u64) -> bool {
        matches!(self, Self::Running(it) if it != term)
    }
}

impl Network {
    /// Returns a node's campaign as it is now, after it has sent a message with this purpose or none.
    pub(super) fn campaign(
        &self,
        at: u32,
        before: Campaign,
        sent: Option<MessagePurpose>,
    ) -> Campaign {
        let Some(overview) = self.member_overview(at) else {
            return Campaign::None;
        };
        let leads = overview
            .leader
            .map(|key| self.machines[at as usize].signer(&key).is_some());
        match (leads, sent) {
            (Some(false), _) => Campaign::None,
            (Some(true), Some(MessagePurpose::Consensus)) => Campaign::Won(overview.term),
            (None, Some(MessagePurpose::Candidacy)) => Campaign::Running(overview.term),
            (_, Some(_)) if before.is_outdated(overview.term) => Campaign::None,
            _ => before,
        }
    }

    /// Returns the status of a node whose last block was `former_tip` in its previous status.
    pub(super) fn status(
        &self,
        at: u32,
        campaign: Campaign,
        former_tip: Option<BlockHash>,
    ) -> NodeStatus {
        let Some(tip) = self.tip(at) else {
            return NodeStatus::default();
        };
        let (role, term) = self.role(at, campaign);
        NodeStatus {
            role,
            term,
            height: self.height(at),
            tip: short_hash(tip),
            final_height: self.settled_height(at),
            reverted: self.reverted_since(at, former_tip),
            faults: self.faults_of(at),
        }
    }

    fn role(&self, at: u32, campaign: Campaign) -> (Role, u64) {
        let key = self.machines[at as usize]
            .signers
            .first()
            .map(|it| it.public);
        if let Some(overview) = self.member_overview(at) {
            return (member_role(&overview, key, campaign), overview.term);
        }
        let Some(overview) = self.validator_overview(at) else {
            return (Role::Miner, 0);
        };
        let tip = self
            .tip(at)
            .and_then(|it| self.blocks.get(&it)?.prepared.block());
        let role = key.map_or(Role::Observer, |key| validator_role(&overview, key, tip));
        (role, overview.epoch.0)
    }

    /// Counts the blocks up to a former tip that are not on the node's chain any more.
    fn reverted_since(&self, at: u32, former_tip: Option<BlockHash>) -> u32 {
        let Some(chain) = self.node(at).map(synod_node_core::Node::chain) else {
            return 0;
        };
        let is_reverted = |hash: &BlockHash| {
            matches!(chain.header(*hash), Ok(Some(_))) && chain.active_height(*hash) == Ok(None)
        };
        let branch = std::iter::successors(former_tip, |it| self.blocks.get(it)?.parent());
        branch.take_while(is_reverted).count() as u32
    }

    fn faults_of(&self, at: u32) -> Vec<String> {
        let unreached = (0..self.count()).filter(|to| *to != at && !self.links.reaches(at, *to));
        let unreached: Vec<String> = unreached.map(|it| it.to_string()).collect();
        let cut = (!unreached.is_empty()).then(|| format!("cut off from {}", unreached.join(",")));
        cut.into_iter().chain(self.own_faults(at)).collect()
    }

    /// Names the faults of a node, apart from cut links.
    pub(super) fn own_faults(&self, at: u32) -> Vec<String> {
        let (machine, links) = (&self.machines[at as usize], &self.links);
        let sync_time = Duration(machine.disk.sync_time());
        let delay = links.slow.get(&at).filter(|it| **it > 0);
        let clock = Duration(machine.clock_ahead.unsigned_abs());
        let direction = if machine.clock_ahead > 0 {
            "ahead"
        } else {
            "behind"
        };
        let measured = [
            (sync_time.0 > 0).then(|| format!("disk syncs in {sync_time}")),
            delay.map(|it| format!("delayed by {}", Duration(*it))),
            (links.lost > 0).then(|| format!("{}% packet loss", links.lost as f64 / 10.0)),
            (clock.0 > 0).then(|| format!("clock {clock} {direction}")),
        ];
        let flags = [
            (machine.disk.is_full(), "disk full"),
            (machine.is_silent, "silenced"),
            (machine.withheld.is_some(), "withholding"),
            (machine.rival.is_some(), "equivocating"),
            (links.without_blocks.contains(&at), "losing blocks"),
            (machine.validator.misses_duties, "losing duties"),
            (machine.validator.is_cut_off, "losing signatures"),
        ];
        let flags = flags.into_iter().filter(|(is_set, _)| *is_set);
        let flags = flags.map(|(_, name)| name.to_owned());
        measured.into_iter().flatten().chain(flags).collect()
    }
}

fn member_role(overview: &MemberOverview, key: Option<SealKey>, campaign: Campaign) -> Role {
    if overview.has_lost_memory || !overview.members.iter().any(|it| it.is_self) {
        return Role::Observer;
    }
    match (overview.tolerates_lies, overview.leader == key) {
        (true, true) => Role::Proposer,
        (true, false) => Role::Validator,
        (false, true) if campaign == Campaign::Won(overview.term) => Role::Leader,
        (false, true) => Role::Candidate,
        (false, false) if matches!(campaign, Campaign::Running(_)) => Role::Candidate,
        (false, false) => Role::Follower,
    }
}

fn validator_role(overview: &ValidatorOverview, key: SealKey, tip: Option<&Block>) -> Role {
    let (delegate, slot) = (key.delegate_hash(), overview.slot);
    // A slot is among the turns only until it has its block.
    let has_turn = overview
        .turns
        .iter()
        .any(|it| (it.slot, it.delegate) == (slot, delegate));
    let seal = tip.and_then(|it| find_seal(it.transactions().first()?).ok());
    let has_sealed = seal.is_some_and(|it| (it.slot, it.key) == (slot, key));
    let summary = overview
        .validators
        .iter()
        .find(|it| it.delegate == delegate);
    match summary.map(|it| it.state) {
        Some(ValidatorStatus::Slashed) => Role::Slashed,
        Some(ValidatorStatus::Jailed(_)) => Role::Jailed,
        _ if has_turn || has_sealed => Role::Proposer,
        Some(ValidatorStatus::Active | ValidatorStatus::Unbonding) => Role::Validator,
        _ => Role::Observer,
    }
}
