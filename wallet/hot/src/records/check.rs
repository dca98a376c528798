//! Refuses a write that would be ignored, so that it costs no fee.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use synod_api::{
    HashHex,
    records::{
        Consistency, RecordListQuery, RecordPage, RecordQuery, RecordState, RecordStore,
        StoreQuery, WriteOutcome,
    },
};
use synod_records::{Access, Outcome, Payload};

use super::{RecordError, Writing, order::EarlierWrites, request::version, scripts, writer};
use crate::explorer::ReadError;

/// What a write that is not refused does next.
pub(super) enum Step {
    Send,
    /// It is checked again once these are in blocks.
    Wait(EarlierWrites),
}

impl Writing<'_> {
    /// Checks the write. `has_waited` means that all that was pending at its start, and must precede it, is in blocks.
    pub(super) fn next_step(
        &mut self,
        has_waited: bool,
    ) -> BoxFuture<'_, Result<Step, RecordError>> {
        Box::pin(async move {
            self.pin_writers().await?;
            let mut details = match self.prefetched.take() {
                Some(details) => details?,
                None => self.read_store().await?,
            };
            self.check_finality(details.as_ref()).await?;
            let mut outcome = self.predict(details.as_ref(), Consistency::Latest).await?;
            // Correctness: a refusal is a read. Where reads can be linearizable, it must not rest on stale or uncommitted state.
            if outcome != WriteOutcome::Applied && self.catch_up().await? {
                details = self.read_store().await?;
                let consistency = match (self.wait, &details) {
                    (RecordState::Pending, _) => Consistency::Latest,
                    (_, Some(details)) if details.state == RecordState::Pending => {
                        return Ok(Step::Wait(EarlierWrites::grant(details.version)));
                    }
                    _ => Consistency::Confirmed,
                };
                outcome = self.predict(details.as_ref(), consistency).await?;
            }
            if outcome != WriteOutcome::Applied {
                return Err(self.refusal(outcome));
            }
            let Some(details) = details else {
                return Ok(Step::Send);
            };
            self.apply_edit(&details).await?;
            Ok(self
                .earlier_writes(&details, has_waited)?
                .map_or(Step::Send, Step::Wait))
        })
    }

    pub(super) async fn read_store(&self) -> Result<Option<RecordStore>, RecordError> {
        let mut query = StoreQuery::default();
        query.pending = Some(true);
        Ok(found(
            self.explorer.read_store(self.store(), "", &query).await,
        )?)
    }

    /// Refuses to wait for finality under an engine without it. A final store saves the request.
    async fn check_finality(&self, details: Option<&RecordStore>) -> Result<(), RecordError> {
        if self.wait != RecordState::Final
            || details.is_some_and(|details| details.state == RecordState::Final)
        {
            return Ok(());
        }
        match self
            .explorer
            .record_write(HashHex::from_bytes([0; 32]), self.wait, 0)
            .await
        {
            Err(error) if error.code() == "engine-without-finality" => Err(RecordError::NoFinality),
            _ => Ok(()),
        }
    }

    /// Waits until the explorer has all that the network has committed; `false` under an engine that cannot confirm that.
    async fn catch_up(&self) -> Result<bool, RecordError> {
        let query = RecordListQuery {
            consistency: Some(Consistency::Linearizable),
            limit: Some(1),
            ..RecordListQuery::default()
        };
        match found::<RecordPage>(
            self.explorer
                .read_store(self.store(), "/records", &query)
                .await,
        ) {
            Ok(_) => Ok(true),
            Err(error) if error.is_transient() => Err(error.into()),
            Err(_) => Ok(false),
        }
    }

    /// Returns what the write would do to a store whose keys are read with a consistency.
    async fn predict(
        &self,
        store: Option<&RecordStore>,
        consistency: Consistency,
    ) -> Result<WriteOutcome, RecordError> {
        let access = match store {
            Some(store) => Some(Access {
                owner: scripts(std::slice::from_ref(&store.owner))?.concat(),
                writers: scripts(&store.writers)?,
            }),
            None => None,
        };
        let mut versions = BTreeMap::new();
        for condition in self.payload.conditions() {
            let query = RecordQuery {
                key: condition.key.clone(),
                consistency: Some(consistency),
                proof: None,
            };
            let record = found(self.explorer.record(self.store(), &query).await)?;
            versions.extend(record.map(|record| (record.key, version(record.version))));
        }
        let author = writer(self.wallet)?.script_pubkey();
        let is_stale = store
            .zip(self.edit.if_version)
            .is_some_and(|(store, expected)| store.version != expected);
        let outcome = self
            .payload
            .outcome(author.as_bytes(), access.as_ref(), |key| {
                versions.get(key).copied()
            });
        Ok(match outcome {
            Outcome::Applied if !is_stale => WriteOutcome::Applied,
            Outcome::Applied | Outcome::Conflict => WriteOutcome::Conflict,
            Outcome::Unauthorized => WriteOutcome::Unauthorized,
            Outcome::NoStore => WriteOutcome::NoStore,
            Outcome::StoreExists => WriteOutcome::StoreExists,
        })
    }

    pub(super) fn refusal(&self, outcome: WriteOutcome) -> RecordError {
        let store = self.store().to_owned();
        match (outcome, &self.payload) {
            (WriteOutcome::NoStore, _) => RecordError::NoStore(store),
            (WriteOutcome::StoreExists, _) => RecordError::StoreExists(store),
            (WriteOutcome::Unauthorized, Payload::SetWriters { .. }) => {
                RecordError::NotOwner(store)
            }
            (WriteOutcome::Unauthorized, _) => {
                let address = writer(self.wallet)
                    .map(|address| address.to_string())
                    .unwrap_or_default();
                RecordError::NotAWriter { address, store }
            }
            (_, Payload::SetWriters { .. }) => RecordError::StoreConflict(store),
            (WriteOutcome::Conflict | WriteOutcome::Applied, _) => RecordError::KeyConflict,
        }
    }
}

/// Converts a missing store, key or write to `None`.
pub(super) fn found<T>(response: Result<T, ReadError>) -> Result<Option<T>, ReadError> {
    match response {
        Err(error)
            if matches!(
                error.code(),
                "store-not-found" | "record-not-found" | "write-not-found"
            ) =>
        {
            Ok(None)
        }
        response => response.map(Some),
    }
}
