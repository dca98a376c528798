//! Which blocks each key may get (ADR 48).
//!
//! A connection outlasts the removal of its key, by many blocks if the node is catching up. So a key is cleared only as
//! far as the node has seen that it belongs, and everything that sends blocks asks for that height.

use std::collections::{BTreeMap, BTreeSet};

use synod_primitives::Height;

use super::key::MemberId;

/// The members at a tip.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Membership {
    /// The height of the block that they decide.
    pub next: Height,
    /// The number of membership changes up to the tip.
    pub changes: u32,
    /// Their keys.
    pub keys: BTreeSet<MemberId>,
}

/// The greatest height that each key may get.
#[derive(Debug)]
pub(super) struct Clearance {
    members: Membership,
    /// Listed keys that have been no members up to the tip.
    followers: BTreeSet<MemberId>,
    /// How far each key was cleared at the last change that it saw.
    earlier: BTreeMap<MemberId, Height>,
}

impl Clearance {
    pub(super) fn new(members: Membership) -> Self {
        Self {
            members,
            followers: BTreeSet::new(),
            earlier: BTreeMap::new(),
        }
    }

    /// Moves on to a later tip.
    pub(super) fn advance(&mut self, members: Membership) {
        let before = std::mem::replace(&mut self.members, members);
        if self.members.changes == before.changes {
            return;
        }
        let cleared = before.keys.iter().chain(&self.followers);
        self.earlier.extend(cleared.map(|key| (*key, before.next)));
        // Security: within several changes, a follower may have joined and been removed.
        let is_one_change = self.members.changes == before.changes + 1;
        self.followers
            .retain(|key| is_one_change && !self.members.keys.contains(key));
    }

    /// Replaces the followers, if they were checked against all changes so far.
    pub(super) fn set_followers(&mut self, changes: u32, keys: BTreeSet<MemberId>) {
        if changes == self.members.changes {
            self.followers = keys;
        }
    }

    pub(super) fn last_height(&self, key: MemberId) -> Height {
        if self.members.keys.contains(&key) || self.followers.contains(&key) {
            return self.members.next;
        }
        self.earlier.get(&key).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAYS: MemberId = MemberId([1; 32]);
    const OTHER: MemberId = MemberId([2; 32]);

    fn members(next: u32, changes: u32, keys: &[MemberId]) -> Membership {
        Membership {
            next: Height(next),
            changes,
            keys: keys.iter().copied().collect(),
        }
    }

    #[test]
    fn a_member_gets_the_block_that_removes_it_and_later_ones_only_after_it_has_joined_again() {
        let mut clearance = Clearance::new(members(10, 0, &[STAYS, OTHER]));
        clearance.advance(members(11, 1, &[STAYS]));
        clearance.advance(members(30, 2, &[STAYS]));
        assert_eq!(clearance.last_height(STAYS), Height(30));
        assert_eq!(clearance.last_height(OTHER), Height(10));
        clearance.advance(members(31, 3, &[STAYS, OTHER]));
        assert_eq!(clearance.last_height(OTHER), Height(31));
    }

    #[test]
    fn a_follower_that_has_joined_is_removed_like_any_member() {
        let mut clearance = Clearance::new(members(10, 0, &[STAYS]));
        clearance.set_followers(0, [OTHER].into());
        clearance.advance(members(11, 1, &[STAYS, OTHER]));
        clearance.advance(members(12, 2, &[STAYS]));
        assert_eq!(clearance.last_height(OTHER), Height(11));
    }

    #[test]
    fn a_follower_waits_only_until_skipped_changes_are_read() {
        let mut clearance = Clearance::new(members(10, 0, &[STAYS]));
        assert_eq!(clearance.last_height(OTHER), Height::GENESIS);
        clearance.set_followers(0, [OTHER].into());
        clearance.advance(members(20, 1, &[STAYS]));
        assert_eq!(clearance.last_height(OTHER), Height(20));
        clearance.advance(members(50, 3, &[STAYS]));
        clearance.set_followers(1, [OTHER].into());
        assert_eq!(clearance.last_height(OTHER), Height(20));
        clearance.set_followers(3, [OTHER].into());
        assert_eq!(clearance.last_height(OTHER), Height(50));
    }
}
