//! The current versions of keys, and the history of one key.

use std::collections::BTreeMap;

use synod_api::records::{Record, RecordPage, RecordState};
use synod_primitives::{Txid, hex};

use super::pending::PendingVersion;
use super::{OpenStore, Read, end_of, version_of};
use crate::kv::writer_name;
use crate::snapshot::Snapshot;
use crate::store::{KeyRange, StoreError, VersionRow};

/// A page ends once its values have more bytes.
pub(super) const PAGE_BYTES: usize = 1_000_000;

/// A version whose value may not be loaded yet.
pub(super) enum Version<'p> {
    Pending(&'p PendingVersion),
    Confirmed(VersionRow),
}

/// # Errors
/// Each of them fails when the database does.
impl Snapshot {
    /// Finds the current version of a key; `None` if it is absent.
    pub fn kv_record<'s>(
        &'s mut self,
        store: &'s OpenStore,
        key: &'s str,
    ) -> Read<'s, Option<Record>> {
        Box::pin(async move {
            let name = store.body.name.as_str();
            let version = match store.pending.versions.get(key).and_then(|it| it.last()) {
                Some(pending) => Version::Pending(pending),
                None => {
                    let rows = self.reader.kv_history((name, key), end_of(store.height), 1);
                    let Some(row) = rows.await?.pop() else {
                        return Ok(None);
                    };
                    Version::Confirmed(row)
                }
            };
            let record = self.record(name, version).await?;
            Ok(record.value.is_some().then_some(record))
        })
    }

    /// Lists the keys with a prefix that follow `after`. The cursor is the last key in hex.
    pub fn kv_records<'s>(
        &'s mut self,
        store: &'s OpenStore,
        prefix: &'s str,
        after: Option<&'s str>,
        limit: usize,
    ) -> Read<'s, RecordPage> {
        Box::pin(async move {
            let (name, range) = (store.body.name.as_str(), KeyRange::new(prefix, after));
            let (mut versions, mut deleted) = (BTreeMap::new(), 0);
            for (key, pending) in store.pending.versions.range(range.from.clone()..) {
                if !range.ends_after(key) || versions.len() > limit {
                    break;
                }
                match pending.last().filter(|it| it.change().value.is_some()) {
                    Some(last) => drop(versions.insert(key.clone(), Version::Pending(last))),
                    None => deleted += 1,
                }
            }
            // Each pending deletion may hide one row.
            let (keys, bound, wanted) = ((name, &range), end_of(store.height), limit + 1 + deleted);
            let mut rows = self.reader.kv_unchanged_since(keys, bound, wanted).await?;
            if store.height < self.tip.height {
                rows.extend(self.reader.kv_replaced_since(keys, bound, wanted).await?);
            }
            for row in rows {
                if !store.pending.versions.contains_key(&row.key) {
                    versions.insert(row.key.clone(), Version::Confirmed(row));
                }
            }
            let versions = versions.into_values().collect();
            self.record_page(name, versions, limit, |last| {
                hex::encode(last.key.as_bytes())
            })
            .await
        })
    }

    /// Lists the keys of the last `limit` deletions that are still absent, the newest first.
    pub async fn kv_deleted_keys(
        &mut self,
        store: &OpenStore,
        limit: usize,
    ) -> Result<Vec<String>, StoreError> {
        let confirmed = self.reader.kv_deleted_keys(&store.body.name, limit).await?;
        let (pending, mut keys) = (&store.pending.versions, Vec::new());
        for (key, versions) in pending {
            if versions
                .last()
                .is_some_and(|it| it.change().value.is_none())
            {
                keys.push(key.clone());
            }
        }
        keys.truncate(limit);
        for key in confirmed {
            if keys.len() < limit && !pending.contains_key(&key) && !keys.contains(&key) {
                keys.push(key);
            }
        }
        Ok(keys)
    }

    /// Lists the versions of a key that are older than `before`, newest first; `None` if that write is gone. The cursor is
    /// the last version.
    pub fn kv_history<'s>(
        &'s mut self,
        store: &'s OpenStore,
        key: &'s str,
        before: Option<Txid>,
        limit: usize,
    ) -> Read<'s, Option<RecordPage>> {
        Box::pin(async move {
            let (name, mut bound) = (store.body.name.as_str(), end_of(store.height));
            let mut pending = store
                .pending
                .versions
                .get(key)
                .map_or(&[][..], Vec::as_slice);
            if let Some(txid) = before {
                if let Some(index) = pending.iter().position(|it| it.0.txid == txid) {
                    pending = &pending[..index];
                } else if let Some(number) = self.reader.number_of(txid).await? {
                    (pending, bound) = (&[], bound.min(number));
                } else {
                    return Ok(None);
                }
            }
            let rows = self
                .reader
                .kv_history((name, key), bound, limit + 1)
                .await?;
            let mut versions = Vec::from_iter(pending.iter().rev().map(Version::Pending));
            versions.extend(rows.into_iter().map(Version::Confirmed));
            let page = self.record_page(name, versions, limit, |last| last.version.to_string());
            page.await.map(Some)
        })
    }

    /// Loads as many of the versions as fit a page.
    async fn record_page(
        &mut self,
        store: &str,
        versions: Vec<Version<'_>>,
        limit: usize,
        cursor_of: fn(&Record) -> String,
    ) -> Result<RecordPage, StoreError> {
        let (mut items, mut next_cursor, mut bytes) = (Vec::new(), None, 0);
        for version in versions {
            if items.len() == limit || bytes > PAGE_BYTES {
                next_cursor = items.last().map(cursor_of);
                break;
            }
            let record = self.record(store, version).await?;
            bytes += record.value.as_ref().map_or(0, String::len);
            items.push(record);
        }
        Ok(RecordPage { items, next_cursor })
    }

    pub(super) async fn record(
        &mut self,
        store: &str,
        version: Version<'_>,
    ) -> Result<Record, StoreError> {
        Ok(match version {
            Version::Pending(pending) => Record {
                store: store.to_owned(),
                key: pending.change().key.clone(),
                value: pending.change().value.clone(),
                version: version_of(pending.0.txid),
                writer: writer_name(&pending.0.author),
                state: RecordState::Pending,
                height: None,
                time: None,
                proof: None,
            },
            Version::Confirmed(mut row) => Record {
                store: store.to_owned(),
                value: self.reader.kv_value(store, &mut row).await?,
                key: row.key,
                version: version_of(row.txid),
                writer: writer_name(&row.author),
                state: self.record_state(Some(row.number)),
                height: Some(row.number.height()),
                time: Some(row.time.into()),
                proof: None,
            },
        })
    }
}
