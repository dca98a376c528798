//! Membership changes that wait for a quorum of approvals.

use std::collections::BTreeMap;

use synod_seal::{ApprovedChange, MemberChange, SealKey, Signature};

use crate::chain::MemberChain;

/// The payload by which a member withdraws its approval. It begins like a heartbeat, so that members of earlier
/// releases ignore it.
pub(crate) const WITHDRAWAL: &[u8] = &[0xff, 0xff, 0xff, 0xff, 5];

/// The change that each member approves at present: one each, so that memory is bounded.
#[derive(Clone, Debug, Default)]
pub struct Approvals {
    by_member: BTreeMap<SealKey, (MemberChange, Signature)>,
}

impl Approvals {
    /// Adds approvals; returns whether one of them is new.
    pub(crate) fn add(&mut self, approved: &ApprovedChange, chain: &MemberChain) -> bool {
        let members = chain.members();
        let change = approved.change;
        let is_possible = change.number == chain.changes() && members.after(&change).is_some();
        let is_new = |(key, signature): &(SealKey, Signature)| {
            self.by_member.get(key) != Some(&(change, *signature))
        };
        let are_members = approved
            .approvals
            .iter()
            .all(|(key, _)| members.contains(key));
        if !is_possible || !are_members || !approved.approvals.iter().any(is_new) {
            return false;
        }
        if !approved.is_signed(&chain.settings().chain_id) {
            return false;
        }
        for (key, signature) in &approved.approvals {
            self.by_member.insert(*key, (change, *signature));
        }
        true
    }

    pub(crate) fn remove(&mut self, member: &SealKey) {
        self.by_member.remove(member);
    }

    /// Returns a change that enough members approve.
    pub(crate) fn ready(&self, chain: &MemberChain) -> Option<ApprovedChange> {
        let quorum = chain.members().quorum();
        self.proposed()
            .into_iter()
            .find(|(_, keys)| keys.len() >= quorum)
            .map(|(change, keys)| self.with_signatures(change, &keys[..quorum]))
    }

    /// Returns what one member approves.
    pub(crate) fn of(&self, key: &SealKey) -> Option<ApprovedChange> {
        let (change, _) = self.by_member.get(key)?;
        Some(self.with_signatures(*change, &[*key]))
    }

    /// Lists the changes, each with those who approve it.
    #[must_use]
    pub fn proposed(&self) -> Vec<(MemberChange, Vec<SealKey>)> {
        let mut changes: BTreeMap<MemberChange, Vec<SealKey>> = BTreeMap::new();
        for (key, (change, _)) in &self.by_member {
            changes.entry(*change).or_default().push(*key);
        }
        changes.into_iter().collect()
    }

    /// Forgets what can no longer be decided.
    pub(crate) fn prune(&mut self, chain: &MemberChain) {
        self.by_member
            .retain(|_, (change, _)| change.number == chain.changes());
    }

    pub(crate) fn len(&self) -> usize {
        self.by_member.len()
    }

    fn with_signatures(&self, change: MemberChange, keys: &[SealKey]) -> ApprovedChange {
        let signature = |key: &SealKey| Some((*key, self.by_member.get(key)?.1));
        ApprovedChange {
            change,
            approvals: keys.iter().filter_map(signature).collect(),
        }
    }
}
