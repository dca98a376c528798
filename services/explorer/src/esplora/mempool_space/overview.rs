//! `GET /api/v1/init-data`, which is also the first message of a websocket.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::pool::PoolView;
use synod_explorer_index::snapshot::Snapshot;
use utoipa::ToSchema;

use super::backend_info::{self, BackendBody};
use super::blocks::{self, ExtendedBody};
use super::difficulty_adjustment::{AdjustmentBody, next_adjustment};
use super::fees::FeesBody;
use super::mempool_blocks::MempoolBlockBody;
use crate::esplora::mempool_recent::RecentBody;
use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// Blocks in an overview.
pub(super) const BLOCKS: u32 = 8;
/// Transactions in an overview.
pub(super) const TRANSACTIONS: usize = 6;
/// Satoshis a coin.
const COIN: f64 = 100_000_000.0;

/// The chain and the mempool at a glance.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Overview)]
pub(crate) struct OverviewBody {
    /// Mempool statistics.
    mempool_info: MempoolInfoBody,
    /// The last eight blocks, the newest last.
    blocks: Vec<ExtendedBody>,
    /// The projected blocks, the next one first.
    #[serde(rename = "mempool-blocks")]
    mempool_blocks: Vec<MempoolBlockBody>,
    /// The transactions that arrived last in the mempool.
    transactions: Vec<RecentBody>,
    /// The backend and its chain.
    backend_info: BackendBody,
    /// The next difficulty adjustment.
    da: AdjustmentBody,
    /// Fee rates to recommend; null until the node has responded.
    fees: Option<FeesBody>,
}

/// Mempool information, as in Bitcoin Core's `getmempoolinfo`.
#[derive(Serialize, ToSchema)]
#[schema(as = MempoolInfo)]
pub(crate) struct MempoolInfoBody {
    /// True once the index has reached the node's tip.
    loaded: bool,
    /// Transactions.
    size: usize,
    /// Their virtual bytes.
    bytes: u64,
    /// Their fees in BTC.
    total_fee: f64,
    /// Their memory usage in the node, in bytes. This and the following fields are null while the node is unreachable.
    usage: Option<u64>,
    /// The memory limit of the mempool, in bytes.
    maxmempool: Option<u64>,
    /// The current minimum fee rate of the mempool, in BTC/kvB.
    mempoolminfee: Option<f64>,
    /// The minimum relay fee rate, in BTC/kvB.
    minrelaytxfee: Option<f64>,
    /// The incremental relay fee rate, in BTC/kvB.
    incrementalrelayfee: Option<f64>,
}

/// Get the chain and the mempool at a glance
#[utoipa::path(
    get,
    path = "/init-data",
    operation_id = "getOverview",
    tag = "mempool-v1",
    responses((status = 200, description = "Blocks, mempool and fees.", body = OverviewBody)),
)]
pub(crate) async fn overview(State(explorer): State<Explorer>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let body = OverviewBody::of(&explorer, &mut snapshot).await?;
    Reply::json(&body, CachePolicy::Revalidate)
}

impl OverviewBody {
    pub(super) async fn of(explorer: &Explorer, snapshot: &mut Snapshot) -> Result<Self, Refusal> {
        let pool = snapshot.pool.clone();
        let height = snapshot.tip.height;
        let mut blocks = blocks::down_from(&explorer.names, snapshot, height, BLOCKS).await?;
        blocks.reverse();
        Ok(Self {
            mempool_info: MempoolInfoBody::of(explorer, &pool).await,
            blocks,
            mempool_blocks: MempoolBlockBody::list(&pool),
            transactions: RecentBody::list(&pool, TRANSACTIONS),
            backend_info: backend_info::describe(explorer, snapshot).await?,
            da: next_adjustment(explorer, snapshot).await?,
            fees: FeesBody::of(explorer).await.ok(),
        })
    }
}

impl MempoolInfoBody {
    pub(super) async fn of(explorer: &Explorer, pool: &PoolView) -> Self {
        let limits = explorer.node.mempool_limits().await;
        let limits = limits.as_ref();
        Self {
            loaded: explorer.follower.has_caught_up(),
            size: pool.len(),
            bytes: pool.vsize(),
            total_fee: pool.fees_sat() as f64 / COIN,
            usage: limits.map(|it| it.memory_bytes),
            maxmempool: limits.map(|it| it.memory_limit_bytes),
            mempoolminfee: limits.map(|it| it.minimum_fee_sat_kvb as f64 / COIN),
            minrelaytxfee: limits.map(|_| explorer.min_relay_sat_kvb() / COIN),
            incrementalrelayfee: limits.map(|it| it.incremental_fee_sat_kvb as f64 / COIN),
        }
    }
}
