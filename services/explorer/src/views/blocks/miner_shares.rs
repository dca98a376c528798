//! The miners of a period.

use std::cmp::Reverse;
use std::collections::HashMap;

use synod_explorer_index::names::Names;
use synod_explorer_index::store::MinerShare;

use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::period::Period;
use crate::views::scripts::address_of;

/// Returns the number of blocks in a period and their miners, those with the most blocks first.
pub(crate) async fn shares(
    explorer: &Views,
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
    Ok((end.saturating_sub(from), by_name(miners, &explorer.names)))
}

/// Counts the addresses that have the same name as one miner, with the address of its last block.
fn by_name(shares: Vec<MinerShare>, names: &Names) -> Vec<MinerShare> {
    let (mut miners, mut places) = (Vec::<MinerShare>::new(), HashMap::new());
    for share in shares {
        let name = address_of(share.script.as_bytes()).and_then(|it| names.of(&it));
        let place = name.map(|name| *places.entry(name).or_insert(miners.len()));
        let Some(miner) = place.and_then(|place| miners.get_mut(place)) else {
            miners.push(share);
            continue;
        };
        miner.blocks += share.blocks;
        miner.empty += share.empty;
        miner.fees_sat += share.fees_sat;
        if share.last_height > miner.last_height {
            (miner.script, miner.last_height) = (share.script, share.last_height);
        }
    }
    miners.sort_by_key(|it| Reverse(it.blocks));
    miners
}
