//! Lisk-BFT (LIP-0014): counts the prevotes and precommits that blocks imply, and derives the last
//! final block.
//!
//! Take a block at height h whose seal declares p as the greatest height that its delegate has
//! sealed before, on any branch. The block prevotes for the heights in (p, h]. It also precommits
//! each height that already has a quorum of prevotes, provided that the delegate has prevoted on
//! this chain for every height from there on. A height with a quorum of precommits is final, with
//! all below it.
//!
//! While fewer than a third of the delegates are Byzantine, no conflicting blocks become final,
//! whatever messages are lost.

mod height;
mod reach;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use synod_chainspec::TermSchedule;
use synod_primitives::{Height, Reader};
use synod_seal::{DelegateHash, put_count};

use self::height::HeightVotes;
use self::reach::reach;
use crate::electorate::Electorate;
use crate::fields::read_delegate;
use crate::settings::Settings;

/// The fields of a block that determine its votes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BlockVote {
    /// The delegate that sealed the block.
    pub delegate: DelegateHash,
    /// The greatest height that the delegate declares to have sealed before, on any branch.
    pub previously_sealed: Height,
    /// The height since which the delegate has held a seat continuously; `None` if its blocks do
    /// not count as votes.
    pub since: Option<Height>,
    /// The quorum of the block's round.
    pub quorum: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Voter {
    /// The height of the delegate's last block on this chain.
    last: u32,
    /// The delegate has prevoted on this chain for every height above this one, up to its last
    /// block.
    unbroken_above: u32,
    /// The greatest height that it precommitted.
    precommitted: u32,
}

/// The data needed to undo a block's votes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VotesUndo {
    delegate: DelegateHash,
    voter: Option<Voter>,
    prevotes_above: u32,
    precommits_above: u32,
    prevoted: u32,
    last_final: u32,
}

/// The votes on one chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Votes {
    /// The consensus rules by height, which determine the vote window.
    terms: TermSchedule,
    /// The height just below the first entry of `counts`.
    base: u32,
    counts: VecDeque<HeightVotes>,
    voters: BTreeMap<DelegateHash, Voter>,
    prevoted: u32,
    last_final: u32,
}

impl Votes {
    /// Creates an empty count above the final height `base`.
    #[must_use]
    pub fn new(base: Height, terms: TermSchedule) -> Self {
        Self {
            terms,
            base: base.0,
            counts: VecDeque::new(),
            voters: BTreeMap::new(),
            prevoted: base.0,
            last_final: base.0,
        }
    }

    /// Serializes all fields except `terms`, which comes from the chain spec.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for number in [self.base, self.prevoted, self.last_final] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        put_count(out, self.counts.len());
        let mut previous = None;
        for count in &self.counts {
            count.encode(previous, out);
            previous = Some(count);
        }
        put_count(out, self.voters.len());
        for (delegate, voter) in &self.voters {
            out.extend_from_slice(&delegate.0);
            for number in [voter.last, voter.unbroken_above, voter.precommitted] {
                out.extend_from_slice(&number.to_le_bytes());
            }
        }
    }

    /// Reads what [`Votes::encode`] wrote.
    pub(crate) fn decode(settings: &Settings, reader: &mut Reader<'_>) -> Option<Self> {
        let [base, prevoted, last_final] = read_three(reader)?;
        let mut counts = VecDeque::new();
        for _ in 0..reader.read_u32().ok()? {
            let count = HeightVotes::decode(
                settings.terms.founding().has_handover,
                counts.back(),
                reader,
            )?;
            counts.push_back(count);
        }
        let mut voters = BTreeMap::new();
        for _ in 0..reader.read_u32().ok()? {
            let delegate = read_delegate(reader)?;
            let [last, unbroken_above, precommitted] = read_three(reader)?;
            let voter = Voter {
                last,
                unbroken_above,
                precommitted,
            };
            voters.insert(delegate, voter);
        }
        Some(Self {
            terms: settings.terms.clone(),
            base,
            counts,
            voters,
            prevoted,
            last_final,
        })
    }

    /// Returns the height of the last block.
    #[must_use]
    pub fn tip(&self) -> Height {
        let counted = u32::try_from(self.counts.len()).unwrap_or(u32::MAX);
        Height(self.base.saturating_add(counted))
    }

    /// Returns the vote window at the tip: the number of most recent heights that a block can vote
    /// on.
    pub(crate) fn reach(&self) -> u32 {
        reach(&self.terms, self.tip().0)
    }

    /// Returns the greatest height with a quorum of prevotes.
    #[must_use]
    pub fn prevoted(&self) -> Height {
        Height(self.prevoted)
    }

    /// Returns the height of the last irreversible block.
    #[must_use]
    pub fn last_final(&self) -> Height {
        Height(self.last_final)
    }

    /// Returns the height of a delegate's last block on this chain.
    #[must_use]
    pub fn last_sealed(&self, delegate: &DelegateHash) -> Option<Height> {
        self.voters.get(delegate).map(|voter| Height(voter.last))
    }

    /// Returns whether a delegate's last block cast no votes, because it declared a
    /// `previously_sealed` of at least its own height.
    pub(crate) fn is_withholding(&self, delegate: &DelegateHash) -> bool {
        let voter = self.voters.get(delegate);
        voter.is_some_and(|it| it.unbroken_above >= it.last)
    }

    /// Returns the height above which a delegate's blocks vote again, if the next block is not
    /// above it. A restored key declares such a height.
    pub(crate) fn votes_above(&self, delegate: &DelegateHash) -> Option<Height> {
        let declared = Height(self.voters.get(delegate)?.unbroken_above);
        (declared > self.tip()).then_some(declared)
    }

    /// Returns the number of heights whose counts are in memory.
    #[must_use]
    pub fn counted(&self) -> usize {
        self.counts.len()
    }

    /// Counts the votes of the next block.
    ///
    /// Correctness: no delegate votes twice for a height, because the caller has checked that
    /// `previously_sealed` is at least [`Votes::last_sealed`].
    pub fn apply(&mut self, vote: &BlockVote) -> VotesUndo {
        self.apply_with(vote, None)
    }

    /// As [`Votes::apply`]. With an electorate, only its members vote on the new height, and its quorums apply.
    pub(crate) fn apply_with(
        &mut self,
        vote: &BlockVote,
        electorate: Option<Arc<Electorate>>,
    ) -> VotesUndo {
        let height = self.tip().0.saturating_add(1);
        let before = self.voters.get(&vote.delegate).copied();
        let stated = vote.previously_sealed.0;
        let mut undo = VotesUndo {
            delegate: vote.delegate,
            voter: before,
            prevotes_above: height,
            precommits_above: height,
            prevoted: self.prevoted,
            last_final: self.last_final,
        };
        self.counts
            .push_back(HeightVotes::new(vote.quorum, electorate));
        let mut voter = Voter {
            last: height,
            unbroken_above: stated.max(height),
            precommitted: before.map_or(0, |it| it.precommitted),
        };
        if let Some(since) = vote.since.filter(|_| stated < height) {
            let is_unbroken = before.filter(|it| it.last == stated);
            voter.unbroken_above = is_unbroken.map_or(stated, |it| it.unbroken_above);
            let floor = height
                .saturating_sub(self.reach())
                .max(since.0.saturating_sub(1))
                .max(self.base);
            undo.precommits_above = floor.max(voter.unbroken_above).max(voter.precommitted);
            undo.prevotes_above = floor.max(stated);
            if let Some(highest) = self.precommit(&vote.delegate, undo.precommits_above) {
                voter.precommitted = highest;
            }
            self.counts_above(undo.prevotes_above, |count| {
                count.prevote(&vote.delegate, 1);
            });
        }
        self.voters.insert(vote.delegate, voter);
        self.prevoted = self
            .highest(self.prevoted, HeightVotes::is_prevoted)
            .unwrap_or(self.prevoted);
        self.last_final = self
            .highest(self.last_final, HeightVotes::is_final)
            .unwrap_or(self.last_final);
        undo
    }

    /// Undoes the votes of the last block.
    pub fn undo(&mut self, undo: &VotesUndo) {
        self.counts_above(undo.prevotes_above, |count| {
            count.prevote(&undo.delegate, -1);
        });
        // With the prevotes undone, the same heights have a quorum as when the precommits were
        // cast.
        self.counts_above(undo.precommits_above, |count| {
            count.precommit(&undo.delegate, -1);
        });
        self.counts.pop_back();
        self.prevoted = undo.prevoted;
        self.last_final = undo.last_final;
        match undo.voter {
            Some(voter) => self.voters.insert(undo.delegate, voter),
            None => self.voters.remove(&undo.delegate),
        };
    }

    /// Drops the counts that are outside the vote window of every block above `final_height`.
    /// Blocks up to that height must never be undone afterwards.
    pub fn prune(&mut self, final_height: Height) {
        let final_height = final_height.0.min(self.last_final);
        self.forget_up_to(final_height.saturating_sub(reach(&self.terms, final_height)));
    }

    /// Returns the height just below the first one whose counts are in memory.
    pub(crate) fn base(&self) -> u32 {
        self.base
    }

    /// Forgets the counts up to a height.
    pub(crate) fn forget_up_to(&mut self, height: u32) {
        while self.base < height && self.counts.pop_front().is_some() {
            self.base += 1;
        }
    }

    fn precommit(&mut self, delegate: &DelegateHash, above: u32) -> Option<u32> {
        let highest = self.highest(above, HeightVotes::is_prevoted);
        self.counts_above(above, |count| count.precommit(delegate, 1));
        highest
    }

    fn counts_above(&mut self, above: u32, change: impl FnMut(&mut HeightVotes)) {
        let skip = usize::try_from(above.saturating_sub(self.base)).unwrap_or(usize::MAX);
        self.counts.iter_mut().skip(skip).for_each(change);
    }

    /// Returns the greatest height above `above` whose count satisfies `is_reached`.
    fn highest(&self, above: u32, is_reached: impl Fn(&HeightVotes) -> bool) -> Option<u32> {
        let heights = (self.base.saturating_add(1)..=self.tip().0).rev();
        heights
            .zip(self.counts.iter().rev())
            // Counts below the vote window no longer change.
            .take(self.reach() as usize)
            .take_while(|(height, _)| *height > above)
            .find(|(_, count)| is_reached(count))
            .map(|(height, _)| height)
    }
}

fn read_three(reader: &mut Reader<'_>) -> Option<[u32; 3]> {
    let mut next = || reader.read_u32().ok();
    Some([next()?, next()?, next()?])
}

#[cfg(test)]
mod tests;
