//! The log of reorganizations, and what became of the transactions that they took off the chain.

use std::ops::Range;

use synod_explorer_index::explore::{DroppedTxStatus, ExploreError};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{Dropped, ReorgRecord, StaleRef};

use super::Views;
use super::filter::Dates;
use super::paging::{BATCH, Batches, page};
use super::paths::ROWS;

/// The dropped transactions that the log's page lists with each reorganization.
const DROPPED: u32 = 5;
/// Reorganizations and blocks of the tree.
pub(crate) const TREE: usize = 12;
const TREE_BLOCKS: u32 = 200;

/// A transaction that left the active chain, and where it is now.
pub(crate) type DroppedTx = (Dropped, DroppedTxStatus);

pub(crate) struct Reorg {
    pub(crate) record: ReorgRecord,
    /// Some of its transactions.
    pub(crate) dropped: Vec<DroppedTx>,
}

/// A page of the log, the newest first.
pub(crate) struct ReorgLog {
    pub(crate) reorgs: Vec<Reorg>,
    pub(crate) next_before: Option<i64>,
    /// The blocks that the first [`TREE`] of them made stale.
    pub(crate) stale: Vec<StaleRef>,
    pub(crate) tip_height: u32,
}

impl ReorgLog {
    /// Lists about a page of dropped transactions in all.
    pub(crate) async fn load(
        explorer: &Views,
        dates: &Dates,
        before: Option<i64>,
    ) -> Result<Self, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let (records, next_before) =
            records(&mut snapshot, dates.seconds(), before, ROWS as u32).await?;
        let oldest = records
            .iter()
            .take(TREE)
            .next_back()
            .map_or(i64::MAX, |record| record.id);
        Ok(Self {
            reorgs: with_dropped(&mut snapshot, records, DROPPED, ROWS).await?,
            next_before,
            stale: snapshot.reader.stale_since(oldest, TREE_BLOCKS).await?,
            tip_height: snapshot.tip.height,
        })
    }
}

/// Reads a page of the log with up to `each` dropped transactions of every reorganization.
pub(crate) async fn list(
    explorer: &Views,
    dates: &Dates,
    before: Option<i64>,
    limit: u32,
    each: u32,
) -> Result<(Vec<Reorg>, Option<i64>), ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let (records, next_before) = records(&mut snapshot, dates.seconds(), before, limit).await?;
    Ok((
        with_dropped(&mut snapshot, records, each, usize::MAX).await?,
        next_before,
    ))
}

pub(crate) async fn all(
    explorer: &Views,
    dates: &Dates,
) -> Result<Batches<ReorgRecord>, ExploreError> {
    let Range { start, end } = dates.seconds();
    let read = move |mut snapshot: Snapshot, before| async move {
        records(&mut snapshot, start..end, Some(before), BATCH).await
    };
    Batches::read(explorer, (explorer.snapshot().await?, i64::MAX), read).await
}

/// Reads one reorganization, with a page of its transactions.
pub(crate) async fn one(
    explorer: &Views,
    id: i64,
    from: u32,
) -> Result<Option<Reorg>, ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let Some(record) = find(&mut snapshot, id).await? else {
        return Ok(None);
    };
    Ok(Some(Reorg {
        record,
        dropped: dropped(&mut snapshot, id, from, ROWS as u32).await?,
    }))
}

/// Reads all transactions of one reorganization.
pub(crate) async fn all_dropped(
    explorer: &Views,
    id: i64,
) -> Result<Option<Batches<DroppedTx>>, ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    if find(&mut snapshot, id).await?.is_none() {
        return Ok(None);
    }
    let read = move |mut snapshot: Snapshot, from: u32| async move {
        page(
            BATCH,
            |count| dropped(&mut snapshot, id, from, count),
            |_| from + BATCH,
        )
        .await
    };
    Batches::read(explorer, (snapshot, 0), read).await.map(Some)
}

async fn find(snapshot: &mut Snapshot, id: i64) -> Result<Option<ReorgRecord>, ExploreError> {
    let found = snapshot.reader.reorgs(id.checked_add(1), 1).await?.pop();
    Ok(found.filter(|record| record.id == id))
}

async fn records(
    snapshot: &mut Snapshot,
    period: Range<i64>,
    before: Option<i64>,
    limit: u32,
) -> Result<(Vec<ReorgRecord>, Option<i64>), ExploreError> {
    Ok(page(
        limit,
        |count| snapshot.reader.reorgs_in(period, before, count),
        |last| last.id,
    )
    .await?)
}

/// Adds up to `each` transactions to every record, until `most` are listed.
async fn with_dropped(
    snapshot: &mut Snapshot,
    records: Vec<ReorgRecord>,
    each: u32,
    most: usize,
) -> Result<Vec<Reorg>, ExploreError> {
    let (mut reorgs, mut listed) = (Vec::new(), 0);
    for record in records {
        let dropped = match listed < most && record.dropped > 0 {
            true => dropped(snapshot, record.id, 0, each).await?,
            false => Vec::new(),
        };
        listed += dropped.len();
        reorgs.push(Reorg { record, dropped });
    }
    Ok(reorgs)
}

async fn dropped(
    snapshot: &mut Snapshot,
    reorg: i64,
    from: u32,
    limit: u32,
) -> Result<Vec<DroppedTx>, ExploreError> {
    let mut found = Vec::new();
    for it in snapshot.reader.dropped_by(reorg, from, limit).await? {
        found.push((it, snapshot.dropped_tx_status(it).await?));
    }
    Ok(found)
}
