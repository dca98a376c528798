//! Refuses a write that would be ignored, so that it costs no fee.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use synod_api::{
    HashHex,
    records::{
        Consistency, RecordListQuery, RecordPage, RecordQuery, RecordState, StoreDetails,
        StoreQuery, WriteOutcome,
    },
};
use synod_records::{Access, Outcome, Payload};
use synod_wallet_offline::exit::{Exit, Failure};

use super::{Writing, order::EarlierWrites, request::version, scripts, writer};

/// What a write that is not refused does next.
pub(super) enum Step {
    Send,
    /// It is checked again once these are in blocks.
    Wait(EarlierWrites),
}

impl Writing<'_> {
    /// Checks the write. `has_waited` means that all that was pending at its start, and must precede it, is in blocks.
    pub(super) fn next_step(&mut self, has_waited: bool) -> BoxFuture<'_, Result<Step, Failure>> {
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
                    (_, Some(details)) if details.store.state == RecordState::Pending => {
                        return Ok(Step::Wait(EarlierWrites::grant(details.store.version)));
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
            self.apply_edit(&details.store).await?;
            Ok(self
                .earlier_writes(&details, has_waited)?
                .map_or(Step::Send, Step::Wait))
        })
    }

    pub(super) async fn read_store(&self) -> Result<Option<StoreDetails>, Failure> {
        let mut query = StoreQuery::default();
        query.pending = Some(true);
        found(self.explorer.read_store(self.store(), "", &query).await)
    }

    /// Refuses to wait for finality under an engine without it. A final store saves the request.
    async fn check_finality(&self, details: Option<&StoreDetails>) -> Result<(), Failure> {
        if self.wait != RecordState::Final
            || details.is_some_and(|details| details.store.state == RecordState::Final)
        {
            return Ok(());
        }
        match self
            .explorer
            .record_write(HashHex::from_bytes([0; 32]), self.wait, 0)
            .await
        {
            Err(error) if error.code() == "engine-without-finality" => {
                let message = "this network's engine makes no block final; wait for `confirmed`";
                Err(Failure::new(Exit::Refused, "no-finality", message))
            }
            _ => Ok(()),
        }
    }

    /// Waits until the explorer has all that the network has committed; `false` under an engine that cannot confirm that.
    async fn catch_up(&self) -> Result<bool, Failure> {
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
            Err(error) if matches!(error.exit(), Exit::Unreachable | Exit::Timeout) => Err(error),
            Err(_) => Ok(false),
        }
    }

    /// Returns what the write would do to a store whose keys are read with a consistency.
    async fn predict(
        &self,
        details: Option<&StoreDetails>,
        consistency: Consistency,
    ) -> Result<WriteOutcome, Failure> {
        let store = details.map(|details| &details.store);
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

    pub(super) fn refusal(&self, outcome: WriteOutcome) -> Failure {
        let store = self.store();
        let refused = |code, message: String| Failure::new(Exit::Refused, code, message);
        match (outcome, &self.payload) {
            (WriteOutcome::NoStore, _) => Failure::new(
                Exit::NotFound,
                "store-not-found",
                format!("store '{store}' not found"),
            ),
            (WriteOutcome::StoreExists, _) => {
                refused("store-exists", format!("store '{store}' already exists"))
            }
            (WriteOutcome::Unauthorized, Payload::SetWriters { .. }) => refused(
                "not-owner",
                format!("only the owner of store '{store}' can change its writers"),
            ),
            (WriteOutcome::Unauthorized, _) => {
                let address = writer(self.wallet)
                    .map(|address| address.to_string())
                    .unwrap_or_default();
                refused(
                    "not-a-writer",
                    format!("{address} is not a writer of store '{store}'; its owner can add it"),
                )
            }
            (_, Payload::SetWriters { .. }) => refused(
                "record-conflict",
                format!(
                    "store '{store}' does not have the expected version, so its writers were not changed"
                ),
            ),
            (WriteOutcome::Conflict | WriteOutcome::Applied, _) => refused(
                "record-conflict",
                "a key does not have the expected version, so nothing was changed; read it again"
                    .to_owned(),
            ),
        }
    }
}

/// Converts a missing store, key or write to `None`.
pub(super) fn found<T>(response: Result<T, Failure>) -> Result<Option<T>, Failure> {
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
