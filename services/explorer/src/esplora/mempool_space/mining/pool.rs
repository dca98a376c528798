//! `GET /api/v1/mining/pool/{slug}…`: the details of one miner.

use axum::extract::{Path, State};
use serde::{Deserialize, Serialize};
use synod_explorer_index::pool::script_key;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::MinerShare;
use utoipa::{IntoParams, ToSchema};

use super::pools::{PoolBody, PoolHashrateBody, shares};
use crate::esplora::mempool_space::blocks::{self, ExtendedBody};
use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse::{self, Subject};

/// Blocks of a miner in one response.
const PAGE: u32 = 10;

/// Which miner.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct SlugPath {
    /// The address that its rewards go to.
    #[param(example = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080")]
    slug: String,
}

/// Finds a miner by the key of its script among those of an interval; returns the height from which on they were counted.
async fn find(
    snapshot: &mut Snapshot,
    key: &[u8; 32],
    interval: &str,
) -> Result<(u32, Option<MinerShare>), Refusal> {
    let (from, miners) = shares(snapshot, interval).await?;
    let own = miners.into_iter().find(|it| script_key(&it.script) == *key);
    Ok((from, own))
}

fn unknown() -> Refusal {
    Refusal::missing("This mining pool does not exist")
}

fn key_of(slug: &str) -> Result<[u8; 32], Refusal> {
    let key = Subject::Address.key(slug);
    key.or_else(|_| Subject::ScriptHash.key(slug))
        .map_err(|_| unknown())
}

/// The details of a miner.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = PoolDetails)]
pub(crate) struct PoolDetailsBody {
    /// The miner.
    pool: PoolBody,
    /// Its blocks.
    block_count: SpansBody<u32>,
    /// Its share of all blocks, 0 to 1.
    block_share: SpansBody<f64>,
    /// Its share of the current hash rate, estimated from one week of blocks.
    estimated_hashrate: f64,
}

/// A value for each of several time periods.
#[derive(Serialize, ToSchema)]
#[schema(as = PoolSpans)]
pub(crate) struct SpansBody<T> {
    /// The whole chain.
    all: T,
    /// A day.
    #[serde(rename = "24h")]
    day: T,
    /// A week.
    #[serde(rename = "1w")]
    week: T,
}

impl<T> SpansBody<T> {
    fn of([all, day, week]: [T; 3]) -> Self {
        Self { all, day, week }
    }
}

/// Get a miner
#[utoipa::path(
    get,
    path = "/mining/pool/{slug}",
    operation_id = "getPool",
    tag = "mempool-v1",
    params(SlugPath),
    responses((status = 200, description = "The miner.", body = PoolDetailsBody), NotFound),
)]
pub(crate) async fn pool(
    State(explorer): State<Explorer>,
    Path(path): Path<SlugPath>,
) -> HandlerResult {
    let key = key_of(&path.slug)?;
    let mut snapshot = explorer.snapshot().await?;
    let (mut counts, mut parts, mut script) = ([0; 3], [0.0; 3], None);
    for (index, interval) in ["", "24h", "1w"].into_iter().enumerate() {
        let (from, own) = find(&mut snapshot, &key, interval).await?;
        let Some(own) = own else { continue };
        counts[index] = own.blocks;
        parts[index] = f64::from(own.blocks) / f64::from(snapshot.tip.height + 1 - from);
        script = Some(own.script);
    }
    let body = PoolDetailsBody {
        pool: PoolBody::of(&script.ok_or_else(unknown)?, &explorer.names),
        estimated_hashrate: snapshot.present_hash_rate().await? * parts[2],
        block_count: SpansBody::of(counts),
        block_share: SpansBody::of(parts),
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

/// List the hash rates of a miner over time
///
/// Over up to 100 ranges of the chain, oldest first, starting at its first block. Its hash rate is
/// estimated from its share of each range's blocks.
#[utoipa::path(
    get,
    path = "/mining/pool/{slug}/hashrate",
    operation_id = "listHashratesOfPool",
    tag = "mempool-v1",
    params(SlugPath),
    responses((status = 200, description = "The hash rates.", body = Vec<PoolHashrateBody>), NotFound),
)]
pub(crate) async fn hashrates(
    State(explorer): State<Explorer>,
    Path(path): Path<SlugPath>,
) -> HandlerResult {
    let key = key_of(&path.slug)?;
    let mut snapshot = explorer.snapshot().await?;
    let (from, own) = find(&mut snapshot, &key, "").await?;
    let script = own.ok_or_else(unknown)?.script;
    let heights = snapshot.reader.mined_since(from, &script).await?;
    let name = PoolBody::of(&script, &explorer.names).name;
    let before = heights.first().map_or(0, |height| height.saturating_sub(1));
    let until = |height: u32| heights.partition_point(|it| *it <= height);
    let rates = snapshot.hash_rates(before).await?;
    let bodies = rates.iter().map(|rate| {
        let own = (until(rate.last) - until(rate.before)) as f64;
        let share = own / f64::from(rate.last - rate.before);
        PoolHashrateBody {
            timestamp: rate.time,
            avg_hashrate: rate.hashes_per_second * share,
            share,
            pool_name: name.clone(),
        }
    });
    Reply::json(&bodies.collect::<Vec<_>>(), CachePolicy::Revalidate)
}

/// List the latest blocks of a miner
#[utoipa::path(
    get,
    path = "/mining/pool/{slug}/blocks",
    operation_id = "listLatestPoolBlocks",
    tag = "mempool-v1",
    params(SlugPath),
    responses((status = 200, description = "Up to ten blocks, the newest first.", body = Vec<ExtendedBody>), NotFound),
)]
pub(crate) async fn latest_blocks(
    State(explorer): State<Explorer>,
    Path(path): Path<SlugPath>,
) -> HandlerResult {
    blocks_below(&explorer, &path.slug, None).await
}

/// List blocks of a miner below a height
#[utoipa::path(
    get,
    path = "/mining/pool/{slug}/blocks/{height}",
    operation_id = "listPoolBlocks",
    tag = "mempool-v1",
    params(SlugPath, ("height" = u32, Path, description = "The blocks are below this height.", example = 1000)),
    responses((status = 200, description = "Up to ten blocks, the newest first.", body = Vec<ExtendedBody>), NotFound),
)]
pub(crate) async fn pool_blocks(
    State(explorer): State<Explorer>,
    Path((slug, height)): Path<(String, String)>,
) -> HandlerResult {
    blocks_below(&explorer, &slug, Some(parse::number(&height)?)).await
}

async fn blocks_below(explorer: &Explorer, slug: &str, height: Option<u32>) -> HandlerResult {
    let (key, names) = (key_of(slug)?, &explorer.names);
    let mut snapshot = explorer.snapshot().await?;
    let below = height.unwrap_or(u32::MAX);
    let mut bodies: Vec<ExtendedBody> = Vec::new();
    for height in snapshot.reader.rewarded_below(&key, below, PAGE).await? {
        bodies.extend(blocks::down_from(names, &mut snapshot, height, 1).await?);
    }
    Reply::json(&bodies, CachePolicy::Revalidate)
}
