//! Keeps a write behind the pending writes of other wallets.
//!
//! A block can have unrelated transactions in any order. So where the order matters, a write is sent only once the earlier
//! ones are in blocks. The wallet's own writes are ordered by its marker.

use std::collections::HashSet;

use synod_api::{
    HashHex,
    records::{PendingBatch, RecordState, RecordStore, WriteOutcome},
};
use synod_records::Payload;

use super::{RecordError, Writing, check::found, scripts, writer};

/// The longest poll for an earlier write. One that was replaced just before the poll is noticed only at its end.
const MAX_POLL_MS: u64 = 2000;

/// Pending writes that need their blocks first.
pub(super) struct EarlierWrites {
    /// The creation of the store, or the last change of its writers.
    grant: Option<HashHex>,
    batches: Vec<HashHex>,
    /// Whether no other pending write needs one.
    is_complete: bool,
}

impl EarlierWrites {
    pub(super) fn grant(version: HashHex) -> Self {
        Self {
            grant: Some(version),
            batches: Vec::new(),
            is_complete: false,
        }
    }
}

impl Writing<'_> {
    /// Returns the pending writes that this one must not overtake, if there are any.
    pub(super) fn earlier_writes(
        &self,
        store: &RecordStore,
        has_waited: bool,
    ) -> Result<Option<EarlierWrites>, RecordError> {
        let author = writer(self.wallet)?.to_string();
        let grant =
            (store.state == RecordState::Pending && store.owner != author).then_some(store.version);
        // What arrived during a wait is concurrent, and waiting for it too could starve the write. But a condition that is
        // reported to hold before its block must not depend on the order in that block.
        let is_provisional =
            self.wait == RecordState::Pending && !self.payload.conditions().is_empty();
        let batches = if self.edit.force || (has_waited && !is_provisional) {
            Vec::new()
        } else if store.has_more_pending {
            store.pending.iter().map(|batch| batch.version).collect()
        } else {
            conflicting(&self.payload, &author, &store.pending)
        };
        Ok(
            (grant.is_some() || !batches.is_empty()).then_some(EarlierWrites {
                grant,
                batches,
                is_complete: !store.has_more_pending,
            }),
        )
    }

    /// Waits for the blocks of earlier writes; returns `false` if there may be others, such as a fee bump of one.
    pub(super) async fn wait_for(
        &self,
        earlier: &EarlierWrites,
        deadline: impl Future<Output = ()>,
    ) -> Result<bool, RecordError> {
        let mut deadline = std::pin::pin!(deadline);
        for version in [earlier.grant.as_slice(), earlier.batches.as_slice()].concat() {
            let is_confirmed = tokio::select! {
                is_confirmed = self.confirmation(version) => is_confirmed?,
                () = &mut deadline => return Err(self.still_pending(version, earlier.grant == Some(version))),
            };
            if !is_confirmed {
                return Ok(false);
            }
        }
        Ok(earlier.is_complete)
    }

    /// Waits until a write has left the mempool or its writer is removed; returns whether it is in a block.
    async fn confirmation(&self, version: HashHex) -> Result<bool, RecordError> {
        let wait_ms = self.explorer.long_poll_ms().min(MAX_POLL_MS);
        loop {
            match found(
                self.explorer
                    .record_write(version, RecordState::Confirmed, wait_ms)
                    .await,
            )? {
                Some(write) if write.state == RecordState::Pending => {
                    if write.outcome == WriteOutcome::Unauthorized {
                        return Ok(false);
                    }
                }
                write => return Ok(write.is_some()),
            }
        }
    }

    fn still_pending(&self, version: HashHex, is_grant: bool) -> RecordError {
        if is_grant {
            return RecordError::WritersPending(self.store().to_owned(), version);
        }
        let can_force = matches!(self.payload, Payload::SetWriters { .. });
        RecordError::EarlierWritePending { version, can_force }
    }
}

/// Lists the batches of other authors whose order relative to a payload can change an outcome or a value.
fn conflicting(payload: &Payload, author: &str, pending: &[PendingBatch]) -> Vec<HashHex> {
    let changed: HashSet<&String> = payload.changes().iter().map(|change| &change.key).collect();
    let checked: HashSet<&String> = payload
        .conditions()
        .iter()
        .map(|condition| &condition.key)
        .collect();
    let conflicts = |batch: &PendingBatch| match payload {
        Payload::SetWriters { writers, .. } => !scripts(std::slice::from_ref(&batch.writer))
            .is_ok_and(|script| writers.contains(&script.concat())),
        _ => {
            batch
                .changed_keys
                .iter()
                .any(|key| changed.contains(key) || checked.contains(key))
                || batch.checked_keys.iter().any(|key| changed.contains(key))
        }
    };
    pending
        .iter()
        .filter(|batch| batch.writer != author && conflicts(batch))
        .map(|batch| batch.version)
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::records::batch;

    #[test]
    fn batches_of_two_authors_conflict_if_one_changes_a_key_that_the_other_uses() {
        let body =
            json!({"delete": ["changed"], "conditions": [{"key": "checked", "version": null}]});
        let payload = batch("store".to_owned(), serde_json::from_value(body).unwrap());
        for (author, changes, checks, expected) in [
            ("bob", "changed", "other", 1),
            ("bob", "checked", "other", 1),
            ("bob", "other", "changed", 1),
            ("bob", "other", "checked", 0),
            ("ann", "changed", "changed", 0),
        ] {
            let pending = PendingBatch::new(
                HashHex::from_bytes([1; 32]),
                author.to_owned(),
                vec![changes.to_owned()],
                vec![checks.to_owned()],
            );
            assert_eq!(
                conflicting(&payload, "ann", &[pending]).len(),
                expected,
                "{author}, {changes}, {checks}"
            );
        }
    }
}
