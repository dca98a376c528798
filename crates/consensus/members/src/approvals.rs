//! Membership changes that wait for a quorum of approvals.
//!
//! Record format: 4 bytes that hold the number of the change whose approval this member has
//! withdrawn, plus one, or zero if there is none; then each approval, prefixed with its length in 4
//! bytes. Numbers are little-endian.

use std::collections::BTreeMap;

use bytes::Bytes;
use synod_engine::{Millis, Record, RecordKey};
use synod_primitives::Reader;
use synod_seal::{ApprovedChange, MemberChange, SealKey, Signature};

use crate::chain::MemberChain;

pub(crate) const APPROVALS_RECORD: RecordKey = RecordKey(19);

/// The payload by which a member withdraws its approval. It begins like a heartbeat, so that members of earlier
/// releases ignore it.
pub(crate) const WITHDRAWAL: &[u8] = &[0xff, 0xff, 0xff, 0xff, 5];

/// After a member's approval was replaced, how long peers cannot replace it again.
///
/// Correctness: approvals have no sequence number, so relayed copies of an old and a new one would
/// otherwise replace each other forever. The current one prevails because its member retransmits
/// it.
const HOLD_MS: u64 = 1_000;

/// The membership change that each member currently approves. One approval per member bounds the
/// memory.
#[derive(Clone, Debug, Default)]
pub struct Approvals {
    by_member: BTreeMap<SealKey, (MemberChange, Signature)>,
    held_until: BTreeMap<SealKey, Millis>,
    /// The sequence number of the membership change whose approval this member's operator has
    /// withdrawn.
    pub(crate) withdrawn: Option<u32>,
}

impl Approvals {
    pub(crate) fn record(&self) -> Record {
        let withdrawn = self.withdrawn.map_or(0, |it| it.saturating_add(1));
        let mut value = withdrawn.to_le_bytes().to_vec();
        for approved in self.by_member.keys().filter_map(|key| self.of(key)) {
            let bytes = approved.encode();
            let length = u32::try_from(bytes.len()).expect("one approval is small");
            value.extend_from_slice(&length.to_le_bytes());
            value.extend_from_slice(&bytes);
        }
        Record {
            key: APPROVALS_RECORD,
            value: value.into(),
        }
    }

    pub(crate) fn restore(&mut self, value: &Bytes) -> Option<()> {
        let mut reader = Reader::new(value);
        self.withdrawn = reader.read_u32().ok()?.checked_sub(1);
        while reader.remaining() > 0 {
            let length = usize::try_from(reader.read_u32().ok()?).ok()?;
            let approved = ApprovedChange::decode(&reader.read_bytes(length).ok()?).ok()?;
            for (key, signature) in approved.approvals {
                self.by_member.insert(key, (approved.change, signature));
            }
        }
        Some(())
    }

    /// Verifies and adds approvals of the next membership change; returns whether any was new.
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

    /// Removes a member's approval; returns whether it had one.
    pub(crate) fn remove(&mut self, member: &SealKey) -> bool {
        self.by_member.remove(member).is_some()
    }

    /// Returns the next membership change with its signatures, once a quorum has approved it.
    pub(crate) fn ready(&self, chain: &MemberChain) -> Option<ApprovedChange> {
        let quorum = chain.members().quorum();
        self.proposed()
            .into_iter()
            .find(|(change, keys)| change.number == chain.changes() && keys.len() >= quorum)
            .map(|(change, keys)| self.with_signatures(change, &keys[..quorum]))
    }

    /// Returns one member's current approval.
    pub(crate) fn of(&self, key: &SealKey) -> Option<ApprovedChange> {
        let (change, _) = self.by_member.get(key)?;
        Some(self.with_signatures(*change, &[*key]))
    }

    /// Lists the pending changes, each with the members that approve it.
    #[must_use]
    pub fn proposed(&self) -> Vec<(MemberChange, Vec<SealKey>)> {
        let mut changes: BTreeMap<MemberChange, Vec<SealKey>> = BTreeMap::new();
        for (key, (change, _)) in &self.by_member {
            changes.entry(*change).or_default().push(*key);
        }
        changes.into_iter().collect()
    }

    /// Drops approvals whose change number is already used. Higher numbers are kept, because
    /// restored approvals are ahead of the chain while a restart replays its blocks.
    pub(crate) fn prune(&mut self, chain: &MemberChain) {
        self.by_member
            .retain(|_, (change, _)| change.number >= chain.changes());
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
