//! Reports which keys finality depends on, and which of them are offline or leaving.

use std::collections::BTreeSet;
use std::sync::Arc;

use synod_engine::{Voter, VoterSet};
use synod_seal::{DelegateHash, Epoch};

use crate::ProofOfStake;
use crate::electorate::{Electorate, Weights, weights};
use crate::snapshot::Snapshot;

/// A voter counts as offline once its last vote is more than this many epochs older than the tip.
const OFFLINE_EPOCHS: u64 = 3;

impl ProofOfStake {
    /// Returns the distinct validator sets of which the next link needs a quorum: the two of its
    /// source's electorate, and the validators of the tip's epoch.
    pub(crate) fn voter_sets(&self) -> Vec<VoterSet> {
        let electorates = &self.checkpoints.electorates;
        let electorate = self.justified().and_then(|it| electorates.get(&it));
        let mut sets = Vec::from_iter(electorate.into_iter().flat_map(Electorate::sets));
        sets.extend(self.tip_validators().as_deref().map(weights));
        sets.dedup();
        sets.iter().map(|set| self.voter_set(set)).collect()
    }

    /// Returns the keys whose votes can still be needed: those of the electorates, and the
    /// validators of the justified checkpoint, who become an electorate once it is final, of the
    /// tip's epoch and of `epoch`.
    pub(crate) fn voters(&self, epoch: Epoch) -> BTreeSet<DelegateHash> {
        let electorates = self.checkpoints.electorates.values();
        let mut voters = BTreeSet::from_iter(electorates.flat_map(Electorate::members).copied());
        let justified = self.justified().map(|it| it.epoch);
        for epoch in justified.into_iter().chain([self.tip_epoch(), epoch]) {
            let snapshot = self.snapshot(&self.active.state.tip.hash, epoch);
            let validators = snapshot.iter().flat_map(|it| it.validators());
            voters.extend(validators.map(|it| it.delegate));
        }
        voters
    }

    /// Returns the validators of the tip's epoch that have unbonded, but still have delegators.
    pub(crate) fn leaving(&self) -> Vec<DelegateHash> {
        let table = &self.active.state.table;
        let snapshot = self.tip_validators();
        let validators = snapshot.iter().flat_map(|it| it.validators());
        validators
            .map(|it| it.delegate)
            .filter(|key| table.registration(key).is_none() && !table.is_guilty(key))
            .filter(|key| table.coins().any(|(_, coin)| coin.program.delegate == *key))
            .collect()
    }

    fn voter_set(&self, set: &Weights) -> VoterSet {
        let state = &self.active.state;
        let counted = set.iter().filter(|(key, sat)| {
            **sat > 0
                && !state.table.is_guilty(key)
                && !state.is_excluded(key, &self.rules.recoveries)
        });
        VoterSet::new(counted.map(|(key, sat)| {
            let voted = self.recent.seen_key(key).and_then(|it| it.vote);
            let is_online = self.tip_epoch().0 <= voted.map_or(0, |it| it.0) + OFFLINE_EPOCHS
                || self.has_just_joined(key);
            Voter {
                delegate: *key,
                weight: u128::from(*sat),
                is_online,
                is_punctual: is_online,
                votes_above: None,
            }
        }))
    }

    /// Returns whether the tip's epoch is the first in which a key has to vote.
    fn has_just_joined(&self, key: &DelegateHash) -> bool {
        let before = Epoch(self.tip_epoch().0.saturating_sub(1));
        let validators = self.snapshot(&self.active.state.tip.hash, before);
        !self.is_in_electorate(key) && validators.is_some_and(|it| it.find(key).is_none())
    }

    fn tip_validators(&self) -> Option<Arc<Snapshot>> {
        self.snapshot(&self.active.state.tip.hash, self.tip_epoch())
    }

    fn tip_epoch(&self) -> Epoch {
        self.rules.schedule.epoch_of(self.active.state.slot)
    }
}
