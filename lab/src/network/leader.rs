//! Finds the node that leads, for the steps that name `leader`, and the nodes of members and validators.

use synod_engine::{MemberOverview, ValidatorOverview};
use synod_seal::DelegateHash;

use super::Network;

impl Network {
    /// Returns the running node that proposes the next block; `None` during an election, and under proof of work.
    ///
    /// Of two members that consider themselves the leader, it is the one with more followers. Under an engine with
    /// slots it is the first running node whose turn comes.
    #[must_use]
    pub fn leader(&self) -> Option<u32> {
        self.leading_member().or_else(|| self.next_proposer())
    }

    pub(crate) fn member_overview(&self, at: u32) -> Option<MemberOverview> {
        self.node(at)?.chain().engine().members(self.clock(at))
    }

    pub(crate) fn validator_overview(&self, at: u32) -> Option<ValidatorOverview> {
        self.node(at)?.chain().engine().validators(self.clock(at))
    }

    /// Returns the nodes whose keys are members for a node, in ascending order.
    pub(crate) fn member_nodes(&self, at: u32) -> Option<Vec<u32>> {
        let members = self.member_overview(at)?.members;
        let is_member = |node: &u32| {
            let machine = &self.machines[*node as usize];
            members.iter().any(|it| machine.signer(&it.key).is_some())
        };
        Some((0..self.count()).filter(is_member).collect())
    }

    /// Returns the first node that has a validator's key.
    pub(crate) fn node_of(&self, delegate: DelegateHash) -> Option<u32> {
        (0..self.count()).find(|at| {
            let mut keys = self.machines[*at as usize].signers.iter();
            keys.any(|it| it.public.delegate_hash() == delegate)
        })
    }

    /// Returns a running node with the longest chain.
    pub(crate) fn highest_node(&self) -> Option<u32> {
        let running = (0..self.count()).filter(|at| self.node(*at).is_some());
        running.max_by_key(|at| self.height(*at))
    }

    fn leading_member(&self) -> Option<u32> {
        let views = (0..self.count()).filter_map(|at| {
            let overview = self.member_overview(at)?;
            Some((at, overview.leader?, overview.term))
        });
        let views: Vec<_> = views.collect();
        let leaders = views
            .iter()
            .filter(|(at, leader, _)| self.machines[*at as usize].signer(leader).is_some());
        let strongest = leaders.max_by_key(|(_, leader, term)| {
            (views.iter().filter(|it| it.1 == *leader).count(), *term)
        });
        strongest.map(|it| it.0)
    }

    fn next_proposer(&self) -> Option<u32> {
        let running = || (0..self.count()).filter(|at| self.node(*at).is_some());
        let engine = self.node(self.highest_node()?)?.chain().engine();
        let turns = engine.validators(self.time())?.turns;
        turns.iter().find_map(|turn| {
            running().find(|at| {
                let mut keys = self.machines[*at as usize].signers.iter();
                keys.any(|it| it.public.delegate_hash() == turn.delegate)
            })
        })
    }
}
