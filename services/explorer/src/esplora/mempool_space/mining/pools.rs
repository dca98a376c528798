//! `GET /api/v1/mining/pools…`: miners, identified by payout address.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::names::Names;
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::MinerShare;
use synod_primitives::{Script, hex};
use utoipa::ToSchema;

use super::interval::IntervalPath;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::scripts::address_of;

/// The miner of a block.
#[derive(Serialize, ToSchema)]
#[schema(as = Pool)]
pub(crate) struct PoolBody {
    /// A number for the address.
    id: u32,
    /// The name that the operator gave, else the address.
    pub(super) name: String,
    /// The address that its rewards go to, or the hash of the script.
    slug: String,
}

impl PoolBody {
    pub(crate) fn of(script: &Script, names: &Names) -> Self {
        let key = script_key(script);
        let slug = address_of(script.as_bytes()).unwrap_or_else(|| hex::encode(key));
        Self {
            id: u32::from_be_bytes([key[0], key[1], key[2], key[3]]) >> 1,
            // Clients expect a pool for each block, also for founding blocks. This is mempool.space's name for none.
            name: match script.as_bytes() {
                [] => "Unknown".to_owned(),
                _ => names.of(&slug).unwrap_or_else(|| slug.clone()),
            },
            slug,
        }
    }
}

/// A miner in the ranking.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PoolShare)]
pub(crate) struct ShareBody {
    /// A number for the address.
    pool_id: u32,
    /// The same.
    pool_unique_id: u32,
    /// The name that the operator gave, else the address.
    name: String,
    /// The page of the address.
    link: String,
    /// Its blocks.
    block_count: u32,
    /// Its rank, from 1.
    rank: usize,
    /// The number of its empty blocks.
    empty_blocks: u32,
    /// The address that its rewards go to, or the hash of the script.
    slug: String,
}

/// The ranking of miners.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Pools)]
pub(crate) struct PoolsBody {
    /// The miners, those with the most blocks first.
    pools: Vec<ShareBody>,
    /// The blocks that were counted.
    block_count: u32,
    /// Hashes per second over the last 120 blocks.
    last_estimated_hashrate: f64,
}

/// Adds up the blocks of an interval; returns the height from which on they were counted.
pub(super) async fn shares(
    snapshot: &mut Snapshot,
    interval: &str,
) -> Result<(u32, Vec<MinerShare>), Refusal> {
    let from = snapshot.begin_of(interval).await?;
    let miners = snapshot.reader.miners_since(from).await?;
    Ok((from, miners))
}

/// List miners
///
/// Identified by payout address, over the whole chain.
#[utoipa::path(
    get,
    path = "/mining/pools",
    operation_id = "listAllPools",
    tag = "mempool-v1",
    responses((status = 200, description = "The miners.", body = PoolsBody)),
)]
pub(crate) async fn all_pools(State(explorer): State<Explorer>) -> HandlerResult {
    list(&explorer, "").await
}

/// List the miners of a time period
///
/// The period ends at the latest block.
#[utoipa::path(
    get,
    path = "/mining/pools/{interval}",
    operation_id = "listPools",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The miners.", body = PoolsBody)),
)]
pub(crate) async fn pools(
    State(explorer): State<Explorer>,
    Path(path): Path<IntervalPath>,
) -> HandlerResult {
    list(&explorer, &path.interval).await
}

async fn list(explorer: &Explorer, interval: &str) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let (from, miners) = shares(&mut snapshot, interval).await?;
    let miners = (1..).zip(&miners);
    let body = PoolsBody {
        pools: miners
            .map(|(rank, miner)| ShareBody::of(rank, miner, &explorer.names))
            .collect(),
        block_count: snapshot.tip.height + 1 - from,
        last_estimated_hashrate: snapshot.present_hash_rate().await?,
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

impl ShareBody {
    fn of(rank: usize, miner: &MinerShare, names: &Names) -> Self {
        let PoolBody { id, name, slug } = PoolBody::of(&miner.script, names);
        let kind = if address_of(miner.script.as_bytes()).is_some() {
            "address"
        } else {
            "scripthash"
        };
        Self {
            pool_id: id,
            pool_unique_id: id,
            name,
            link: format!("/{kind}/{slug}"),
            block_count: miner.blocks,
            rank,
            empty_blocks: miner.empty,
            slug,
        }
    }
}

/// The hash rate of a miner over a time period.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PoolHashrate)]
pub(crate) struct PoolHashrateBody {
    /// The Unix time of its last block, or of the start of the period.
    pub(super) timestamp: u32,
    /// Hashes per second.
    pub(super) avg_hashrate: f64,
    /// Its share of all blocks, 0 to 1.
    pub(super) share: f64,
    /// Its name.
    pub(super) pool_name: String,
}

/// List the hash rates of miners
///
/// Each miner's share of the current hash rate, estimated from the blocks of a time period.
#[utoipa::path(
    get,
    path = "/mining/hashrate/pools/{interval}",
    operation_id = "listPoolHashrates",
    tag = "mempool-v1",
    params(IntervalPath),
    responses((status = 200, description = "The hash rates.", body = Vec<PoolHashrateBody>)),
)]
pub(crate) async fn hashrates(
    State(explorer): State<Explorer>,
    Path(path): Path<IntervalPath>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let (from, miners) = shares(&mut snapshot, &path.interval).await?;
    let all = f64::from(snapshot.tip.height + 1 - from);
    let rate = snapshot.present_hash_rate().await?;
    let heights: Vec<u32> = miners.iter().map(|miner| miner.last_height).collect();
    let stamps = snapshot.reader.stamps(&heights).await?;
    let bodies = miners.iter().map(|miner| {
        let share = f64::from(miner.blocks) / all;
        PoolHashrateBody {
            timestamp: stamps.get(&miner.last_height).map_or(0, |(_, time)| *time),
            avg_hashrate: rate * share,
            share,
            pool_name: PoolBody::of(&miner.script, &explorer.names).name,
        }
    });
    Reply::json(&bodies.collect::<Vec<_>>(), CachePolicy::Revalidate)
}
