//! The keys that finality depends on, for monitoring. Consensus does not use these types.

use std::collections::BTreeSet;

use synod_primitives::Height;
use synod_seal::DelegateHash;

use crate::validators::Finality;

/// A validator set in which finality needs the votes of a quorum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VoterSet {
    /// The least weight that is more than two thirds of the set's.
    pub quorum: u128,
    /// The keys.
    pub voters: Vec<Voter>,
}

/// A key whose votes count toward finality.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Voter {
    /// The key's hash.
    pub delegate: DelegateHash,
    /// The key's stake in satoshis under `pos`, and 1 under `dpos`.
    pub weight: u128,
    /// Whether the key has voted recently: in one of the last epochs under `pos`, or by a block in
    /// one of its last three slots under `dpos`. A key that has just joined counts as online.
    pub is_online: bool,
    /// Whether the key is online, and under `dpos` has missed none of its last three slots while
    /// finality lags.
    pub is_punctual: bool,
    /// The height above which its blocks count as votes again, if that is above the tip.
    pub votes_above: Option<Height>,
}

impl VoterSet {
    /// Makes a set that needs more than two thirds of these voters' weight.
    #[must_use]
    pub fn new(voters: impl Iterator<Item = Voter>) -> Self {
        let voters = Vec::from_iter(voters);
        let total: u128 = voters.iter().map(|voter| voter.weight).sum();
        Self {
            quorum: total * 2 / 3 + 1,
            voters,
        }
    }

    /// Returns how many online voters may fail, the heaviest first; `None` if they are no quorum.
    fn spare(&self) -> Option<usize> {
        let online = self.voters.iter().filter(|voter| voter.is_online);
        let mut weights = Vec::from_iter(online.map(|voter| voter.weight));
        weights.sort_unstable();
        let mut surplus = weights.iter().sum::<u128>().checked_sub(self.quorum)?;
        let mut spare = 0;
        while let Some(rest) = weights.pop().and_then(|it| surplus.checked_sub(it)) {
            surplus = rest;
            spare += 1;
        }
        Some(spare)
    }
}

impl Finality {
    /// Returns how many more voters may fail, whichever they are, before finality stops; `None` if a set has no
    /// quorum online, or there is no set. For example, 1 of four equal voters, and 0 once one of them is offline.
    #[must_use]
    pub fn spare_voters(&self) -> Option<usize> {
        self.voters.iter().map(VoterSet::spare).min()?
    }

    /// Returns the voters that a stalled finality waits for: the offline ones, from each set that
    /// has no quorum without them. If there are none, returns likewise those that have missed
    /// recent slots, since each missed block is a missing vote.
    #[must_use]
    pub fn missing_voters(&self) -> BTreeSet<DelegateHash> {
        let offline = self.needed_beside(|voter| voter.is_online);
        if offline.is_empty() {
            self.needed_beside(|voter| voter.is_punctual)
        } else {
            offline
        }
    }

    /// Returns the voters that fail `counts`, from each set in which the remaining voters are fewer
    /// than a quorum.
    fn needed_beside(&self, counts: fn(&Voter) -> bool) -> BTreeSet<DelegateHash> {
        let lacks_quorum = |set: &&VoterSet| {
            let counted = set.voters.iter().filter(|voter| counts(voter));
            counted.map(|voter| voter.weight).sum::<u128>() < set.quorum
        };
        let voters = self
            .voters
            .iter()
            .filter(lacks_quorum)
            .flat_map(|set| &set.voters);
        voters
            .filter(|voter| !counts(voter))
            .map(|voter| voter.delegate)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tries every set of up to five voters, each offline or not and with a weight of 1, 2 or 5.
    #[test]
    fn the_spare_voters_are_the_most_that_may_fail_in_any_combination() {
        for (count, code) in (1..=5).flat_map(|n| (0..6_u32.pow(n)).map(move |code| (n, code))) {
            let digit = |index| code / 6_u32.pow(index) % 6;
            let set = VoterSet::new((0..count).map(|index| Voter {
                delegate: DelegateHash::ZERO,
                weight: [1, 2, 5][digit(index) as usize / 2],
                is_online: digit(index) % 2 == 0,
                is_punctual: false,
                votes_above: None,
            }));
            let total: u128 = set.voters.iter().map(|it| it.weight).sum();
            let stops = |failed: &u32| {
                let voters = set.voters.iter().enumerate();
                let running = voters.filter(|(index, it)| it.is_online && failed >> index & 1 == 0);
                3 * running.map(|(_, it)| it.weight).sum::<u128>() <= 2 * total
            };
            let fewest = (0..1 << count).filter(stops).map(u32::count_ones).min();
            let expected = (fewest.unwrap() as usize).checked_sub(1);
            assert_eq!(set.spare(), expected, "{set:?}");
        }
    }
}
