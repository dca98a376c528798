//! Membership changes that wait for a quorum of approvals.

use std::collections::BTreeMap;

use synod_engine::Millis;
use synod_seal::{ApprovedChange, MemberChange, SealKey, Signature};

use crate::chain::MemberChain;

/// The payload by which a member withdraws its approval. It begins like a heartbeat, so that members of earlier
/// releases ignore it.
pub(crate) const WITHDRAWAL: &[u8] = &[0xff, 0xff, 0xff, 0xff, 5];

/// How long an approval that has replaced another is not replaced in turn.
///
/// Correctness: approvals carry no order, so relayed copies of two of them would replace each other without end. A
/// member repeats its current approval, which therefore prevails.
const HOLD_MS: u64 = 1_000;

/// The change that each member approves at present: one each, so that memory is bounded.
#[derive(Clone, Debug, Default)]
pub struct Approvals {
    by_member: BTreeMap<SealKey, (MemberChange, Signature)>,
    held_until: BTreeMap<SealKey, Millis>,
}

impl Approvals {
    /// Adds approvals; returns whether one of them is new.
    pub(crate) fn add(
        &mut self,
        approved: &ApprovedChange,
        chain: &MemberChain,
        now: Millis,
    ) -> bool {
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
            let previous = self.by_member.insert(*key, (change, *signature));
            if previous.is_some_and(|previous| previous != (change, *signature)) {
                self.held_until.insert(*key, now.plus(HOLD_MS));
            }
        }
        true
    }

    /// Returns whether a member's approval was replaced too recently to accept another from a peer.
    pub(crate) fn is_held(&self, member: &SealKey, now: Millis) -> bool {
        self.held_until
            .get(member)
            .is_some_and(|until| now < *until)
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
        self.held_until
            .retain(|key, _| self.by_member.contains_key(key));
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
