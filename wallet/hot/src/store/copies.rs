//! Notices that a database is a copy, and replaces its [`Marker`] with each change (ADR 47).

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering::Relaxed},
    },
};

use super::{Store, StoreError};
use crate::marker::{Evidence, Marker};

/// The marker of an open database.
#[derive(Debug)]
pub(super) struct OpenMarker {
    marker: Marker,
    /// Correctness: a revision that is known to be on disk. One that was only read may stem from a process that was killed
    /// before its sync, and a power cut would then leave the marker ahead of the database.
    revision: AtomicI64,
    /// Whether the next commit has to replace the marker.
    is_due: AtomicBool,
}

impl OpenMarker {
    pub(super) fn of(database: &Path) -> Arc<Self> {
        Arc::new(Self {
            marker: Marker::of(database),
            revision: AtomicI64::new(0),
            is_due: AtomicBool::new(false),
        })
    }

    /// Leaves the replacement for the present transaction to [`Self::record`].
    pub(super) fn postpone(&self) {
        self.is_due.store(false, Relaxed);
    }

    /// Replaces the marker after a revision was committed.
    pub(super) fn record(&self, revision: i64) {
        let earlier = self.revision.fetch_max(revision, Relaxed);
        self.marker.replace(earlier.max(revision));
    }
}

impl Store {
    /// Begins a restore if the database is a copy, and keeps its marker from then on.
    ///
    /// Correctness: the marker is read before the revision, which another process may be raising. It is replaced after the
    /// restore has begun, so a crash in between only repeats that.
    pub(super) async fn notice_copy(&self) -> Result<(), StoreError> {
        let marker = &self.marker.marker;
        let evidence = marker.read().map_err(sqlx::Error::Io)?;
        let query = sqlx::query_as("SELECT revision, EXISTS (SELECT 1 FROM marker) FROM wallet");
        let (revision, was_marked): (i64, bool) =
            query.fetch_one(&mut *self.connection().await?).await?;
        // The marker beside a new database is left over from another.
        let is_new = revision == 0 && !was_marked;
        let is_copy = match evidence {
            // An unmarked database is older than any revision in a marker.
            Evidence::Original(earlier) => {
                !is_new && (earlier > revision || (earlier > 0 && !was_marked))
            }
            Evidence::Copied => !is_new,
            Evidence::Missing => was_marked,
            Evidence::Torn => false,
        };
        if is_copy {
            self.begin_reconciliation().await?;
        }
        if is_copy || !was_marked {
            marker.create(0).map_err(sqlx::Error::Io)?;
            self.execute("INSERT OR IGNORE INTO marker VALUES (1)")
                .await?;
            // The same files may be put back before anything else has changed.
            if !is_new {
                self.outdate_copies().await?;
            }
        } else if let Evidence::Original(earlier) = evidence {
            self.marker.record(earlier);
        } else {
            self.marker.record(0);
        }
        self.watch_commits().await
    }

    /// Makes every earlier copy of the database recognizable, also if it is put back alone beside the present marker. Returns
    /// the new revision.
    pub(crate) async fn outdate_copies(&self) -> Result<i64, StoreError> {
        self.save(None).await
    }

    /// Replaces the marker with each commit that has changed a row, so that no statement has to think of it. SQLite does not
    /// report tables `WITHOUT ROWID`, but requests, payments, payouts and the revision are in none.
    async fn watch_commits(&self) -> Result<(), StoreError> {
        let (changed, committed) = (Arc::clone(&self.marker), Arc::clone(&self.marker));
        let mut connection = self.connection().await?;
        let mut handle = connection.lock_handle().await?;
        handle.set_update_hook(move |_| changed.is_due.store(true, Relaxed));
        handle.set_commit_hook(move || {
            if committed.is_due.swap(false, Relaxed) {
                committed.record(0);
            }
            true
        });
        Ok(())
    }
}
