//! Cuts lists into pages, and downloads into batches.

use std::fmt::Display;
use std::io;
use std::ops::Range;

use futures_util::stream::{BoxStream, try_unfold};
use futures_util::{StreamExt as _, TryStreamExt as _};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::offload;
use synod_explorer_index::snapshot::{Snapshot, Snapshots};
use synod_explorer_index::store::Tip;
use tokio::sync::Semaphore;
use tokio_util::task::AbortOnDropHandle;

use super::Views;
use super::paths::ROWS;

/// The rows of a download that are in memory at once.
pub(super) const BATCH: u32 = 1000;
/// The database connections that downloads use after their first batch; further batches wait.
static READERS: Semaphore = Semaphore::const_new(2);

/// Reads a page of a list. `read` is asked for one row more than `limit`, so there is a cursor only if a further row exists.
pub(super) async fn page<R, C, E, F: Future<Output = Result<Vec<R>, E>>>(
    limit: u32,
    read: impl FnOnce(u32) -> F,
    cursor_after: impl FnOnce(&R) -> C,
) -> Result<(Vec<R>, Option<C>), E> {
    let mut rows = read(limit + 1).await?;
    let has_more = rows.len() > limit as usize;
    rows.truncate(limit as usize);
    let next = rows.last().filter(|_| has_more).map(cursor_after);
    Ok((rows, next))
}

/// A page of a list whose length is known.
#[derive(Clone, Copy)]
pub(crate) struct Part {
    pub(crate) first: usize,
    pub(crate) end: usize,
    /// The rows of the whole list.
    pub(crate) count: usize,
}

impl Part {
    /// Selects the page that holds a row, or else the last one.
    pub(crate) fn with(row: usize, count: usize) -> Self {
        let first = row.min(count.saturating_sub(1)) / ROWS * ROWS;
        Self {
            first,
            end: (first + ROWS).min(count),
            count,
        }
    }

    pub(crate) fn rows(self) -> Range<usize> {
        self.first..self.end
    }

    /// Returns the first row of the page before.
    pub(crate) fn earlier(self) -> Option<usize> {
        self.first.checked_sub(ROWS)
    }

    /// Returns the first row of the page after.
    pub(crate) fn later(self) -> Option<usize> {
        (self.end < self.count).then_some(self.end)
    }
}

/// The rows of a list of any length.
pub(crate) struct Batches<R> {
    pub(crate) first: Vec<R>,
    /// `None` if the first batch is the only one.
    pub(crate) rest: Option<BoxStream<'static, io::Result<Vec<R>>>>,
}

impl<R: Send + 'static> Batches<R> {
    /// `read` returns the rows at a cursor, and the next cursor unless they are the last.
    ///
    /// Each batch has its own snapshot, so a slow client holds no database transaction. If the tip of the first one leaves
    /// the chain, the rest fails: the rows would mix two branches.
    pub(super) async fn read<C, F>(
        explorer: &Views,
        (snapshot, start): (Snapshot, C),
        read: impl Fn(Snapshot, C) -> F + Send + Sync + 'static,
    ) -> Result<Self, ExploreError>
    where
        C: Send + 'static,
        F: Future<Output = Result<(Vec<R>, Option<C>), ExploreError>> + Send + 'static,
    {
        let tip = snapshot.tip;
        let (first, next) = read(snapshot, start).await?;
        if next.is_none() {
            return Ok(Self { first, rest: None });
        }
        let rest = try_unfold(
            (explorer.state.snapshots.clone(), read, next),
            move |(snapshots, read, cursor)| async move {
                let Some(cursor) = cursor else {
                    return io::Result::Ok(None);
                };
                // Correctness: a task ends its read even if the stream is no longer polled, because the client has stalled.
                let batch = tokio::spawn(offload::scope(async move {
                    let _permit = READERS.acquire().await;
                    let snapshot = snapshot_with(&snapshots, tip).await?;
                    let (rows, next) = read(snapshot, cursor).await.map_err(abort)?;
                    io::Result::Ok(Some((rows, (snapshots, read, next))))
                }));
                AbortOnDropHandle::new(batch).await.map_err(abort)?
            },
        );
        Ok(Self {
            first,
            rest: Some(rest.boxed()),
        })
    }

    pub(crate) fn map<T: 'static>(self, change: impl Fn(R) -> T + Send + 'static) -> Batches<T> {
        let change = move |rows: Vec<R>| Vec::from_iter(rows.into_iter().map(&change));
        Batches {
            first: change(self.first),
            rest: self.rest.map(|rest| rest.map_ok(change).boxed()),
        }
    }
}

async fn snapshot_with(snapshots: &Snapshots, tip: Tip) -> io::Result<Snapshot> {
    let mut snapshot = snapshots.take().await.map_err(abort)?;
    snapshot.reader.take_turn().await.map_err(abort)?;
    match snapshot.reader.block_at(tip.height).await.map_err(abort)? {
        Some(block) if block.hash == tip.hash => Ok(snapshot),
        _ => Err(abort("the chain was reorganized")),
    }
}

fn abort(cause: impl Display) -> io::Error {
    tracing::warn!(%cause, "aborting a CSV download");
    io::Error::other(cause.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_list_of_whole_pages_ends_with_its_last_row() {
        for (count, has_next) in [(0, false), (49, false), (50, false), (51, true)] {
            let read = |limit: u32| async move { Ok::<_, ()>(Vec::from_iter(0..limit.min(count))) };
            let (rows, next) = page(50, read, |row| *row).await.expect("rows");
            assert_eq!(
                (rows.len(), next),
                (count.min(50) as usize, has_next.then_some(49))
            );
            assert_eq!(Part::with(0, count as usize).later().is_some(), has_next);
        }
        let last = Part::with(500, 100);
        assert_eq!(
            (last.rows(), last.earlier(), last.later()),
            (50..100, Some(0), None)
        );
    }
}
