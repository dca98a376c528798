//! Walks over the branches of the tree.

use synod_engine::Ancestry;
use synod_ledger::MEDIAN_TIME_SPAN;
use synod_primitives::{Header, Height};

use super::tree::{BlockTree, EntryId};

impl BlockTree {
    /// Returns the entry and all its descendants, parents first.
    #[must_use]
    pub fn subtree(&self, id: EntryId) -> Vec<EntryId> {
        let mut found = vec![id];
        let mut next = 0;
        while let Some(id) = found.get(next) {
            found.extend_from_slice(&self.entry(*id).children);
            next += 1;
        }
        found
    }

    /// Returns the ancestor at a height, the entry itself at its own or a greater height.
    ///
    /// # Panics
    /// The height is below the root.
    #[must_use]
    pub fn ancestor(&self, id: EntryId, height: Height) -> EntryId {
        if let Some(active) = self.active_at(height)
            && self.is_active(id)
            && height <= self.entry(id).record.height
        {
            return active;
        }
        let mut at = id;
        loop {
            let entry = self.entry(at);
            if entry.record.height <= height {
                return at;
            }
            at = match entry.skip {
                Some(skip)
                    if self
                        .get(skip)
                        .is_some_and(|far| far.record.height >= height) =>
                {
                    skip
                }
                _ => entry.parent.expect("an entry above the root has a parent"),
            };
        }
    }

    /// Returns the last block that is both on the active chain and an ancestor of `id`.
    #[must_use]
    pub fn fork_point(&self, id: EntryId) -> EntryId {
        let mut at = self.ancestor(id, self.entry(self.tip()).record.height);
        while !self.is_active(at) {
            at = self.entry(at).parent.expect("the root is active");
        }
        at
    }

    /// Returns the height of the last stored block on the branch that ends at `id`.
    #[must_use]
    pub fn stored_height(&self, id: EntryId) -> Height {
        let mut stored = self.entry(self.fork_point(id)).record.height.0;
        let mut missing = self.entry(id).record.height.0 + 1;
        while stored + 1 < missing {
            let middle = stored.midpoint(missing);
            let entry = self.entry(self.ancestor(id, Height(middle)));
            if entry.record.status.has_block() {
                stored = middle;
            } else {
                missing = middle;
            }
        }
        Height(stored)
    }

    /// Returns the entries above `base` up to `id`, lowest first.
    #[must_use]
    pub fn path(&self, base: EntryId, id: EntryId) -> Vec<EntryId> {
        let mut path = Vec::new();
        let mut at = id;
        while at != base {
            path.push(at);
            at = self.entry(at).parent.expect("base is an ancestor");
        }
        path.reverse();
        path
    }

    /// Returns the median time of the last 11 headers up to `id` (BIP113).
    #[must_use]
    pub fn median_time_past(&self, id: EntryId) -> u32 {
        let mut times = Vec::with_capacity(MEDIAN_TIME_SPAN);
        let mut at = Some(id);
        while let (Some(id), true) = (at, times.len() < MEDIAN_TIME_SPAN) {
            times.push(self.entry(id).record.header.time);
            at = self.entry(id).parent;
        }
        times.sort_unstable();
        times[times.len() / 2]
    }

    /// Looks at the branch that ends at `id` as the engine may.
    #[must_use]
    pub fn ancestry(&self, id: EntryId) -> BranchView<'_> {
        BranchView {
            tree: self,
            end: id,
        }
    }
}

/// A branch as the engine sees it.
#[derive(Clone, Copy, Debug)]
pub struct BranchView<'a> {
    tree: &'a BlockTree,
    end: EntryId,
}

impl Ancestry for BranchView<'_> {
    fn header_at(&self, height: Height) -> Option<Header> {
        let tree = self.tree;
        let record = if height < tree.root_height() {
            tree.anchor.as_ref()?
        } else {
            &tree.entry(tree.ancestor(self.end, height)).record
        };
        (record.height == height).then_some(record.header)
    }
}
