//! Notices that a database is a copy, by its [`Marker`](crate::marker::Marker) (ADR 47).

use std::sync::atomic::Ordering;

use synod_wallet_rules::{
    restore::Cause,
    witness::{Age, Marking, Version, is_copy},
};

use super::{Store, StoreError};

impl Store {
    /// Begins a restore if the database is a copy, and gives it a marker of its own.
    ///
    /// Correctness: the marker is read before the generation, which another process may be raising. It is replaced after the
    /// restore has begun, so a crash in between only repeats that.
    pub(super) async fn notice_copy(&self) -> Result<(), StoreError> {
        let (marker, spare) = (&self.writer.marker, self.writer.marker.spare());
        let (own, synced) = (marker.read(), spare.read());
        let (own, synced) = (
            own.map_err(sqlx::Error::Io)?,
            synced.map_err(sqlx::Error::Io)?,
        );
        let query = "SELECT database_id, number, revision, EXISTS (SELECT 1 FROM marker) FROM generation, wallet";
        let (database, generation, revision, was_marked): (i64, i64, i64, bool) =
            sqlx::query_as(query)
                .fetch_one(&mut *self.connection().await?)
                .await?;
        let age = match (was_marked, revision) {
            (true, _) => Age::Marked,
            (false, 0) => Age::New,
            (false, _) => Age::Unmarked,
        };
        let stored = Version {
            database,
            generation,
        };
        let is_copy = is_copy(own.or_spare(synced), age, stored);
        if is_copy {
            self.begin_restore(Cause::Files).await?;
        }
        // The spare is new after each power cut, so that a copy with the torn marker is noticed.
        if is_copy || own == Marking::Torn || !matches!(synced, Marking::Original(_)) {
            spare.write_synced().map_err(sqlx::Error::Io)?;
        }
        self.writer.is_compared.store(true, Ordering::Relaxed);
        if is_copy || database == 0 || own == Marking::Torn {
            marker.create().map_err(sqlx::Error::Io)?;
            let claim = "INSERT OR IGNORE INTO marker VALUES (1); \
                 UPDATE generation SET database_id = iif(? OR database_id = 0, random() | 1, database_id)";
            self.run(sqlx::query(claim).bind(is_copy)).await?;
        } else {
            marker.renew();
        }
        Ok(())
    }
}
