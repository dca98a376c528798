//! Memory accounting for entries.
//!
//! The estimates use the sizes of the types, the average load of the standard collections, and 16 bytes of
//! overhead per allocation.

use std::mem::size_of;

use synod_primitives::{OutPoint, Transaction, TxIn, TxOut, Txid};

use super::{Slot, order};
use crate::entry::{Arrival, Entry};
use crate::template::PackageKey;

/// What an allocation costs beyond the requested size.
const ALLOCATION_BYTES: usize = 16;
/// The overhead of an `Arc`.
const ARC_BYTES: usize = 2 * size_of::<usize>() + ALLOCATION_BYTES;
/// The overhead of a shared buffer.
const BUFFER_BYTES: usize = 4 * size_of::<usize>() + 2 * ALLOCATION_BYTES;
/// The container of a transaction's inputs and outputs, excluding the vectors' contents.
const PARTS_BYTES: usize = ARC_BYTES + size_of::<(Vec<TxIn>, Vec<TxOut>)>();
/// A link between parent and child: one element in each list, plus spare capacity.
pub(crate) const LINK_BYTES: usize = 2 * (2 * size_of::<Slot>() + ALLOCATION_BYTES / 2);

/// The memory per hash table element, at an average load of 4/7.
const fn table_bytes(content: usize) -> usize {
    (content + 1) * 7 / 4
}

/// The memory per B-tree element, at an average load of 2/3.
const fn tree_bytes(content: usize) -> usize {
    content * 3 / 2 + 2
}

/// What every entry occupies, whatever its transaction.
const FIXED_BYTES: usize = size_of::<Entry>()
    + ALLOCATION_BYTES
    + size_of::<Option<Box<Entry>>>() * 3 / 2
    + 2 * table_bytes(size_of::<(Txid, Slot)>())
    + tree_bytes(size_of::<order::MiningKey>())
    + tree_bytes(size_of::<order::EvictionKey>())
    + tree_bytes(size_of::<(Arrival, Slot)>())
    + tree_bytes(size_of::<(PackageKey, Box<[Slot]>)>())
    + size_of::<Slot>()
    + ALLOCATION_BYTES
    + size_of::<Option<PackageKey>>() * 3 / 2
    + size_of::<Transaction>()
    + ARC_BYTES
    + PARTS_BYTES
    + BUFFER_BYTES
    + 2 * ALLOCATION_BYTES;

/// The memory per input, excluding its encoded bytes.
const INPUT_BYTES: usize = size_of::<TxIn>() + table_bytes(size_of::<(OutPoint, Slot)>());
/// The memory per output, excluding its encoded bytes.
const OUTPUT_BYTES: usize = size_of::<TxOut>();

/// Returns what an entry occupies, with the links to its parents.
pub(super) fn entry_bytes(entry: &Entry) -> usize {
    transaction_bytes(entry.transaction()) + entry.parents.len() * LINK_BYTES
}

fn transaction_bytes(transaction: &Transaction) -> usize {
    FIXED_BYTES
        + transaction.size()
        + transaction.inputs().len() * INPUT_BYTES
        + transaction.outputs().len() * OUTPUT_BYTES
}
