//! The mempool's state and queries.

use std::collections::{BTreeMap, BTreeSet};

use synod_ledger::HashKey;
use synod_primitives::{OutPoint, Transaction, Txid, Wtxid};

use crate::disconnected::Disconnected;
use crate::entry::{Arrival, Entry};
use crate::event::{Event, EventQueue, Events, Removal};
use crate::fee_rate::FeeRate;
use crate::graph::{Graph, Slot, Slots};
use crate::limits::RollingFee;
use crate::policy::Policy;
use crate::template::NextBlock;
use crate::verified::RecentlyVerified;

/// The maximum number of transactions with a fee delta.
pub const MAX_FEE_DELTAS: usize = 100_000;

/// The maximum number of dropped transactions that are remembered; past it an arbitrary one is forgotten.
const MAX_DROPPED: usize = 100_000;

/// Transactions that wait for a block.
///
/// A clone is a mempool of its own, with the same entries.
#[derive(Clone, Debug)]
pub struct Mempool {
    pub(crate) policy: Policy,
    pub(crate) graph: Graph,
    /// The operator's fee deltas, including those of transactions outside the mempool.
    pub(crate) fee_deltas: BTreeMap<Txid, i64>,
    /// What an operator has dropped since the last block.
    pub(crate) dropped: BTreeSet<Txid>,
    pub(crate) rolling_fee: RollingFee,
    pub(crate) verified: RecentlyVerified,
    pub(crate) disconnected: Disconnected,
    pub(crate) next_block: NextBlock,
    events: EventQueue,
    /// Changes with every change of the entries or of the tip.
    generation: u64,
    next_sequence: u64,
}

/// The fee of too many transactions was changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the limit of {MAX_FEE_DELTAS} fee deltas is reached")]
pub struct TooManyFeeDeltas;

/// Mempool statistics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Summary {
    /// Entries.
    pub count: usize,
    /// Their virtual sizes together, in vbytes.
    pub vsize: u64,
    /// Their fees together, in satoshis, without deltas.
    pub fees_sat: u64,
    /// The memory that they occupy, in bytes.
    pub bytes: usize,
    /// The memory that they may occupy, in bytes.
    pub max_bytes: usize,
    /// The minimum fee rate that is admitted now.
    pub min_fee_rate: FeeRate,
    /// The minimum fee rate that is ever admitted.
    pub min_relay_fee: FeeRate,
    /// The extra fee rate that a replacement must pay.
    pub incremental_relay_fee: FeeRate,
}

impl Mempool {
    /// Creates an empty mempool. The secret `key` protects its hash tables against collision attacks.
    #[must_use]
    pub fn new(policy: Policy, key: HashKey) -> Self {
        Self {
            policy,
            graph: Graph::new(key),
            fee_deltas: BTreeMap::new(),
            dropped: BTreeSet::new(),
            rolling_fee: RollingFee::default(),
            verified: RecentlyVerified::new(key),
            disconnected: Disconnected::default(),
            next_block: NextBlock::default(),
            events: EventQueue::default(),
            generation: 0,
            next_sequence: 0,
        }
    }

    /// Returns the policy.
    #[must_use]
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Returns the number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.graph.len()
    }

    /// Returns whether there is no entry.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns a counter that increases whenever the entries or the tip change.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Returns the sequence number of the most recent admission; 0 before the first.
    #[must_use]
    pub fn newest_sequence(&self) -> u64 {
        self.next_sequence
    }

    /// Returns the mempool's statistics. `now` is Unix time.
    #[must_use]
    pub fn summary(&self, now: u64) -> Summary {
        let totals = self.graph.totals();
        Summary {
            count: self.len(),
            vsize: totals.vsize,
            fees_sat: u64::try_from(totals.fees_sat).unwrap_or(u64::MAX),
            bytes: totals.bytes,
            max_bytes: self.policy.max_bytes,
            min_fee_rate: self.min_fee_rate(now),
            min_relay_fee: self.policy.min_relay_fee,
            incremental_relay_fee: self.policy.incremental_relay_fee,
        }
    }

    /// Returns the entry of this id.
    #[must_use]
    pub fn find(&self, txid: &Txid) -> Option<&Entry> {
        self.graph.find(txid).map(|slot| self.graph.entry(slot))
    }

    /// Returns the entry of this wtxid.
    #[must_use]
    pub fn find_by_wtxid(&self, wtxid: &Wtxid) -> Option<&Entry> {
        self.graph
            .find_wtxid(wtxid)
            .map(|slot| self.graph.entry(slot))
    }

    /// Returns the entry that spends an output.
    #[must_use]
    pub fn find_spender(&self, outpoint: &OutPoint) -> Option<&Entry> {
        self.graph
            .spender(outpoint)
            .map(|slot| self.graph.entry(slot))
    }

    /// Iterates over the entries in arrival order, starting after `after`.
    pub fn entries(&self, after: Option<Arrival>) -> impl Iterator<Item = &Entry> {
        self.graph
            .orders()
            .by_arrival(after)
            .map(|slot| self.graph.entry(slot))
    }

    /// Returns an entry's ancestors in topological order; empty for an unknown txid.
    #[must_use]
    pub fn ancestors_of(&self, txid: &Txid) -> Vec<&Entry> {
        let slots = self.graph.find(txid).map(|slot| self.graph.ancestors(slot));
        self.sorted_entries(&slots.unwrap_or_default())
    }

    /// Returns an entry's descendants in topological order; empty for an unknown txid.
    #[must_use]
    pub fn descendants_of(&self, txid: &Txid) -> Vec<&Entry> {
        let Some(slot) = self.graph.find(txid) else {
            return Vec::new();
        };
        let mut slots = self.graph.descendants(slot);
        slots.remove(&slot);
        self.sorted_entries(&slots)
    }

    fn sorted_entries(&self, slots: &Slots) -> Vec<&Entry> {
        let sorted = self.graph.sorted(slots).into_iter();
        sorted.map(|slot| self.graph.entry(slot)).collect()
    }

    /// Returns the outpoints whose coins [`Mempool::prepare`] will look up for a transaction:
    /// those that it spends and that no entry makes, sorted.
    #[must_use]
    pub fn wanted_coins(&self, transaction: &Transaction) -> Vec<OutPoint> {
        let outpoints = transaction.inputs().iter().map(|input| input.prevout);
        let mut wanted: Vec<_> = outpoints
            .filter(|outpoint| self.graph.find(&outpoint.txid).is_none())
            .collect();
        wanted.sort_unstable();
        wanted.dedup();
        wanted
    }

    /// Drains the event queue.
    #[must_use = "events that nobody reads are lost"]
    pub fn take_events(&mut self) -> Events {
        self.events.take()
    }

    /// Adds to a transaction's fee delta, saturating, and returns the new delta. The transaction need not be
    /// in the mempool.
    ///
    /// # Errors
    /// Too many transactions have a fee delta.
    pub fn prioritise(&mut self, txid: Txid, delta_sat: i64) -> Result<i64, TooManyFeeDeltas> {
        let known = self.fee_deltas.get(&txid);
        if known.is_none() && self.fee_deltas.len() >= MAX_FEE_DELTAS {
            return Err(TooManyFeeDeltas);
        }
        // Attack catalogue M14: repeated deltas saturate instead of overflowing.
        let sum = known.copied().unwrap_or(0).saturating_add(delta_sat);
        if sum == 0 {
            self.fee_deltas.remove(&txid);
        } else {
            self.fee_deltas.insert(txid, sum);
        }
        if let Some(slot) = self.graph.find(&txid) {
            self.graph.set_fee_delta(slot, sum);
        }
        self.touch();
        Ok(sum)
    }

    /// Returns the fee deltas by txid, in satoshis.
    #[must_use]
    pub fn fee_deltas(&self) -> &BTreeMap<Txid, i64> {
        &self.fee_deltas
    }

    /// Removes a transaction with its descendants, and returns what was removed. All of it is rejected until the next
    /// block, and so is the transaction if it is not here yet.
    pub fn drop_until_next_block(&mut self, txid: Txid) -> Vec<Txid> {
        let slots = self.graph.find(&txid).into_iter().collect();
        let removed = self.remove_with_descendants(slots, Removal::Evicted);
        let removed: Vec<Txid> = removed.iter().rev().map(Entry::txid).collect();
        self.dropped.extend(removed.iter().copied().chain([txid]));
        while self.dropped.len() > MAX_DROPPED {
            self.dropped.pop_first();
        }
        self.touch();
        removed
    }

    /// Returns the transactions that are rejected until the next block.
    #[must_use]
    pub fn dropped(&self) -> &BTreeSet<Txid> {
        &self.dropped
    }

    /// Removes entries and everything that depends on them.
    pub(crate) fn remove_with_descendants(&mut self, slots: Slots, reason: Removal) -> Vec<Entry> {
        let all = self.graph.with_descendants(slots);
        let mut sorted = self.graph.sorted(&all);
        sorted.reverse();
        sorted
            .into_iter()
            .map(|slot| self.remove_one(slot, reason))
            .collect()
    }

    /// Removes one entry, which has no descendants here or no ancestors.
    pub(crate) fn remove_one(&mut self, slot: Slot, reason: Removal) -> Entry {
        let entry = self.graph.remove(slot);
        self.emit_removed(&entry, reason);
        entry
    }

    pub(crate) fn emit_added(&mut self, slot: Slot) {
        let entry = self.graph.entry(slot);
        self.events.push(Event::Added {
            txid: entry.txid(),
            wtxid: entry.wtxid(),
            fee: entry.cost().fee,
            vsize: entry.cost().vsize,
        });
        self.touch();
    }

    /// Emits the event for an entry that was removed from the graph, and caches its script verification.
    pub(crate) fn emit_removed(&mut self, entry: &Entry, reason: Removal) {
        self.verified
            .remember(entry.wtxid(), entry.content.verified);
        self.events.push(Event::Removed {
            txid: entry.txid(),
            wtxid: entry.wtxid(),
            reason,
        });
        self.touch();
    }

    /// Notes that entries or tip changed.
    pub(crate) fn touch(&mut self) {
        self.generation += 1;
    }

    pub(crate) fn take_sequence(&mut self) -> u64 {
        self.next_sequence += 1;
        self.next_sequence
    }
}
