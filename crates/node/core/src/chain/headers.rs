//! Headers whose blocks have not arrived yet.

use bytes::Bytes;
use synod_engine::BranchEnd;
use synod_primitives::{BlockHash, Header, Height};
use synod_storage::BlockStatus;

use super::{Chain, EntryId, Origin};
use crate::verdict::{Blame, NodeError, Refusal};

/// The most headers without their blocks that are kept under an engine whose headers cost no
/// work, about 30 MB; children of the tip are always accepted. Further ones wait until blocks of
/// those before have come. Under proof of work, it limits how far a better branch is ahead of the tip.
///
/// Security: the slot leaders of a branch are unknown until it is connected, so an untrusted peer
/// can create headers for it with its own key, at one signature each.
pub const MAX_HEADERS_WITHOUT_BLOCK: usize = 100_000;
impl Chain {
    /// Accepts headers, lowest first, as far as they follow the rules; returns the last
    /// one's entry.
    ///
    /// Nothing is written: headers without blocks are requested again after a restart.
    ///
    /// # Errors
    /// The first rule that is broken; headers below it stay.
    pub fn insert_headers(
        &mut self,
        headers: &[(Header, Bytes)],
        now: u64,
    ) -> Result<Option<EntryId>, Refusal> {
        let mut last = None;
        for (header, proof) in headers {
            let hash = header.block_hash();
            if let Some(id) = self.tree.find(hash) {
                last = Some(id);
                continue;
            }
            self.load_parent(header.previous_block_hash, Origin::Requested)
                .map_err(|error| match error {
                    NodeError::Refused(refusal) => refusal,
                    NodeError::Storage(error) => {
                        Refusal::new("prev-blk-not-found", error.to_string(), Blame::Nobody)
                    }
                })?;
            if let Some(refusal) = self.known_refusal(hash) {
                return Err(refusal);
            }
            self.engine()
                .check_header_alone(header, proof)
                .map_err(|error| self.refuse_header(hash, &error))?;
            let parent = self.tree.find(header.previous_block_hash).ok_or_else(|| {
                let detail = "the first header's parent is not known";
                Refusal::new("prev-blk-not-found", detail, Blame::Nobody)
            })?;
            self.check_fork(parent)?;
            self.check_trust(parent)?;
            self.check_header_capacity(parent)?;
            last = Some(self.check_and_insert_header(parent, header, proof, now)?);
        }
        Ok(last)
    }

    /// Rejects a header while too many headers are waiting for their blocks.
    fn check_header_capacity(&self, parent: EntryId) -> Result<(), Refusal> {
        let is_cheap = self.engine().has_proofs() && parent != self.tree.tip();
        // No block is connected until the headers reach the trusted one, so all of those must fit.
        let limit = MAX_HEADERS_WITHOUT_BLOCK + self.blocks_to_checkpoint() as usize;
        let (end, tip) = (
            &self.tree.entry(parent).record,
            &self.tree.entry(self.tree.tip()).record,
        );
        // Correctness: blocks are fetched only for a branch with more work, so no other may be cut short.
        let is_far_ahead = !self.engine().has_finality()
            && end.chainwork > tip.chainwork
            && end.height.0.saturating_sub(tip.height.0) as usize >= MAX_HEADERS_WITHOUT_BLOCK;
        if is_far_ahead || is_cheap && self.tree.without_block() >= limit {
            let detail = "too many headers are waiting for their blocks";
            return Err(Refusal::new("headers-too-many", detail, Blame::Nobody));
        }
        Ok(())
    }

    /// Returns whether a header extends the tip, and at least `count` headers lack their blocks.
    #[must_use]
    pub fn awaits_blocks(&self, count: usize) -> bool {
        let mut children = self.tree.entry(self.tree.tip()).children.iter();
        self.tree.without_block() >= count
            && children.any(|id| self.tree.entry(*id).record.status == BlockStatus::HeaderOnly)
    }

    /// Returns the blocks that are missing up to the header `best`, lowest first, at most
    /// `limit`; none when its branch failed, lacks the final block or has less to offer than the tip.
    #[must_use]
    pub fn missing_blocks(&self, best: BlockHash, limit: usize) -> Vec<BlockHash> {
        let Some(id) = self.tree.find(best) else {
            return Vec::new();
        };
        let tip = self.tree.entry(self.tree.tip()).branch_end();
        let end = BranchEnd {
            // Equal work is worth having, whichever was seen first.
            arrival: tip.arrival,
            ..self.tree.entry(id).branch_end()
        };
        let is_failed = self.tree.entry(id).record.status.is_failed();
        if is_failed
            || self.check_final(id).is_err()
            || !self.engine().is_worth_fetching(&end, &tip)
        {
            return Vec::new();
        }
        (self.tree.stored_height(id).0 + 1..=end.height.0)
            .map(|height| self.tree.ancestor(id, Height(height)))
            .map(|id| &self.tree.entry(id).record)
            .filter(|record| !record.status.has_block())
            .map(|record| record.hash)
            .take(limit)
            .collect()
    }
}
