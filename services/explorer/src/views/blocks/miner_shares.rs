//! The miners of a period.

use synod_explorer_index::store::MinerShare;

use crate::state::Explorer;
use crate::views::filter::Dates;
use crate::views::period::Period;

/// Returns the number of blocks in a period and their miners, those with the most blocks first.
pub(crate) async fn shares(
    explorer: &Explorer,
    period: Period,
    dates: &Dates,
) -> Result<(u32, Vec<MinerShare>), synod_explorer_index::explore::ExploreError> {
    let mut snapshot = explorer.snapshot().await?;
    let (first, end) = dates.heights(&mut snapshot).await?;
    let allocation = snapshot.reader.allocation().await?.unwrap_or_default();
    // The genesis output is unspendable, and founding blocks pay no reward.
    let last_unrewarded = if allocation.end_vout.is_none() {
        allocation.last_height
    } else {
        0
    };
    let from = snapshot
        .begin_of_last(period.seconds)
        .await?
        .max(first)
        .max(last_unrewarded + 1);
    let miners = snapshot.reader.miners(from, end.saturating_sub(1)).await?;
    Ok((end.saturating_sub(from), miners))
}
