//! The identity of a protection database, and its change counter.

use synod_primitives::tagged_hash;

/// The database's identity, change counter and running hash. The high-water file has a copy, to
/// detect a rollback.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Head {
    /// The id of the chain that the database belongs to.
    pub(super) chain_id: [u8; 32],
    /// A random id, generated when the database was created.
    pub(super) instance: [u8; 16],
    /// The number of changes so far.
    pub(super) sequence: u64,
    /// A running hash of all changes.
    pub(super) history: [u8; 32],
    /// The value of `history` before the last change.
    pub(super) before: [u8; 32],
}

impl Head {
    /// The head of an empty database.
    pub(super) fn new(chain_id: [u8; 32], instance: [u8; 16]) -> Self {
        let history = tagged_hash("synod/protection/new", &[&chain_id, &instance]);
        Self {
            chain_id,
            instance,
            sequence: 0,
            history,
            before: history,
        }
    }

    /// Returns the head after a database change: the counter is incremented, and `change` is added
    /// to the running hash.
    pub(super) fn after(&self, change: &[&[u8]]) -> Self {
        let mut parts: Vec<&[u8]> = vec![&self.history];
        parts.extend(change);
        Self {
            sequence: self.sequence.saturating_add(1),
            history: tagged_hash("synod/protection/change", &parts),
            before: self.history,
            ..*self
        }
    }

    /// Returns whether a database at this head matches the high-water file, or is one change
    /// ahead: the one that was in progress when the process ended.
    pub(super) fn is_not_behind(&self, recorded: &Self) -> bool {
        let is_same = self.sequence == recorded.sequence && self.history == recorded.history;
        let is_next = recorded.sequence.checked_add(1) == Some(self.sequence)
            && self.before == recorded.history;
        is_same || is_next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_head_and_the_next_are_not_behind() {
        let first = Head::new([1; 32], [2; 16]);
        let recorded = first.after(&[b"a"]);
        let other = first.after(&[b"b"]);
        let third = recorded.after(&[b"c"]);
        assert!(recorded.is_not_behind(&recorded) && recorded.is_not_behind(&first));
        assert!(!first.is_not_behind(&recorded), "an older copy");
        assert!(!other.is_not_behind(&recorded), "another history");
        assert!(
            !third.is_not_behind(&first),
            "the high-water file is an older copy"
        );
        assert!(!third.is_not_behind(&other));
    }
}
