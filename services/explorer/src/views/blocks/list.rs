//! The list of blocks, for its page, its JSON and its CSV file.

use std::ops::Range;

use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::reward::CoinbaseRules;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::Transaction;

use super::block_filter::{BlockFilter, read_blocks};
use super::proposer_ids::{Roster, fetch_roster};
use super::{BlockProposer, ChainBlock, Coinbases};
use crate::views::Views;
use crate::views::consensus::MAX_SQUARES;
use crate::views::paging::{BATCH, Batches};
use crate::views::paths::ROWS;

/// A page of blocks, the newest first.
pub(crate) struct BlockList {
    pub(crate) records: Vec<BlockRecord>,
    /// The height at which this page begins, and that of the next page.
    pub(crate) from: u32,
    pub(crate) older: Option<u32>,
    pub(crate) tip_height: u32,
    /// What gives the proposers the same colors as on the other pages.
    pub(crate) coinbases: Vec<(u32, Transaction)>,
    pub(crate) rules: CoinbaseRules,
    pub(crate) roster: Roster,
}

impl BlockList {
    pub(crate) async fn load(explorer: &Views, filter: &BlockFilter) -> Result<Self, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let heights = filter.heights(&mut snapshot).await?;
        let from = heights.end.saturating_sub(1);
        let (records, rest) = read_blocks(&mut snapshot, heights, ROWS as u32).await?;
        Ok(Self {
            records,
            from,
            older: rest.map(|rest| rest.end - 1),
            tip_height: snapshot.tip.height,
            coinbases: snapshot.coinbases_up_to(from, MAX_SQUARES).await?,
            rules: snapshot.reader.coinbase_rules().await?,
            roster: fetch_roster(explorer).await.unwrap_or_default(),
        })
    }
}

/// Also returns the height at which the next page begins.
pub(crate) async fn bodies(
    explorer: &Views,
    filter: &BlockFilter,
    limit: u32,
) -> Result<(Vec<ChainBlock>, Option<u32>), ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let heights = filter.heights(&mut snapshot).await?;
    let (records, rest) = read_blocks(&mut snapshot, heights, limit).await?;
    let coinbases = Coinbases::read(
        explorer,
        &mut snapshot,
        records.iter().map(|it| it.height).collect(),
    )
    .await?;
    let blocks = records
        .iter()
        .map(|record| coinbases.block(record, snapshot.tip.height));
    Ok((blocks.collect(), rest.map(|rest| rest.end - 1)))
}

/// A block as a row of a file.
pub(crate) struct FiledBlock {
    pub(crate) record: BlockRecord,
    pub(crate) proposer: Option<BlockProposer>,
    pub(crate) is_final: bool,
}

pub(crate) async fn all(
    explorer: &Views,
    filter: &BlockFilter,
) -> Result<Batches<FiledBlock>, ExploreError> {
    let shared = explorer.clone();
    let read = move |mut snapshot: Snapshot, heights: Range<u32>| {
        let explorer = shared.clone();
        async move {
            let (records, rest) = read_blocks(&mut snapshot, heights, BATCH).await?;
            let coinbases = Coinbases::read(
                &explorer,
                &mut snapshot,
                records.iter().map(|it| it.height).collect(),
            )
            .await?;
            let row = |record: BlockRecord| FiledBlock {
                proposer: coinbases.proposer_at(record.height),
                is_final: coinbases.is_final(record.height),
                record,
            };
            Ok((records.into_iter().map(row).collect(), rest))
        }
    };
    let mut snapshot = explorer.snapshot().await?;
    let heights = filter.heights(&mut snapshot).await?;
    Batches::read(explorer, (snapshot, heights), read).await
}
