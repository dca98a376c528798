//! `GET /api/v1/mining/blocks/…/{interval}`: block statistics over time.

use axum::extract::{FromRequestParts, Path, State};
use axum::http::request::Parts;
use serde::Serialize;
use synod_explorer_index::explore::BlockRange;
use synod_explorer_index::text::whole;
use utoipa::ToSchema;

use super::interval::IntervalPath;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Fees of blocks on average.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = BlockFees)]
pub(crate) struct FeesBody {
    /// The height in the middle of the block range.
    avg_height: u32,
    /// Unix seconds.
    timestamp: u32,
    /// Satoshis.
    avg_fees: u64,
}

/// Rewards of blocks on average.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = BlockRewards)]
pub(crate) struct RewardsBody {
    /// The height in the middle of the block range.
    avg_height: u32,
    /// Unix seconds.
    timestamp: u32,
    /// Subsidy and fees in satoshis.
    avg_rewards: u64,
}

/// Average fee rate percentiles of blocks, in sat/vB.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockFeeRates)]
pub(crate) struct RatesBody {
    /// The height in the middle of the block range.
    #[serde(rename = "avgHeight")]
    avg_height: u32,
    /// Unix seconds.
    timestamp: u32,
    /// The lowest.
    #[serde(rename = "avgFee_0")]
    fee_0: u64,
    /// 10 %.
    #[serde(rename = "avgFee_10")]
    fee_10: u64,
    /// 25 %.
    #[serde(rename = "avgFee_25")]
    fee_25: u64,
    /// The median.
    #[serde(rename = "avgFee_50")]
    fee_50: u64,
    /// 75 %.
    #[serde(rename = "avgFee_75")]
    fee_75: u64,
    /// 90 %.
    #[serde(rename = "avgFee_90")]
    fee_90: u64,
    /// The highest.
    #[serde(rename = "avgFee_100")]
    fee_100: u64,
}

/// Sizes and weights of blocks on average.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockSizesWeights)]
pub(crate) struct SizesWeightsBody {
    /// Sizes.
    sizes: Vec<SizeBody>,
    /// Weights.
    weights: Vec<WeightBody>,
}

/// A size.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = AverageSize)]
pub(crate) struct SizeBody {
    /// The height in the middle of the block range.
    avg_height: u32,
    /// Unix seconds.
    timestamp: u32,
    /// Bytes.
    avg_size: u64,
}

/// A weight.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = AverageWeight)]
pub(crate) struct WeightBody {
    /// The height in the middle of the block range.
    avg_height: u32,
    /// Unix seconds.
    timestamp: u32,
    /// Weight units.
    avg_weight: u64,
}

/// How blocks were over the time period that the path names.
pub(crate) struct BlockRanges(Vec<BlockRange>);

impl FromRequestParts<Explorer> for BlockRanges {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, explorer: &Explorer) -> Result<Self, Refusal> {
        let path = Path::<IntervalPath>::from_request_parts(parts, explorer).await;
        let Path(path) = path.map_err(|error| Refusal::bad(error.body_text()))?;
        let mut snapshot = explorer.snapshot().await?;
        let from = snapshot.begin_of(&path.interval).await?;
        Ok(Self(snapshot.block_ranges(from).await?))
    }
}

impl BlockRanges {
    fn bodies<T>(&self, body: impl Fn(&BlockRange) -> T) -> Vec<T> {
        self.0.iter().map(body).collect()
    }

    fn reply<T: Serialize>(&self, body: impl Fn(&BlockRange) -> T) -> HandlerResult {
        Reply::json(&self.bodies(body), CachePolicy::Revalidate)
    }
}

/// List the fees of blocks over time
///
/// Averages over up to 100 block ranges, oldest first.
#[utoipa::path(
    get,
    path = "/mining/blocks/fees/{interval}",
    operation_id = "listBlockFees",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The fees.", body = Vec<FeesBody>)),
)]
pub(crate) async fn fees(block_ranges: BlockRanges) -> HandlerResult {
    block_ranges.reply(|it| FeesBody {
        avg_height: it.height,
        timestamp: it.time,
        avg_fees: whole(it.fees_sat.round()),
    })
}

/// List the rewards of blocks over time
///
/// Averages over up to 100 block ranges, oldest first.
#[utoipa::path(
    get,
    path = "/mining/blocks/rewards/{interval}",
    operation_id = "listBlockRewards",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The rewards.", body = Vec<RewardsBody>)),
)]
pub(crate) async fn rewards(
    State(explorer): State<Explorer>,
    Path(path): Path<IntervalPath>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let from = snapshot.begin_of(&path.interval).await?;
    let mut bodies = Vec::new();
    let ranges = snapshot.block_ranges(from).await?;
    for (range, reward_sat) in ranges.iter().zip(snapshot.mean_rewards_sat(&ranges).await?) {
        bodies.push(RewardsBody {
            avg_height: range.height,
            timestamp: range.time,
            avg_rewards: whole(reward_sat.round()),
        });
    }
    Reply::json(&bodies, CachePolicy::Revalidate)
}

/// List the fee rates of blocks over time
///
/// Averages over up to 100 block ranges, oldest first.
#[utoipa::path(
    get,
    path = "/mining/blocks/fee-rates/{interval}",
    operation_id = "listBlockFeeRates",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The fee rates.", body = Vec<RatesBody>)),
)]
pub(crate) async fn fee_rates(block_ranges: BlockRanges) -> HandlerResult {
    block_ranges.reply(|it| {
        let [fee_0, fee_10, fee_25, fee_50, fee_75, fee_90, fee_100] =
            it.rates.map(|rate| whole(rate.round()));
        RatesBody {
            avg_height: it.height,
            timestamp: it.time,
            fee_0,
            fee_10,
            fee_25,
            fee_50,
            fee_75,
            fee_90,
            fee_100,
        }
    })
}

/// List the sizes and weights of blocks over time
///
/// Averages over up to 100 block ranges, oldest first.
#[utoipa::path(
    get,
    path = "/mining/blocks/sizes-weights/{interval}",
    operation_id = "listBlockSizesWeights",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The sizes and weights.", body = SizesWeightsBody)),
)]
pub(crate) async fn sizes_weights(block_ranges: BlockRanges) -> HandlerResult {
    let body = SizesWeightsBody {
        sizes: block_ranges.bodies(|it| SizeBody {
            avg_height: it.height,
            timestamp: it.time,
            avg_size: whole(it.size.round()),
        }),
        weights: block_ranges.bodies(|it| WeightBody {
            avg_height: it.height,
            timestamp: it.time,
            avg_weight: whole(it.weight.round()),
        }),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}
