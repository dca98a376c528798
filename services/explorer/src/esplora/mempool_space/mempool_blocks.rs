//! `GET /api/v1/fees/mempool-blocks`.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::pool::{PoolView, ProjectedBlock};
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;

/// A projected block.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = MempoolBlock)]
pub(crate) struct MempoolBlockBody {
    /// Bytes.
    block_size: u64,
    /// Virtual bytes.
    #[serde(rename = "blockVSize")]
    block_vsize: u64,
    /// Transactions.
    n_tx: usize,
    /// Fees in satoshis.
    total_fees: i64,
    /// The median fee rate in sat/vB.
    median_fee: f64,
    /// Fee rates from the lowest to the highest, in sat/vB.
    fee_range: Vec<f64>,
}

impl From<&ProjectedBlock> for MempoolBlockBody {
    fn from(block: &ProjectedBlock) -> Self {
        Self {
            block_size: block.size,
            block_vsize: block.vsize,
            n_tx: block.tx_count,
            total_fees: block.fees_sat,
            median_fee: block.median_rate(),
            fee_range: block.rate_range(),
        }
    }
}

/// List projected blocks
///
/// Up to eight, the next one first; the last one holds the rest.
#[utoipa::path(
    get,
    path = "/fees/mempool-blocks",
    operation_id = "listMempoolBlocks",
    tag = "mempool-v1",
    responses(
        (status = 200, description = "The blocks, the next one first.", body = Vec<MempoolBlockBody>),
    ),
)]
pub(crate) async fn mempool_blocks(State(explorer): State<Explorer>) -> HandlerResult {
    let pool = explorer.snapshot().await?.pool;
    Reply::json(&MempoolBlockBody::list(&pool), CachePolicy::Revalidate)
}

impl MempoolBlockBody {
    pub(super) fn list(pool: &PoolView) -> Vec<Self> {
        pool.projection().blocks.iter().map(Self::from).collect()
    }
}
