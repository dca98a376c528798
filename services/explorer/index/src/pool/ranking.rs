//! Ranks the mempool as a block template does, by ancestor fee rate.
//!
//! A cluster is a set of transactions that are connected by spending. Ranks depend only on the own cluster, so a change
//! ranks only the clusters that it touches.

use std::cmp::Ordering;
use std::collections::{BinaryHeap, HashSet};

use synod_primitives::Txid;

use super::derived::{Changes, Update};
use super::sharded::SharedMap;
use super::{PoolEntry, PoolView};

/// What decides the order. Choosing a package can raise the rate of a relative, which must still follow it; so this names
/// the worst package of the cluster so far, and counts the transactions since.
#[derive(Clone, Copy, Debug)]
struct Rank {
    rate: f64,
    arrival: u64,
    step: u32,
}

impl Rank {
    /// Orders the best first.
    fn order(&self, other: &Self) -> Ordering {
        let by_age = (self.arrival, self.step).cmp(&(other.arrival, other.step));
        other.rate.total_cmp(&self.rate).then(by_age)
    }
}

/// A transaction in the ranking, with what a projection needs of it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ranked {
    rank: Rank,
    pub(super) txid: Txid,
    /// Of its package, in sat/vB.
    pub(super) rate: f64,
    pub(super) fee_sat: i64,
    pub(super) size: u32,
    pub(super) vsize: u32,
    /// Whether it is in one package with the transaction before it.
    pub(super) continues_package: bool,
}

/// All transactions, as a miner with unlimited space would take them.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    pub(super) transactions: Vec<Ranked>,
    ranks: SharedMap<Txid, Rank>,
}

impl Ranking {
    /// Finds a transaction in [`Self::transactions`].
    pub(super) fn index_of(&self, txid: &Txid) -> Option<usize> {
        let rank = self.ranks.get(txid)?;
        self.transactions
            .binary_search_by(|it| it.rank.order(rank))
            .ok()
    }
}

impl Update for Ranking {
    fn updated(&self, view: &PoolView, changes: &Changes<'_>) -> Self {
        let fresh = Selection::new(view, &touched_clusters(view, changes)).rank();
        let (mut ranks, mut outdated) = (self.ranks.clone(), Vec::new());
        for entry in &changes.removed {
            let txid = entry.transaction.txid();
            outdated.extend(self.index_of(&txid));
            ranks.remove(&txid);
        }
        for new in &fresh {
            outdated.extend(self.index_of(&new.txid));
            ranks.insert(new.txid, new.rank);
        }
        outdated.sort_unstable();
        outdated.dedup();
        let mut outdated = outdated.into_iter().peekable();
        let mut fresh = fresh.into_iter().peekable();
        let mut transactions = Vec::with_capacity(view.len());
        for (index, old) in self.transactions.iter().enumerate() {
            if outdated.next_if_eq(&index).is_none() {
                while let Some(new) = fresh.next_if(|new| new.rank.order(&old.rank).is_lt()) {
                    transactions.push(new);
                }
                transactions.push(*old);
            }
        }
        transactions.extend(fresh);
        Self {
            transactions,
            ranks,
        }
    }
}

/// Lists the transactions of the clusters that have gained or lost one.
fn touched_clusters<'v>(view: &'v PoolView, changes: &Changes<'_>) -> Vec<&'v PoolEntry> {
    let add_neighbors = |entry: &PoolEntry, waiting: &mut Vec<Txid>| {
        let transaction = &entry.transaction;
        waiting.extend(transaction.inputs().iter().map(|input| input.prevout.txid));
        for (vout, _) in (0..).zip(transaction.outputs()) {
            waiting.extend(view.spender(&transaction.outpoint(vout)).map(|it| it.0));
        }
    };
    let mut waiting = Vec::from_iter(changes.added.iter().map(|it| it.transaction.txid()));
    for entry in &changes.removed {
        add_neighbors(entry, &mut waiting);
    }
    let (mut found, mut seen): (Vec<&PoolEntry>, _) = (Vec::new(), HashSet::new());
    while let Some(txid) = waiting.pop() {
        if let Some(entry) = view.get(&txid)
            && seen.insert(txid)
        {
            add_neighbors(entry, &mut waiting);
            found.push(entry);
        }
    }
    found
}

/// A transaction waiting for its turn, with the rate of its package when it was put in.
struct Candidate {
    rate: f64,
    arrival: u64,
    txid: Txid,
}

impl PartialEq for Candidate {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Candidate {}

impl PartialOrd for Candidate {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Candidate {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rate
            .total_cmp(&other.rate)
            .then(other.arrival.cmp(&self.arrival))
    }
}

/// Selects the packages of whole clusters, the best first.
struct Selection<'v> {
    view: &'v PoolView,
    /// Has every remaining transaction at its current rate, and may have it at earlier rates too.
    heap: BinaryHeap<Candidate>,
    chosen: HashSet<Txid>,
}

/// A transaction with its ancestors that are not chosen yet.
struct Package<'v> {
    /// Parents first.
    members: Vec<&'v PoolEntry>,
    rate: f64,
}

impl<'v> Selection<'v> {
    fn new(view: &'v PoolView, entries: &[&PoolEntry]) -> Self {
        let mut selection = Self {
            view,
            heap: BinaryHeap::with_capacity(entries.len()),
            chosen: HashSet::with_capacity(entries.len()),
        };
        for entry in entries {
            selection.enqueue(entry);
        }
        selection
    }

    fn enqueue(&mut self, entry: &PoolEntry) {
        let txid = entry.transaction.txid();
        let (rate, arrival) = (self.package(txid).rate, entry.arrival);
        self.heap.push(Candidate {
            rate,
            arrival,
            txid,
        });
    }

    fn rank(mut self) -> Vec<Ranked> {
        let mut ranked = Vec::with_capacity(self.heap.len());
        let mut next = Rank {
            rate: f64::INFINITY,
            arrival: 0,
            step: 0,
        };
        while let Some(candidate) = self.heap.pop() {
            let Package { members, rate } = self.package(candidate.txid);
            if members.is_empty() || rate.total_cmp(&candidate.rate).is_ne() {
                continue;
            }
            self.choose(&members);
            let own = Rank {
                rate,
                arrival: candidate.arrival,
                step: 0,
            };
            if own.order(&next).is_gt() {
                next = own;
            }
            for (position, entry) in members.into_iter().enumerate() {
                ranked.push(Ranked {
                    rank: next,
                    txid: entry.transaction.txid(),
                    rate,
                    fee_sat: entry.fee_sat,
                    size: u32::try_from(entry.transaction.size()).unwrap_or(u32::MAX),
                    vsize: u32::try_from(entry.vsize()).unwrap_or(u32::MAX),
                    continues_package: position > 0,
                });
                next.step += 1;
            }
        }
        ranked
    }

    /// Marks a package as chosen, which changes the rates of all its descendants.
    fn choose(&mut self, members: &[&PoolEntry]) {
        let txids = members.iter().map(|entry| entry.transaction.txid());
        self.chosen.extend(txids.clone());
        let (view, mut seen) = (self.view, HashSet::new());
        for descendant in txids.flat_map(|txid| view.descendants(txid)) {
            let txid = descendant.transaction.txid();
            if !self.chosen.contains(&txid) && seen.insert(txid) {
                self.enqueue(&descendant);
            }
        }
    }

    fn package(&self, txid: Txid) -> Package<'v> {
        let mut members: Vec<&'v PoolEntry> = Vec::new();
        let mut seen = HashSet::new();
        // In depth-first postorder, because a reorganization returns parents after their children have arrived.
        let mut stack = vec![(txid, false)];
        while let Some((txid, is_expanded)) = stack.pop() {
            let Some(entry) = self.view.get(&txid) else {
                continue;
            };
            if is_expanded {
                members.push(entry);
            } else if !self.chosen.contains(&txid) && seen.insert(txid) {
                stack.push((txid, true));
                let inputs = entry.transaction.inputs().iter();
                stack.extend(inputs.map(|input| (input.prevout.txid, false)));
            }
        }
        let fees_sat: i64 = members.iter().map(|entry| entry.fee_sat).sum();
        let vsize: u64 = members.iter().map(|entry| entry.vsize()).sum();
        let rate = fees_sat as f64 / vsize.max(1) as f64;
        Package { members, rate }
    }
}
