//! `GET /api/v1/mining/reward-stats/{block_count}`.

use axum::extract::{Path, State};
use serde::Serialize;
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Blocks in one sum.
const MAX_BLOCKS: u32 = 10_000;

/// Reward statistics of a block range. Totals are strings, as in mempool.space.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = RewardStats)]
pub(crate) struct RewardBody {
    /// The first block.
    start_block: u32,
    /// The last block.
    end_block: u32,
    /// Subsidy and fees in satoshis.
    total_reward: String,
    /// Fees in satoshis.
    total_fee: String,
    /// Transactions.
    total_tx: String,
}

/// Get reward statistics of the latest blocks
#[utoipa::path(
    get,
    path = "/mining/reward-stats/{block_count}",
    operation_id = "getRewardStats",
    tag = "mempool-v1",
    params(("block_count" = u32, Path, description = "How many blocks.", minimum = 1, maximum = 10_000, example = 144)),
    responses((status = 200, description = "The totals.", body = RewardBody)),
)]
pub(crate) async fn reward_stats(
    State(explorer): State<Explorer>,
    Path(count): Path<String>,
) -> HandlerResult {
    let count = parse::number(&count)?;
    if !(1..=MAX_BLOCKS).contains(&count) {
        return Err(Refusal::bad("Invalid number: 1 to 10000 blocks"));
    }
    let mut snapshot = explorer.snapshot().await?;
    let (first, sums) = snapshot.rewards(count).await?;
    let body = RewardBody {
        start_block: first,
        end_block: snapshot.tip.height,
        total_reward: sums.reward_sat.to_string(),
        total_fee: sums.fees_sat.to_string(),
        total_tx: sums.tx_count.to_string(),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
