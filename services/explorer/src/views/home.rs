//! The chain at a glance.

use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{BlockRecord, ReorgRecord};

use super::Views;
use super::consensus::ConsensusView;
use super::mempool::MempoolSummary;
use super::transactions::ListedTx;

/// Blocks in the strip.
const STRIP: u32 = 10;
/// Transactions and reorganizations listed.
const LATEST: usize = 10;
const REORGS: u32 = 3;

pub(crate) struct Overview {
    pub(crate) tip_height: u32,
    pub(crate) consensus: ConsensusView,
    /// The blocks of the strip, and how many are left out before the finality line.
    pub(crate) strip: Vec<BlockRecord>,
    pub(crate) skipped_count: u32,
    pub(crate) transactions: Vec<ListedTx>,
    pub(crate) reorgs: Vec<ReorgRecord>,
    pub(crate) supply_sat: Option<u64>,
    pub(crate) mempool: MempoolSummary,
}

impl Overview {
    pub(crate) async fn load(explorer: &Views) -> Result<Self, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let tip_height = snapshot.tip.height;
        let consensus = ConsensusView::read(explorer, &mut snapshot).await?;
        let (strip, skipped_count) =
            strip_blocks(explorer, &mut snapshot, &consensus.blocks).await?;
        let latest = snapshot.latest_txs(LATEST).await?;
        Ok(Self {
            tip_height,
            consensus,
            strip,
            skipped_count,
            transactions: ListedTx::list(explorer, &snapshot, latest),
            reorgs: snapshot.reader.reorgs(None, REORGS).await?,
            supply_sat: snapshot
                .reader
                .issuance()
                .await?
                .map(|it| it.supply_sat(tip_height)),
            mempool: MempoolSummary::of(explorer, &snapshot.pool).await,
        })
    }
}

/// The most blocks before the finality line, so that it is in view.
const NOT_FINAL: u32 = 4;

/// Returns the blocks of the strip, and how many are left out before the finality line.
async fn strip_blocks(
    explorer: &Views,
    snapshot: &mut Snapshot,
    newest_first: &[BlockRecord],
) -> Result<(Vec<BlockRecord>, u32), ExploreError> {
    let tip = snapshot.tip.height;
    let newest = newest_first.iter().cloned();
    // Leaving out a single block would save no space.
    let far_behind = explorer.final_height();
    let Some(height) = far_behind.filter(|it| tip.saturating_sub(*it) > NOT_FINAL + 1) else {
        return Ok((newest.take(STRIP as usize).collect(), 0));
    };
    let settled = snapshot
        .reader
        .blocks_down_from(height, STRIP - NOT_FINAL)
        .await?;
    let shown = newest.take(NOT_FINAL as usize).chain(settled);
    Ok((shown.collect(), tip - height - NOT_FINAL))
}
