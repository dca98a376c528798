//! What to exchange with a peer whose tip differs. The node and the simulator both decide it here.

use synod_engine::BranchEnd;
use synod_primitives::{BlockHash, Work};
use synod_sync::{Progress, Ranking, Tip};

use super::Chain;

/// How many headers count as one step of a sync where they cost no work.
const HEADERS_PER_STEP: u32 = 1024;

fn branch_end(tip: &Tip) -> BranchEnd {
    BranchEnd {
        hash: tip.hash,
        height: tip.height,
        chainwork: tip.chainwork,
        block_work: Work::ZERO,
        arrival: 0,
    }
}

impl Chain {
    /// Returns how the engine ranks the tips that peers claim.
    pub(super) fn ranking(&self) -> Ranking {
        if self.engine().follows_work() {
            Ranking::Work
        } else if self.engine().trust_period_s().is_some() {
            Ranking::Votes
        } else {
            Ranking::Height
        }
    }

    /// Returns whether the engine could prefer a peer's chain, so that its headers are worth requesting.
    #[must_use]
    pub fn should_fetch(&self, theirs: &Tip) -> bool {
        self.could_replace(
            branch_end(theirs),
            self.tree.entry(self.tree.tip()).branch_end(),
        )
    }

    /// Returns whether a peer's engine could prefer the active chain.
    #[must_use]
    pub fn should_offer(&self, theirs: &Tip) -> bool {
        self.could_replace(
            self.tree.entry(self.tree.tip()).branch_end(),
            branch_end(theirs),
        )
    }

    /// A claim of more work is always examined, so that a false one is penalized.
    fn could_replace(&self, mut candidate: BranchEnd, mut active: BranchEnd) -> bool {
        (active.arrival, candidate.arrival) = (0, 1);
        candidate.hash != active.hash
            && (candidate.chainwork > active.chainwork
                || self.engine().is_worth_fetching(&candidate, &active))
    }

    /// Returns the progress, which grows with the headers up to `best` and each block that is obtained towards it; `None`
    /// unless those headers show that this node is behind.
    ///
    /// Security: where headers cost no work, anyone can make a longer fork. Only an extension of the tip counts there,
    /// and only in large steps: a validator can extend a block that it withholds by a header in every slot.
    #[must_use]
    pub fn sync_progress(&self, best: BlockHash) -> Option<Progress> {
        let (id, tip) = (self.tree.find(best)?, self.tree.tip());
        let (theirs, own) = (&self.tree.entry(id).record, &self.tree.entry(tip).record);
        let is_behind = theirs.chainwork > own.chainwork
            && !theirs.status.is_failed()
            && (self.engine().follows_work() || self.tree.fork_point(id) == tip);
        let (step, reached) = if self.engine().follows_work() {
            // Before a deep reorganization the tip stays while the other branch is downloaded.
            (1, self.tree.stored_height(id))
        } else {
            (HEADERS_PER_STEP, own.height)
        };
        is_behind.then(|| Progress {
            steps: u64::from(theirs.height.0.div_ceil(step)) + u64::from(reached.0),
            height: theirs.height,
        })
    }
}
