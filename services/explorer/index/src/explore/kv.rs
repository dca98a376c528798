//! Key-value stores and the outcomes of writes, as the bodies of the records API.

mod changes;
mod pending;
mod proof;
mod versions;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use futures_util::future::BoxFuture;
use synod_api::HashHex;
use synod_api::records::{
    PendingBatch, RecordState, RecordStore, RecordStorePage, RecordWrite, WriteOutcome,
};
use synod_primitives::Txid;
use synod_records::Outcome;

pub use changes::WatchPosition;
pub(crate) use pending::PendingStore;

use crate::kv::writer_name;
use crate::snapshot::Snapshot;
use crate::store::{Grant, StoreError, TxNumber};

/// Which writes a read includes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadPoint {
    /// Those in blocks and in the mempool.
    Latest,
    /// Those in blocks up to this height.
    Height(u32),
}

/// A store at a read point, for further reads from the same snapshot.
#[derive(Debug)]
pub struct OpenStore {
    /// Its name, owner and writers.
    pub body: RecordStore,
    /// The last block that is included.
    height: u32,
    pending: Arc<PendingStore>,
}

impl OpenStore {
    /// Returns whether the mempool has more writes than reads of this store include.
    pub fn has_more_pending(&self) -> bool {
        self.pending.is_truncated
    }

    /// Returns the store with its pending batches.
    pub fn details(&self) -> RecordStore {
        let mut details = self.body.clone();
        details.has_more_pending = self.has_more_pending();
        for write in &self.pending.writes {
            if !write.changes().is_empty() {
                details.pending.push(PendingBatch::new(
                    version_of(write.txid),
                    writer_name(&write.author),
                    write
                        .changes()
                        .iter()
                        .map(|change| change.key.clone())
                        .collect(),
                    write.checked_keys().map(str::to_owned).collect(),
                ));
            }
        }
        details
    }
}

type Read<'s, T> = BoxFuture<'s, Result<T, StoreError>>;

/// Returns the first transaction after a block.
fn end_of(height: u32) -> TxNumber {
    TxNumber::new(height + 1, 0)
}

fn version_of(txid: Txid) -> HashHex {
    HashHex::from_internal(txid.to_bytes())
}

/// # Errors
/// Each of them fails when the database does.
impl Snapshot {
    /// Finds a store.
    pub fn kv_store<'s>(
        &'s mut self,
        name: &'s str,
        point: ReadPoint,
    ) -> Read<'s, Option<OpenStore>> {
        Box::pin(async move {
            let height = match point {
                ReadPoint::Latest => self.tip.height,
                ReadPoint::Height(height) => height,
            };
            let grant = self.last_grant(name, height).await?;
            let pending = match point {
                ReadPoint::Latest => self.pending_store(name, grant).await?,
                ReadPoint::Height(_) => Arc::new(PendingStore::confirmed(grant)),
            };
            let body = pending.grant.as_ref().map(|it| self.store_body(it));
            Ok(body.map(|body| OpenStore {
                body,
                height,
                pending,
            }))
        })
    }

    /// Lists the stores whose names follow `after`, including pending ones. The cursor is the last name.
    pub fn kv_stores<'s>(&'s mut self, after: &'s str, limit: usize) -> Read<'s, RecordStorePage> {
        Box::pin(async move {
            let (pool, confirmed) = (
                Arc::clone(&self.pool),
                self.reader.kv_store_names(after, limit + 1).await?,
            );
            let next = |name: &str| Some(pool.writes.next_creation(format!("{name}\0"))?.store());
            let mut names: BTreeSet<&str> = confirmed.iter().map(String::as_str).collect();
            names.extend(std::iter::successors(next(after), |name| next(name)).take(limit + 1));
            let has_more = names.len() > limit;
            let names: Vec<&str> = names.into_iter().take(limit).collect();
            let grants = self
                .reader
                .kv_grants(&names, end_of(self.tip.height))
                .await?;
            let mut grants: HashMap<String, Grant> = grants
                .into_iter()
                .map(|it| (it.store.clone(), it))
                .collect();
            let mut items = Vec::new();
            for name in &names {
                let store = self.pending_store(name, grants.remove(*name)).await?;
                items.extend(store.grant.as_ref().map(|it| self.store_body(it)));
            }
            let next_cursor = names.last().filter(|_| has_more).map(ToString::to_string);
            Ok(RecordStorePage { items, next_cursor })
        })
    }

    /// Finds the write of a transaction of the active chain or the mempool.
    pub fn kv_write(&mut self, txid: Txid) -> Read<'_, Option<RecordWrite>> {
        Box::pin(async move {
            let pending = self.pool.get(&txid).and_then(|it| it.write.clone());
            let (store, author, outcome, number) = if let Some(write) = pending {
                let outcome = self.pending_outcome(&write).await?;
                (
                    write.store().to_owned(),
                    write.author.clone(),
                    outcome,
                    None,
                )
            } else if let Some(number) = self.reader.number_of(txid).await?
                && let Some(row) = self.reader.kv_write(number).await?
            {
                (row.store, row.author, row.outcome, Some(number))
            } else {
                return Ok(None);
            };
            Ok(Some(RecordWrite {
                version: version_of(txid),
                store,
                writer: writer_name(&author),
                outcome: match outcome {
                    Outcome::Applied => WriteOutcome::Applied,
                    Outcome::Conflict => WriteOutcome::Conflict,
                    Outcome::Unauthorized => WriteOutcome::Unauthorized,
                    Outcome::NoStore => WriteOutcome::NoStore,
                    Outcome::StoreExists => WriteOutcome::StoreExists,
                },
                state: self.record_state(number),
                height: number.map(TxNumber::height),
            }))
        })
    }

    async fn last_grant(&mut self, name: &str, height: u32) -> Result<Option<Grant>, StoreError> {
        Ok(self.reader.kv_grants(&[name], end_of(height)).await?.pop())
    }

    fn store_body(&self, grant: &Grant) -> RecordStore {
        let writers = grant.access.writers.iter();
        RecordStore {
            name: grant.store.clone(),
            owner: writer_name(&grant.access.owner),
            writers: writers.map(|it| writer_name(it)).collect(),
            version: version_of(grant.txid),
            state: self.record_state(grant.number),
            pending: Vec::new(),
            has_more_pending: false,
        }
    }

    fn record_state(&self, number: Option<TxNumber>) -> RecordState {
        match number {
            None => RecordState::Pending,
            Some(it) if Some(it.height()) <= self.pool.final_height => RecordState::Final,
            Some(_) => RecordState::Confirmed,
        }
    }
}
