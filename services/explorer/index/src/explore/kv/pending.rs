//! The pending state of a store: the mempool's writes, applied over the confirmed state.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use synod_primitives::Txid;
use synod_records::{Change, Outcome};

use crate::kv::KvWrite;
use crate::pool::PoolView;
use crate::snapshot::Snapshot;
use crate::store::{Grant, StoreError};

/// The most writes, conditions and changes, together, that are applied to one store. Later ones appear once earlier ones
/// are confirmed. The owner's grants are exempt, so that a writer cannot hide its removal.
const MAX_OPERATIONS: usize = 20_000;

/// A pending version: a write, and the position of the change in it.
#[derive(Debug)]
pub(super) struct PendingVersion(pub(super) Arc<KvWrite>, usize);

impl PendingVersion {
    pub(super) fn change(&self) -> &Change {
        &self.0.changes()[self.1]
    }
}

/// A store after the mempool's writes.
#[derive(Debug, Default)]
pub(crate) struct PendingStore {
    /// The last grant, confirmed or pending; `None` if there is no such store.
    pub(super) grant: Option<Grant>,
    /// The pending versions of each key, oldest first.
    pub(super) versions: BTreeMap<String, Vec<PendingVersion>>,
    outcomes: HashMap<Txid, Outcome>,
    /// The writes in the order in which they were decided.
    pub(super) writes: Vec<Arc<KvWrite>>,
    /// Whether [`MAX_OPERATIONS`] has excluded any.
    pub(super) is_truncated: bool,
}

impl PendingStore {
    /// A store without pending writes.
    pub(super) fn confirmed(grant: Option<Grant>) -> Self {
        Self {
            grant,
            ..Self::default()
        }
    }

    /// Decides on the next write, given the confirmed versions of the keys that it checks.
    fn decide(&self, write: &KvWrite, confirmed: &HashMap<String, Txid>) -> Outcome {
        let version_of = |key: &str| match self.versions.get(key).and_then(|it| it.last()) {
            Some(last) => last.change().value.as_ref().map(|_| last.0.txid.to_bytes()),
            None => confirmed.get(key).map(|it| it.to_bytes()),
        };
        let access = self.grant.as_ref().map(|it| &it.access);
        write.payload.outcome(&write.author, access, version_of)
    }

    fn apply(&mut self, write: &Arc<KvWrite>, confirmed: &HashMap<String, Txid>) {
        let outcome = self.decide(write, confirmed);
        self.outcomes.insert(write.txid, outcome);
        if outcome != Outcome::Applied {
            return;
        }
        if let Some(access) = write.grant() {
            self.grant = Some(Grant {
                store: write.store().to_owned(),
                access,
                txid: write.txid,
                number: None,
            });
        }
        for (index, change) in write.changes().iter().enumerate() {
            let versions = self.versions.entry(change.key.clone()).or_default();
            versions.push(PendingVersion(Arc::clone(write), index));
        }
    }
}

impl Snapshot {
    /// Applies the mempool's writes to a store, whose last confirmed grant is given.
    pub(super) async fn pending_store(
        &mut self,
        name: &str,
        grant: Option<Grant>,
    ) -> Result<Arc<PendingStore>, StoreError> {
        let known = self.pool.writes.applied().get(name).cloned();
        if let Some(known) = known {
            return Ok(known);
        }
        let (txids, is_truncated) = candidates(&self.pool, name, grant.as_ref());
        let writes = parents_first(&self.pool, &txids);
        let mut store = PendingStore::confirmed(grant);
        if writes.is_empty() {
            return Ok(Arc::new(store));
        }
        let keys: BTreeSet<&str> = writes.iter().flat_map(|it| it.checked_keys()).collect();
        let keys = Vec::from_iter(keys);
        let confirmed = self.reader.kv_current_versions(name, &keys).await?;
        writes.iter().for_each(|it| store.apply(it, &confirmed));
        store.writes = writes;
        store.is_truncated = is_truncated;
        let store = Arc::new(store);
        let mut applied = self.pool.writes.applied();
        applied.insert(name.to_owned(), Arc::clone(&store));
        Ok(store)
    }

    /// Returns the provisional outcome of a write in the mempool.
    pub(super) async fn pending_outcome(&mut self, write: &KvWrite) -> Result<Outcome, StoreError> {
        let name = write.store();
        let grant = self.last_grant(name, self.tip.height).await?;
        let store = self.pending_store(name, grant).await?;
        if let Some(outcome) = store.outcomes.get(&write.txid) {
            return Ok(*outcome);
        }
        // It is an outsider's, or past the limit.
        let keys: Vec<&str> = write.checked_keys().collect();
        let confirmed = self.reader.kv_current_versions(name, &keys).await?;
        Ok(store.decide(write, &confirmed))
    }
}

/// Lists by arrival the writes of the owner, and of the writers that the owner has named in a block or in the mempool.
/// Also returns whether the list is truncated.
fn candidates(pool: &PoolView, name: &str, grant: Option<&Grant>) -> (Vec<Txid>, bool) {
    let creation = || {
        let first = pool.writes.next_creation(name.to_owned());
        first.filter(|it| it.store() == name)?.grant()
    };
    let Some(access) = grant.map(|it| it.access.clone()).or_else(creation) else {
        return (Vec::new(), false);
    };
    let writes_of = |author: &[u8]| pool.writes.by(name, author).take(MAX_OPERATIONS);
    let grants = writes_of(&access.owner).filter_map(|(_, it)| it.grant());
    let mut authors: BTreeSet<Vec<u8>> = grants.flat_map(|it| it.writers).collect();
    authors.extend(access.writers.into_iter().chain([access.owner.clone()]));
    let mut writes: Vec<_> = authors.iter().flat_map(|it| writes_of(it)).collect();
    writes.sort_unstable_by_key(|(arrival, _)| **arrival);
    let mut operations = 0;
    let fitting = writes.into_iter().filter(|(_, write)| {
        operations += 1 + write.payload.conditions().len() + write.changes().len();
        operations <= MAX_OPERATIONS || (write.author == access.owner && write.changes().is_empty())
    });
    let txids = fitting.map(|(_, write)| write.txid).collect();
    (txids, operations > MAX_OPERATIONS)
}

/// Keeps the order of writes, except that each follows its ancestors. A reorganization returns parents to the mempool after
/// their children have arrived.
fn parents_first(pool: &PoolView, txids: &[Txid]) -> Vec<Arc<KvWrite>> {
    let wanted: HashSet<&Txid> = txids.iter().collect();
    let (mut ordered, mut visited) = (Vec::new(), HashSet::new());
    // Each transaction is on the stack twice: to visit its parents, and then to be listed.
    let mut stack: Vec<(Txid, bool)> = txids.iter().rev().map(|txid| (*txid, false)).collect();
    while let Some((txid, has_parents_listed)) = stack.pop() {
        let Some(entry) = pool.get(&txid) else {
            continue;
        };
        if has_parents_listed {
            ordered.extend(entry.write.clone().filter(|_| wanted.contains(&txid)));
        } else if visited.insert(txid) {
            stack.push((txid, true));
            let inputs = entry.transaction.inputs().iter();
            stack.extend(inputs.map(|input| (input.prevout.txid, false)));
        }
    }
    ordered
}
