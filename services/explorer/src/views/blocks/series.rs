//! Blocks and the mempool over time.

use synod_explorer_index::clock::system_time;
use synod_explorer_index::explore::{BlockRange, ExploreError};
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::{MempoolPoint, StoreError};

use crate::views::Views;
use crate::views::period::Period;

/// The most stored points of a mempool chart.
const MEMPOOL_POINTS: i64 = 200;

/// Reads the block ranges and the mempool history of a period.
pub(crate) async fn read_series(
    explorer: &Views,
    period: Period,
) -> Result<(Vec<BlockRange>, Vec<MempoolPoint>), ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let from = snapshot.begin_of_last(period.seconds).await?;
    let ranges = snapshot.block_ranges(from).await?;
    Ok((
        ranges,
        mempool_history(explorer, &mut snapshot, period).await?,
    ))
}

/// Reads the block ranges of a period, each after its mean reward.
pub(crate) async fn ranges_with_rewards(
    explorer: &Views,
    period: Period,
) -> Result<Vec<(f64, BlockRange)>, ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let from = snapshot.begin_of_last(period.seconds).await?;
    let ranges = snapshot.block_ranges(from).await?;
    Ok(snapshot
        .mean_rewards_sat(&ranges)
        .await?
        .into_iter()
        .zip(ranges)
        .collect())
}

/// Returns the median fee rate of a range in sat/vB; `None` if it has no payment.
pub(crate) fn median_rate(range: &BlockRange) -> Option<f64> {
    (range.payment_count > 0).then_some(range.rates[3])
}

/// Reads the mempool's history up to its current state, the oldest point first.
///
/// It is dated by the machine's clock: while the network's is stopped, all of it would fall on one instant.
async fn mempool_history(
    explorer: &Views,
    snapshot: &mut Snapshot,
    period: Period,
) -> Result<Vec<MempoolPoint>, StoreError> {
    let since = period
        .seconds
        .map_or(0, |seconds| system_time() - i64::from(seconds));
    let recent = explorer.state.snapshots.recent_mempool_points();
    // The peak may have been stored since the snapshot was taken.
    snapshot.reader.restart().await?;
    let mut points = snapshot
        .reader
        .mempool_points(since, MEMPOOL_POINTS)
        .await?;
    for mut point in recent {
        point.time = point
            .time
            .max(points.last().map_or(0, |last| last.time + 1));
        points.push(point);
    }
    Ok(points)
}
