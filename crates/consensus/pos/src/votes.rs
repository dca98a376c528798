//! The pool of checkpoint votes above the finalized checkpoint.

use std::collections::BTreeMap;

use synod_seal::{Epoch, SealKey, Vote, VoteLink, contradicts_votes};

use crate::justifications::MAX_JUSTIFICATIONS;

/// The maximum number of votes kept per key and target epoch. A second vote is an equivocation, but
/// it counts too, so that nodes reach the same tally whichever vote arrived first.
const MAX_VOTES_PER_KEY: usize = 2;
/// The maximum number of target epochs in the pool.
pub(crate) const MAX_VOTE_EPOCHS: usize = 64;
/// The maximum number of keys per target epoch: two full validator sets, since branches can have
/// different ones.
const MAX_KEYS_PER_EPOCH: usize = 256;
/// The maximum number of votes in memory, including the justifying ones.
pub(crate) const MAX_VOTES: usize =
    (MAX_VOTE_EPOCHS * MAX_VOTES_PER_KEY + MAX_JUSTIFICATIONS) * MAX_KEYS_PER_EPOCH;

/// Votes by target epoch and key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Votes {
    epochs: BTreeMap<Epoch, BTreeMap<SealKey, Vec<Vote>>>,
}

/// The result of adding a vote to the pool.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum AddedVote {
    /// The vote was already known, or the pool is full.
    Nothing,
    /// The vote was added.
    New,
    /// The vote was added, and conflicts with this earlier vote of the same key.
    Conflicting(Box<Vote>),
}

impl Votes {
    /// Adds a vote whose signature is valid.
    pub(crate) fn add(&mut self, vote: Vote) -> AddedVote {
        let other = self.contradicted(&vote);
        let epoch = vote.link.target.epoch;
        if !self.epochs.contains_key(&epoch) && self.epochs.len() >= MAX_VOTE_EPOCHS {
            // Correctness: finality resumes after a long stall with the newest votes, and a node
            // that was cut off catches up with the oldest. So a new epoch above the pool's median
            // evicts the oldest epoch, and one below it evicts the median.
            let median = self.epochs.keys().nth(MAX_VOTE_EPOCHS / 2).copied();
            if let Some(median) = median.filter(|median| epoch < *median) {
                self.epochs.remove(&median);
            } else {
                self.epochs.pop_first();
            }
        }
        let keys = self.epochs.entry(epoch).or_default();
        if !keys.contains_key(&vote.key) && keys.len() >= MAX_KEYS_PER_EPOCH {
            return AddedVote::Nothing;
        }
        let votes = keys.entry(vote.key).or_default();
        let is_known = votes.iter().any(|it| it.link == vote.link);
        if is_known || votes.len() >= MAX_VOTES_PER_KEY {
            return AddedVote::Nothing;
        }
        votes.push(vote);
        other.map_or(AddedVote::New, |it| AddedVote::Conflicting(Box::new(it)))
    }

    /// Returns whether a vote is unknown and within its key's limit. Does not verify the signature.
    pub(crate) fn is_new(&self, vote: &Vote) -> bool {
        let keys = self.epochs.get(&vote.link.target.epoch);
        let votes = keys.and_then(|it| it.get(&vote.key));
        votes.is_none_or(|votes| {
            votes.len() < MAX_VOTES_PER_KEY && votes.iter().all(|it| it.link != vote.link)
        })
    }

    fn contradicted(&self, vote: &Vote) -> Option<Vote> {
        let of_key = self.epochs.values().filter_map(|keys| keys.get(&vote.key));
        of_key
            .flatten()
            .find(|it| contradicts_votes(&it.link, &vote.link))
            .copied()
    }

    /// Iterates over all votes, earlier target epochs first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Vote> {
        self.epochs
            .values()
            .flat_map(|keys| keys.values().flatten())
    }

    /// Returns the voters of each link, earlier target epochs first.
    pub(crate) fn by_link(&self) -> BTreeMap<(Epoch, VoteLink), Vec<SealKey>> {
        let mut links: BTreeMap<_, Vec<SealKey>> = BTreeMap::new();
        for vote in self.iter() {
            let link = (vote.link.target.epoch, vote.link);
            links.entry(link).or_default().push(vote.key);
        }
        links
    }

    /// Returns the votes for a link.
    pub(crate) fn of_link(&self, link: &VoteLink) -> Vec<Vote> {
        self.iter().filter(|it| it.link == *link).copied().collect()
    }

    /// Removes the votes whose target epoch is at or before `finalized`.
    pub(crate) fn prune(&mut self, finalized: Epoch) {
        self.epochs.retain(|epoch, _| *epoch > finalized);
    }
}
