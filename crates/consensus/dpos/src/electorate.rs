//! The delegates whose blocks count as votes, and the handover to newly elected ones (rules version 2, ADR 7).

use std::collections::BTreeSet;

use synod_primitives::{Height, Reader};
use synod_seal::{DelegateHash, put_count};

use crate::fields::{read_delegate, read_height};
use crate::round::{ElectedDelegate, quorum};

/// The delegates that vote on a height. During a handover, a height needs a quorum of both sets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Electorate {
    current: BTreeSet<DelegateHash>,
    /// Empty except during a handover.
    incoming: BTreeSet<DelegateHash>,
    /// The first height of the latest handover.
    joint_from: Height,
}

impl Electorate {
    pub(crate) fn new(seats: &[ElectedDelegate]) -> Self {
        Self {
            current: delegates(seats),
            incoming: BTreeSet::new(),
            joint_from: Height::GENESIS,
        }
    }

    pub(crate) fn is_handing_over(&self) -> bool {
        !self.incoming.is_empty()
    }

    /// Returns whether all voters were expelled.
    pub(crate) fn is_empty(&self) -> bool {
        self.current.is_empty()
    }

    pub(crate) fn contains(&self, delegate: &DelegateHash) -> bool {
        self.weights(delegate) != [0, 0]
    }

    /// Iterates over the current set, and the incoming one of a handover.
    pub(crate) fn sets(&self) -> impl Iterator<Item = &BTreeSet<DelegateHash>> {
        std::iter::once(&self.current).chain(self.is_handing_over().then_some(&self.incoming))
    }

    /// Returns a delegate's voting weight, 0 or 1, in the current and in the incoming set.
    pub(crate) fn weights(&self, delegate: &DelegateHash) -> [u32; 2] {
        [&self.current, &self.incoming].map(|set| set.contains(delegate).into())
    }

    /// Returns the votes that a height needs from the current and the incoming set.
    pub(crate) fn quorums(&self) -> [u32; 2] {
        let incoming = self.is_handing_over().then(|| set_quorum(&self.incoming));
        [set_quorum(&self.current), incoming.unwrap_or(0)]
    }

    /// Returns whether the delegates that meet a condition could finalize blocks by themselves.
    pub(crate) fn has_quorum(&self, counts: impl Fn(&DelegateHash) -> bool) -> bool {
        let mut sets = [&self.current, &self.incoming]
            .into_iter()
            .zip(self.quorums());
        sets.all(|(set, quorum)| set.iter().filter(|key| counts(key)).count() >= quorum as usize)
    }

    /// Removes expelled delegates, and completes a handover once both sets have finalized a block together.
    pub(crate) fn end_round(
        &mut self,
        last_final: Height,
        is_expelled: impl Fn(&DelegateHash) -> bool,
    ) {
        self.current.retain(|delegate| !is_expelled(delegate));
        self.incoming.retain(|delegate| !is_expelled(delegate));
        if self.is_handing_over() && (last_final >= self.joint_from || self.current.is_empty()) {
            self.current = std::mem::take(&mut self.incoming);
        }
    }

    /// Starts a handover to the elected delegates at height `from`, unless one is in progress.
    ///
    /// Correctness: a handover cannot be canceled, since another branch may have completed it. So it waits until a
    /// quorum of the new set is online.
    pub(crate) fn propose(
        &mut self,
        elected: &[ElectedDelegate],
        from: Height,
        is_online: impl Fn(&DelegateHash) -> bool,
    ) {
        let elected = delegates(elected);
        let online = elected.iter().filter(|key| is_online(key)).count();
        let is_ready = online >= set_quorum(&elected) as usize;
        if is_ready && !self.is_handing_over() && elected != self.current {
            self.incoming = elected;
            self.joint_from = from;
        }
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for set in [&self.current, &self.incoming] {
            put_count(out, set.len());
            out.extend(set.iter().flat_map(|delegate| delegate.0));
        }
        out.extend_from_slice(&self.joint_from.0.to_le_bytes());
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        Some(Self {
            current: read_set(reader)?,
            incoming: read_set(reader)?,
            joint_from: read_height(reader)?,
        })
    }
}

fn read_set(reader: &mut Reader<'_>) -> Option<BTreeSet<DelegateHash>> {
    (0..reader.read_u32().ok()?)
        .map(|_| read_delegate(reader))
        .collect()
}

fn delegates(seats: &[ElectedDelegate]) -> BTreeSet<DelegateHash> {
    seats.iter().map(|seat| seat.delegate).collect()
}

fn set_quorum(set: &BTreeSet<DelegateHash>) -> u32 {
    quorum(u32::try_from(set.len()).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seats(seeds: &[u8]) -> Vec<ElectedDelegate> {
        let seat = |seed: &u8| ElectedDelegate {
            delegate: DelegateHash([*seed; 20]),
            anchor: [0; 32],
        };
        seeds.iter().map(seat).collect()
    }

    #[test]
    fn a_handover_needs_both_quorums_until_its_first_height_is_final() {
        let mut electorate = Electorate::new(&seats(&[1, 2, 3, 4]));
        electorate.propose(&seats(&[5, 6]), Height(10), |_| true);
        electorate.propose(&seats(&[7]), Height(14), |_| true);
        electorate.end_round(Height(9), |_| false);
        assert_eq!(electorate.quorums(), [3, 2]);
        electorate.end_round(Height(10), |_| false);
        assert_eq!(electorate.quorums(), [2, 0]);
    }

    #[test]
    fn no_handover_starts_to_a_set_without_an_online_quorum() {
        let mut electorate = Electorate::new(&seats(&[1, 2, 3, 4]));
        electorate.propose(&seats(&[1, 2, 5, 6]), Height(10), |key| key.0[0] < 5);
        assert!(!electorate.is_handing_over());
    }
}
