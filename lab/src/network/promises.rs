//! What a protocol does not promise under the faults that a run ends with.
//!
//! Progress needs a quorum of working nodes whose messages arrive in time. A search heals its networks, but a plan that
//! a user writes may leave any fault in place.

use synod_seal::DelegateHash;

use super::Network;
use crate::plan::Step;
use crate::plan::stake::StakeStep::{Bond, Rebond};
use crate::published::byzantine_tolerated;

/// The votes, stake or hash power that some nodes have together.
struct Weight {
    held: u128,
    total: u128,
    quorum: u128,
    unit: &'static str,
}

impl Network {
    /// Returns the remaining fault that excuses the protocol from finalizing a running node's payments.
    pub(crate) fn obstacle(&self, at: u32) -> Option<String> {
        let faults = self.own_faults(at);
        let obstacle = if faults.is_empty() {
            let working = self.linked_group(at, |it| self.own_faults(it).is_empty());
            self.shortage(at, &working, "fault-free")?
        } else {
            format!("node {at} has a fault ({})", faults.join(", "))
        };
        // Too few running nodes are a certain cause, while a fault may be harmless, as a delay of 1 ms is.
        let running = self.linked_group(at, |_| true);
        self.shortage(at, &running, "running").or(Some(obstacle))
    }

    /// Explains why a node's group cannot finalize blocks, if it cannot. `kind` describes the group's nodes.
    fn shortage(&self, at: u32, group: &[u32], kind: &str) -> Option<String> {
        let subject = format!("node {at} and the {kind} nodes connected to it");
        if group.iter().all(|it| self.machines[*it as usize].was_wiped) {
            return Some(format!("{subject} have all lost their disks"));
        }
        let weight = self.weight(at, group);
        if weight.total == 0 {
            // A successor has to be able to take over.
            let is_bond = |step: &Step| matches!(step, Step::Stake(_, Bond(_) | Rebond));
            let has_successor = self.setup.plan.0.iter().any(|(_, step)| is_bond(step));
            return (!has_successor).then(|| "all validators have unbonded".to_owned());
        }
        let reason = match group.iter().all(|it| self.can_vote(*it)) {
            true => "",
            false => " (a member that has lost its disk does not vote)",
        };
        (weight.held < weight.quorum).then(|| {
            format!(
                "{subject} have {} of {} {}, and need {}{reason}",
                weight.held, weight.total, weight.unit, weight.quorum
            )
        })
    }

    fn can_vote(&self, at: u32) -> bool {
        self.member_overview(at)
            .is_none_or(|it| !it.has_lost_memory)
    }

    /// Explains that more nodes were Byzantine or lost their disks than the protocol tolerates, if they did.
    pub(crate) fn exceeded_tolerance(&self) -> Option<String> {
        let engine = self.spec().consensus.engine.kind();
        // The second node of a Byzantine key is not counted again.
        let is_first = |at: &u32| {
            let (earlier, rest) = self.setup.keys.split_at(*at as usize);
            !earlier.contains(&rest[0])
        };
        let nodes = Vec::from_iter((0..self.count()).filter(is_first));
        let byzantine = nodes.iter().filter(|at| self.is_byzantine(**at)).count() as u32;
        let tolerated = byzantine_tolerated(engine, nodes.len() as u32);
        let name = engine.name;
        if engine.is_sealed() && byzantine > tolerated {
            return Some(format!(
                "{byzantine} of {} nodes equivocated, and {name} tolerates {tolerated}",
                nodes.len()
            ));
        }
        let wiped = nodes
            .iter()
            .filter(|at| self.machines[**at as usize].was_wiped);
        let wiped = wiped.count() as u32;
        (engine.is_sealed() && wiped + byzantine > tolerated).then(|| {
            format!(
                "{name} assumes that nodes keep what they have stored, and {wiped} lost their disks"
            )
        })
    }

    /// Returns the running nodes that `counts` accepts, and that reach a node and each other in both directions.
    fn linked_group(&self, at: u32, counts: impl Fn(u32) -> bool) -> Vec<u32> {
        let is_linked = |a, b| a == b || (self.links.reaches(a, b) && self.links.reaches(b, a));
        let works = |it: u32| self.node(it).is_some() && counts(it);
        let near = Vec::from_iter((0..self.count()).filter(|it| works(*it) && is_linked(at, *it)));
        let is_meshed = |it: &u32| near.iter().all(|other| is_linked(*it, *other));
        near.iter().copied().filter(is_meshed).collect()
    }

    /// Weighs a group by the members or validators that a node knows.
    fn weight(&self, at: u32, group: &[u32]) -> Weight {
        let voters = group.iter().filter(|it| self.can_vote(**it));
        let signers = voters.flat_map(|it| &self.machines[*it as usize].signers);
        let keys: Vec<DelegateHash> = signers.map(|it| it.public.delegate_hash()).collect();
        if let Some(overview) = self.member_overview(at) {
            let members = overview.members.iter();
            let held = members.filter(|it| keys.contains(&it.key.delegate_hash()));
            return Weight {
                held: held.count() as u128,
                total: overview.members.len() as u128,
                quorum: overview.quorum.into(),
                unit: "votes",
            };
        }
        let Some(overview) = self.validator_overview(at) else {
            let total = u128::from(self.count());
            return Weight {
                held: group.len() as u128,
                total,
                quorum: total / 2 + 1,
                unit: "equal shares of the hash power",
            };
        };
        let has_seats = self.spec().consensus.engine.kind().has_elections;
        let (mut held, mut total) = (0, 0);
        for validator in overview.validators.iter().filter(|it| it.seat.is_some()) {
            let share = if has_seats { 1 } else { validator.active_sat };
            total += share;
            held += share * u128::from(keys.contains(&validator.delegate));
        }
        Weight {
            held,
            total,
            quorum: total * 2 / 3 + 1,
            unit: if has_seats { "seats" } else { "sat of stake" },
        }
    }
}
