//! The prevotes and precommits for one height.

use std::sync::Arc;

use synod_primitives::Reader;
use synod_seal::DelegateHash;

use super::read_three;
use crate::electorate::Electorate;

/// The votes of one set of delegates.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Count {
    pub(super) prevotes: u32,
    precommits: u32,
    quorum: u32,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct HeightVotes {
    /// The vote counts of the current delegate set and, while the set is being replaced (a
    /// handover), of the incoming one.
    pub(super) counts: [Count; 2],
    /// `None` under rules version 1, where every vote counts for the first set.
    electorate: Option<Arc<Electorate>>,
}

impl HeightVotes {
    pub(super) fn new(quorum: u32, electorate: Option<Arc<Electorate>>) -> Self {
        let quorums = electorate
            .as_deref()
            .map_or([quorum.max(1), 0], Electorate::quorums);
        let counts = quorums.map(|quorum| Count {
            quorum,
            ..Count::default()
        });
        Self { counts, electorate }
    }

    pub(super) fn is_prevoted(&self) -> bool {
        self.counts.iter().all(|set| set.prevotes >= set.quorum)
    }

    pub(super) fn is_final(&self) -> bool {
        self.counts.iter().all(|set| set.precommits >= set.quorum)
    }

    /// Adds a prevote, or with a `change` of -1 removes it.
    pub(super) fn prevote(&mut self, delegate: &DelegateHash, change: i32) {
        for set in self.sets_with(delegate) {
            set.prevotes = set.prevotes.saturating_add_signed(change);
        }
    }

    /// Adds or removes a precommit, if the height has a quorum of prevotes.
    pub(super) fn precommit(&mut self, delegate: &DelegateHash, change: i32) {
        if self.is_prevoted() {
            for set in self.sets_with(delegate) {
                set.precommits = set.precommits.saturating_add_signed(change);
            }
        }
    }

    fn sets_with(&mut self, delegate: &DelegateHash) -> impl Iterator<Item = &mut Count> {
        let weights = self
            .electorate
            .as_ref()
            .map_or([1, 0], |electorate| electorate.weights(delegate));
        self.counts
            .iter_mut()
            .zip(weights)
            .filter_map(|(set, weight)| (weight > 0).then_some(set))
    }

    /// Appends the current set's count. With an electorate, the incoming set's count follows, and
    /// then 0 if the previous height has the same electorate, or else 1 and the electorate.
    pub(super) fn encode(&self, previous: Option<&Self>, out: &mut Vec<u8>) {
        let sets = 1 + usize::from(self.electorate.is_some());
        for set in &self.counts[..sets] {
            for number in [set.prevotes, set.precommits, set.quorum] {
                out.extend_from_slice(&number.to_le_bytes());
            }
        }
        if let Some(electorate) = &self.electorate {
            let is_new = previous.is_none_or(|previous| previous.electorate != self.electorate);
            out.push(is_new.into());
            if is_new {
                electorate.encode(out);
            }
        }
    }

    pub(super) fn decode(
        has_electorate: bool,
        previous: Option<&Self>,
        reader: &mut Reader<'_>,
    ) -> Option<Self> {
        let mut counts = [Count::default(); 2];
        for set in counts.iter_mut().take(1 + usize::from(has_electorate)) {
            [set.prevotes, set.precommits, set.quorum] = read_three(reader)?;
        }
        let electorate = if !has_electorate {
            None
        } else if reader.read_u8().ok()? == 0 {
            previous?.electorate.clone()
        } else {
            Some(Arc::new(Electorate::decode(reader)?))
        };
        Some(Self { counts, electorate })
    }
}
