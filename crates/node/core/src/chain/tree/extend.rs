//! Moves the root of the tree down. Existing entries keep their ids, so this is safe in the middle of an import.

use synod_engine::Engine;
use synod_storage::{HeaderRecord, StorageError};

use super::{BlockTree, EntryId};

impl BlockTree {
    /// Makes the first record the root, and adds those of the others that descend from it. Parents come first.
    ///
    /// # Errors
    /// The records do not lead to the current root; the tree is then unchanged.
    pub(in crate::chain) fn extend_down(
        &mut self,
        mut records: Vec<HeaderRecord>,
        engine: &dyn Engine,
    ) -> Result<(), StorageError> {
        let parent = self.entry(self.root).record.header.previous_block_hash;
        let damaged =
            || StorageError::Corrupt(format!("header {parent} or an ancestor is missing"));
        records.retain(|record| self.find(record.hash).is_none());
        let count = u32::try_from(records.len()).expect("fewer than 2^31 headers");
        let mut records = records.into_iter();
        let root = records.next().ok_or_else(damaged)?;
        let mut lower = Self::with_root_id(EntryId(self.root.0 - count), root, engine);
        for record in records {
            if lower.find(record.header.previous_block_hash).is_some() {
                lower.insert(record, engine);
            }
        }
        lower.set_active_end(lower.find(parent).ok_or_else(damaged)?);
        lower.entries.resize(count as usize, None);
        let upper = std::mem::replace(self, lower);
        self.append(upper);
        Ok(())
    }

    /// Adds a tree whose root is a child of the tip, and whose ids follow those of this one.
    fn append(&mut self, mut upper: Self) {
        let (parent, child) = (self.tip(), upper.root);
        for entry in upper.entries.iter_mut().flatten() {
            // Correctness: the id of an evicted ancestor may belong to another entry now.
            entry.skip = entry.skip.filter(|skip| *skip >= child);
        }
        self.entries.extend(upper.entries);
        self.by_hash.extend(upper.by_hash);
        self.active.extend(upper.active);
        self.leaves.extend(upper.leaves);
        self.ends.extend(upper.ends);
        self.failed.extend(upper.failed);
        self.next_arrival = self.next_arrival.max(upper.next_arrival);
        self.without_block += upper.without_block;
        self.anchor = upper.anchor;
        self.entry_mut(child).parent = Some(parent);
        self.entry_mut(parent).children.push(child);
        self.ends.remove(&parent);
        self.update_leaf(child);
    }
}
