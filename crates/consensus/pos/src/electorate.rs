//! The validator sets from finalized state whose quorums a link needs (rules version 2, ADR 6).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use synod_primitives::Reader;
use synod_seal::{DelegateHash, put_count};

use crate::snapshot::Snapshot;

/// The bonded amount of each validator, in satoshis.
pub(crate) type Weights = Arc<BTreeMap<DelegateHash, u64>>;

/// The two validator sets that vote on the links whose source is one justified checkpoint.
#[derive(Clone, Debug)]
pub(crate) struct Electorate {
    outgoing: Weights,
    incoming: Weights,
}

impl Electorate {
    /// Returns the electorate at the end of the bootstrap.
    pub(crate) fn first(validators: &Snapshot) -> Self {
        Self {
            outgoing: weights(validators),
            incoming: weights(validators),
        }
    }

    /// Returns the electorate after a finalizing link: the incoming set becomes the outgoing one,
    /// and `validators`, the snapshot at the finalized block, becomes the incoming one.
    pub(crate) fn hand_over(&self, validators: &Snapshot) -> Self {
        Self {
            outgoing: Arc::clone(&self.incoming),
            incoming: weights(validators),
        }
    }

    /// Iterates over the outgoing set, then the incoming one. A member of both appears twice.
    pub(crate) fn members(&self) -> impl Iterator<Item = &DelegateHash> {
        self.outgoing.keys().chain(self.incoming.keys())
    }

    /// Returns the outgoing and the incoming set.
    pub(crate) fn sets(&self) -> [Weights; 2] {
        [&self.outgoing, &self.incoming].map(Arc::clone)
    }

    pub(crate) fn contains(&self, delegate: &DelegateHash) -> bool {
        self.outgoing.contains_key(delegate) || self.incoming.contains_key(delegate)
    }

    /// Returns whether the voters hold more than two thirds of the stake of each set. An expelled
    /// (slashed or excluded) validator counts only if it voted, so an expulsion never undoes a
    /// quorum.
    pub(crate) fn has_quorum(
        &self,
        voters: &BTreeSet<DelegateHash>,
        is_expelled: impl Fn(&DelegateHash) -> bool,
    ) -> bool {
        [&self.outgoing, &self.incoming].into_iter().all(|set| {
            let (mut voted, mut absent) = (0, 0);
            for (delegate, amount) in set.iter() {
                if voters.contains(delegate) {
                    voted += u128::from(*amount);
                } else if !is_expelled(delegate) {
                    absent += u128::from(*amount);
                }
            }
            absent == 0 || voted > 2 * absent
        })
    }

    /// Appends both sets, each as a count in 4 bytes and then delegate hashes with amounts.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for set in [&self.outgoing, &self.incoming] {
            put_count(out, set.len());
            for (delegate, amount) in set.iter() {
                out.extend_from_slice(&delegate.0);
                out.extend_from_slice(&amount.to_le_bytes());
            }
        }
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut read_set = || {
            let mut set = BTreeMap::new();
            for _ in 0..reader.read_u32().ok()? {
                let delegate = DelegateHash(reader.read_array().ok()?);
                set.insert(delegate, reader.read_u64().ok()?);
            }
            Some(Arc::new(set))
        };
        Some(Self {
            outgoing: read_set()?,
            incoming: read_set()?,
        })
    }
}

pub(crate) fn weights(snapshot: &Snapshot) -> Weights {
    let validators = snapshot.validators().iter();
    Arc::new(
        validators
            .map(|validator| (validator.delegate, validator.amount))
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has_quorum(voters: &[u8], expelled: &[u8]) -> bool {
        let set = |members: &[u8]| {
            Arc::new(
                members
                    .iter()
                    .map(|seed| (DelegateHash([*seed; 20]), 10))
                    .collect(),
            )
        };
        let electorate = Electorate {
            outgoing: set(&[1, 2, 3]),
            incoming: set(&[3, 4, 5, 6]),
        };
        let voters = voters.iter().map(|seed| DelegateHash([*seed; 20]));
        electorate.has_quorum(&voters.collect(), |key| expelled.contains(&key.0[0]))
    }

    #[test]
    fn a_quorum_is_more_than_two_thirds_of_both_sets() {
        assert!(has_quorum(&[1, 2, 3, 4, 5], &[]));
        assert!(!has_quorum(&[2, 3, 4, 5, 6], &[]));
        assert!(!has_quorum(&[1, 2, 3, 4], &[]));
    }

    #[test]
    fn an_expelled_validator_is_not_needed_but_its_vote_counts() {
        assert!(has_quorum(&[2, 3, 4, 5], &[1]));
        assert!(has_quorum(&[1, 2, 3, 4, 5], &[5]));
    }
}
