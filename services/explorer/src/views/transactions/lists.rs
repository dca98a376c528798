//! The filtered list of all transactions, for its page, its JSON and its CSV file.

use synod_explorer_index::explore::{ExploreError, TxFilter, TxView};
use synod_explorer_index::snapshot::Snapshot;

use super::{ListedTx, TransactionSummary};
use crate::views::Views;
use crate::views::blocks::Coinbases;
use crate::views::paging::{BATCH, Batches};
use crate::views::paths::ROWS;

/// A page of the list.
pub(crate) struct TransactionList {
    pub(crate) rows: Vec<ListedTx>,
    pub(crate) next_cursor: Option<u64>,
    /// The transactions of the whole mempool.
    pub(crate) unconfirmed_count: usize,
}

impl TransactionList {
    pub(crate) async fn load(
        explorer: &Views,
        filter: &TxFilter,
        cursor: Option<u64>,
    ) -> Result<Self, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let found = snapshot.list_txs(filter, cursor, ROWS).await?;
        Ok(Self {
            rows: ListedTx::list(explorer, &snapshot, found.views),
            next_cursor: found.next_cursor,
            unconfirmed_count: snapshot.pool.len(),
        })
    }
}

pub(crate) async fn summaries(
    explorer: &Views,
    filter: &TxFilter,
    cursor: Option<u64>,
    limit: usize,
) -> Result<(Vec<TransactionSummary>, Option<u64>), ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let found = snapshot.list_txs(filter, cursor, limit).await?;
    Ok((
        TransactionSummary::list(explorer, &mut snapshot, &found.views).await?,
        found.next_cursor,
    ))
}

/// A transaction as a row of a file.
pub(crate) struct FiledTx {
    /// Its position in its block, or the number of its projected block, where the file has that.
    pub(crate) place: usize,
    pub(crate) view: TxView,
    /// With all counterparties, and without the proposer.
    pub(crate) summary: TransactionSummary,
}

impl FiledTx {
    pub(in crate::views) fn list(
        explorer: &Views,
        snapshot: &Snapshot,
        views: impl Iterator<Item = (usize, TxView)>,
    ) -> Vec<Self> {
        let coinbases = Coinbases::none(explorer, snapshot);
        let row = |(place, view)| Self {
            place,
            summary: TransactionSummary::new(explorer, &view, &coinbases, snapshot.tip.height),
            view,
        };
        views.map(row).collect()
    }
}

pub(crate) async fn all(
    explorer: &Views,
    filter: TxFilter,
) -> Result<Batches<FiledTx>, ExploreError> {
    let shared = explorer.clone();
    let read = move |mut snapshot: Snapshot, cursor| {
        let (explorer, filter) = (shared.clone(), filter.clone());
        async move {
            let found = snapshot
                .list_txs(&filter, Some(cursor), BATCH as usize)
                .await?;
            Ok((
                FiledTx::list(&explorer, &snapshot, found.views.into_iter().enumerate()),
                found.next_cursor,
            ))
        }
    };
    Batches::read(explorer, (explorer.snapshot().await?, u64::MAX), read).await
}
