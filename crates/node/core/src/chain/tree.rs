//! The tree of the headers in memory: a root on the active chain, and all its known descendants.
//! The root is the genesis block until old blocks are evicted.
//!
//! Invariant: a block that is [`BlockStatus::Stored`] or [`BlockStatus::Valid`] has a parent that is,
//! and every descendant of a failed block is failed.

mod extend;

use std::collections::{BTreeSet, HashMap, VecDeque};

use synod_engine::{BranchEnd, Engine};
use synod_primitives::{BlockHash, Header, Height, Work};
use synod_storage::{BlockStatus, HeaderRecord};

/// The id of a new tree's root. Lower ids are for its ancestors.
const FIRST_ROOT: EntryId = EntryId(1 << 31);

/// The place of an entry in the tree, valid until the entry is evicted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct EntryId(u32);

/// A header and what is known of its block.
#[derive(Clone, Debug)]
pub struct Entry {
    /// What storage keeps of it.
    pub record: HeaderRecord,
    /// The work of this block alone.
    pub block_work: Work,
    /// The parent; `None` for the root.
    pub parent: Option<EntryId>,
    /// An ancestor far below, which makes long walks short; it may have been evicted.
    pub(super) skip: Option<EntryId>,
    pub(super) children: Vec<EntryId>,
}

impl Entry {
    /// Returns the branch end that this entry is.
    #[must_use]
    pub fn branch_end(&self) -> BranchEnd {
        BranchEnd {
            hash: self.record.hash,
            height: self.record.height,
            chainwork: self.record.chainwork,
            block_work: self.block_work,
            arrival: self.record.arrival,
        }
    }
}

/// The headers from the root on, the active chain, and the ends of branches that may become active.
#[derive(Debug)]
pub struct BlockTree {
    /// By id, starting with the root's; `None` for an evicted entry of a side branch.
    entries: VecDeque<Option<Entry>>,
    root: EntryId,
    root_height: Height,
    by_hash: HashMap<BlockHash, EntryId>,
    /// By height, starting with the root.
    active: VecDeque<EntryId>,
    /// Entries with their block whose children have none: where a branch can end.
    leaves: BTreeSet<(Work, EntryId)>,
    /// Entries without children: where branches of headers end.
    ends: BTreeSet<EntryId>,
    /// Entries of failed blocks, by the work up to them.
    failed: BTreeSet<(Work, EntryId)>,
    next_arrival: u64,
    /// Headers whose blocks have not come.
    without_block: usize,
    /// An active header that retargeting needs, however far below the root it is.
    pub(super) anchor: Option<HeaderRecord>,
}

impl BlockTree {
    /// Starts a tree at the genesis block, which is valid and active.
    #[must_use]
    pub fn new(genesis: &Header, engine: &dyn Engine) -> Self {
        let record = HeaderRecord {
            hash: genesis.block_hash(),
            header: *genesis,
            height: Height::GENESIS,
            chainwork: engine.work(genesis),
            status: BlockStatus::Valid,
            arrival: 0,
            transaction_count: 1,
        };
        Self::with_root(record, engine)
    }

    /// Starts a tree at a block of the active chain.
    pub(super) fn with_root(record: HeaderRecord, engine: &dyn Engine) -> Self {
        Self::with_root_id(FIRST_ROOT, record, engine)
    }

    fn with_root_id(root: EntryId, record: HeaderRecord, engine: &dyn Engine) -> Self {
        let mut tree = Self {
            entries: VecDeque::new(),
            root,
            root_height: record.height,
            by_hash: HashMap::new(),
            active: VecDeque::new(),
            leaves: BTreeSet::new(),
            ends: BTreeSet::new(),
            failed: BTreeSet::new(),
            next_arrival: record.arrival + 1,
            without_block: 0,
            anchor: None,
        };
        let work = engine.work(&record.header);
        let id = tree.push(record, work, None);
        tree.active.push_back(id);
        tree
    }

    /// Adds a header below which the parent is known; returns the entry that is there
    /// already when it is.
    ///
    /// # Panics
    /// When the parent is not in the tree.
    pub fn insert(&mut self, record: HeaderRecord, engine: &dyn Engine) -> EntryId {
        if let Some(id) = self.find(record.hash) {
            return id;
        }
        let parent = self
            .find(record.header.previous_block_hash)
            .expect("the parent is known");
        self.next_arrival = self.next_arrival.max(record.arrival + 1);
        let work = engine.work(&record.header);
        self.push(record, work, Some(parent))
    }

    fn push(&mut self, record: HeaderRecord, block_work: Work, parent: Option<EntryId>) -> EntryId {
        let id = self.root.0 as usize + self.entries.len();
        let id = EntryId(u32::try_from(id).expect("fewer than 2^31 headers"));
        let skip_to = skip_height(record.height);
        let skip = parent
            .filter(|_| skip_to >= self.root_height)
            .map(|parent| self.ancestor(parent, skip_to));
        let has_block = record.status.has_block();
        self.without_block += usize::from(record.status == BlockStatus::HeaderOnly);
        self.by_hash.insert(record.hash, id);
        self.entries.push_back(Some(Entry {
            record,
            block_work,
            parent,
            skip,
            children: Vec::new(),
        }));
        if let Some(parent) = parent {
            self.entry_mut(parent).children.push(id);
            self.ends.remove(&parent);
        }
        self.ends.insert(id);
        self.note_failure(id);
        if has_block {
            self.update_leaf(id);
        }
        id
    }

    /// Builds the record of a header on top of `parent`, with the next arrival number.
    #[must_use]
    pub fn record_on(&self, parent: EntryId, header: Header, engine: &dyn Engine) -> HeaderRecord {
        let below = &self.entry(parent).record;
        HeaderRecord {
            hash: header.block_hash(),
            header,
            height: below.height.next(),
            chainwork: below.chainwork.saturating_add(engine.work(&header)),
            status: BlockStatus::HeaderOnly,
            arrival: self.next_arrival,
            transaction_count: 0,
        }
    }

    /// Takes the next arrival number.
    pub fn take_arrival(&mut self) -> u64 {
        let arrival = self.next_arrival;
        self.next_arrival += 1;
        arrival
    }

    /// Finds an entry by its hash.
    #[must_use]
    pub fn find(&self, hash: BlockHash) -> Option<EntryId> {
        self.by_hash.get(&hash).copied()
    }

    /// Borrows an entry.
    ///
    /// # Panics
    /// The entry was evicted.
    #[must_use]
    pub fn entry(&self, id: EntryId) -> &Entry {
        self.get(id).expect("no id is kept past its eviction")
    }

    /// Borrows an entry, unless it was evicted.
    pub(super) fn get(&self, id: EntryId) -> Option<&Entry> {
        self.entries[id.0.checked_sub(self.root.0)? as usize].as_ref()
    }

    fn slot(&mut self, id: EntryId) -> &mut Option<Entry> {
        &mut self.entries[(id.0 - self.root.0) as usize]
    }

    fn entry_mut(&mut self, id: EntryId) -> &mut Entry {
        self.slot(id)
            .as_mut()
            .expect("no id is kept past its eviction")
    }

    /// Returns all entries, parents before children.
    pub(super) fn ids(&self) -> Vec<EntryId> {
        let slots = self.entries.iter().zip(self.root.0..);
        slots
            .filter_map(|(slot, id)| slot.as_ref().map(|_| EntryId(id)))
            .collect()
    }

    /// Makes the active block at `height` the root, and drops all that does not descend from it.
    /// Does nothing for a height outside the tree.
    pub fn evict_below(&mut self, height: Height) {
        let Some(root) = self.active_at(height) else {
            return;
        };
        let mut evicted = vec![self.root];
        while let Some(id) = evicted.pop() {
            let Some(Entry {
                record, children, ..
            }) = self.slot(id).take_if(|_| id != root)
            else {
                continue;
            };
            self.by_hash.remove(&record.hash);
            self.leaves.remove(&(record.chainwork, id));
            self.failed.remove(&(record.chainwork, id));
            self.ends.remove(&id);
            self.without_block -= usize::from(record.status == BlockStatus::HeaderOnly);
            evicted.extend(children);
        }
        // A descendant of the new root has a greater id.
        self.entries.drain(..(root.0 - self.root.0) as usize);
        self.active
            .drain(..(height.0 - self.root_height.0) as usize);
        (self.root, self.root_height) = (root, height);
        self.entry_mut(root).parent = None;
        if self.entries.capacity() / 4 > self.entries.len() {
            self.entries.shrink_to_fit();
            self.active.shrink_to_fit();
            self.by_hash.shrink_to_fit();
        }
    }

    /// Returns the number of headers.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_hash.len()
    }

    /// Never: a tree has its root.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the number of headers whose blocks have not come.
    #[must_use]
    pub fn without_block(&self) -> usize {
        self.without_block
    }

    /// Returns the height of the root. Only storage has lower blocks.
    #[must_use]
    pub fn root_height(&self) -> Height {
        self.root_height
    }

    /// Returns the last block of the active chain.
    #[must_use]
    pub fn tip(&self) -> EntryId {
        *self.active.back().expect("the root is always active")
    }

    /// Returns the height of the tip.
    #[must_use]
    pub fn tip_height(&self) -> Height {
        self.entry(self.tip()).record.height
    }

    /// Returns the block of the active chain at a height; `None` below the root and above the tip.
    #[must_use]
    pub fn active_at(&self, height: Height) -> Option<EntryId> {
        let index = height.0.checked_sub(self.root_height.0)?;
        self.active.get(index as usize).copied()
    }

    /// Returns whether the entry is on the active chain.
    #[must_use]
    pub fn is_active(&self, id: EntryId) -> bool {
        self.active_at(self.entry(id).record.height) == Some(id)
    }

    /// Makes `id`, a child of the tip, the tip.
    pub fn extend_active(&mut self, id: EntryId) {
        debug_assert_eq!(self.entry(id).parent, Some(self.tip()));
        self.active.push_back(id);
    }

    /// Takes the tip off the active chain.
    pub fn shrink_active(&mut self) {
        debug_assert!(self.active.len() > 1, "the root stays");
        self.active.pop_back();
    }

    /// Makes the branch that ends at `id` the active chain.
    pub fn set_active_end(&mut self, id: EntryId) {
        let fork = self.fork_point(id);
        let path = self.path(fork, id);
        let above_root = self.entry(fork).record.height.0 - self.root_height.0;
        self.active.truncate(above_root as usize + 1);
        self.active.extend(path);
    }

    /// Sets what is known of a block and keeps the set of leaves true.
    pub fn set_status(&mut self, id: EntryId, status: BlockStatus) {
        self.without_block += usize::from(status == BlockStatus::HeaderOnly);
        let before = std::mem::replace(&mut self.entry_mut(id).record.status, status);
        self.without_block -= usize::from(before == BlockStatus::HeaderOnly);
        self.note_failure(id);
        self.update_leaf(id);
        if let Some(parent) = self.entry(id).parent {
            self.update_leaf(parent);
        }
    }

    /// Notes a block's arrival: its count of transactions and its place in the order.
    pub fn set_stored(&mut self, id: EntryId, transaction_count: u32) {
        let arrival = self.take_arrival();
        let record = &mut self.entry_mut(id).record;
        record.transaction_count = transaction_count;
        record.arrival = arrival;
        self.set_status(id, BlockStatus::Stored);
    }

    /// Completes the record of a block below a snapshot, if it is in the tree.
    pub(super) fn set_transaction_count(&mut self, hash: BlockHash, count: u32) {
        if let Some(id) = self.find(hash) {
            self.entry_mut(id).record.transaction_count = count;
        }
    }

    fn note_failure(&mut self, id: EntryId) {
        let record = &self.entry(id).record;
        let (place, is_failed) = ((record.chainwork, id), record.status.is_failed());
        if is_failed {
            self.failed.insert(place);
        } else {
            self.failed.remove(&place);
        }
    }

    /// Returns the failed block up to which there is most work, as far as headers show it.
    #[must_use]
    pub fn heaviest_failed(&self) -> Option<EntryId> {
        self.failed.last().map(|(_, id)| *id)
    }

    fn update_leaf(&mut self, id: EntryId) {
        let entry = self.entry(id);
        let place = (entry.record.chainwork, id);
        let has_block = |id: &EntryId| self.entry(*id).record.status.has_block();
        let parent = entry.parent.filter(|_| has_block(&id));
        if has_block(&id) && !entry.children.iter().any(has_block) {
            self.leaves.insert(place);
        } else {
            self.leaves.remove(&place);
        }
        if let Some(parent) = parent {
            let place = (self.entry(parent).record.chainwork, parent);
            self.leaves.remove(&place);
        }
    }

    /// Goes through the ends of branches whose blocks are all stored and not failed, and that have at least so
    /// much work.
    pub fn leaves(&self, least: Work) -> impl Iterator<Item = EntryId> {
        let leaves = self.leaves.range((least, EntryId(0))..);
        leaves.map(|(_, id)| *id)
    }

    /// Goes through the entries without children: the ends of all branches of headers.
    pub fn header_ends(&self) -> impl Iterator<Item = EntryId> {
        self.ends.iter().copied()
    }
}

/// Returns the height that the skip pointer of a block at `height` leads to (Core:
/// `GetSkipHeight`): a walk to any ancestor takes a logarithmic number of steps.
fn skip_height(height: Height) -> Height {
    fn clear_lowest_bit(n: u32) -> u32 {
        n & n.wrapping_sub(1)
    }
    Height(match height.0 {
        0 | 1 => 0,
        n if n & 1 == 1 => clear_lowest_bit(clear_lowest_bit(n - 1)) + 1,
        n => clear_lowest_bit(n),
    })
}
