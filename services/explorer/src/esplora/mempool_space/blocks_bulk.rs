//! `GET /api/v1/blocks-bulk/{from}` and `/api/v1/blocks-bulk/{from}/{to}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::hex;
use utoipa::ToSchema;

use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Blocks in one response.
const MAX_BLOCKS: u32 = 100;

/// A block in a bulk response.
#[derive(Serialize, ToSchema)]
#[schema(as = BulkBlock)]
pub(crate) struct BulkBody {
    /// Its height.
    height: u32,
    /// Its hash.
    hash: String,
    /// Its time in Unix seconds.
    timestamp: u32,
    /// The median time past, in Unix seconds.
    median_timestamp: u32,
    /// The previous block's hash; null for the genesis block.
    previous_block_hash: Option<String>,
    /// The difficulty.
    difficulty: f64,
    /// The header in hex.
    header: String,
    /// The version, signed.
    version: i32,
    /// The compact target.
    bits: u32,
    /// The nonce.
    nonce: u32,
    /// Bytes.
    size: u64,
    /// Weight units.
    weight: u64,
    /// Transactions.
    tx_count: u32,
    /// The Merkle root.
    merkle_root: String,
    /// Fees in satoshis.
    fee_total: i64,
    /// The sum of all outputs in satoshis.
    total_output_amt: i64,
    /// The median fee rate in sat/vB.
    median_fee: f64,
}

impl BulkBody {
    fn of(record: &BlockRecord) -> Self {
        let header = &record.header;
        let previous = (record.height > 0).then(|| header.previous_block_hash.to_string());
        Self {
            height: record.height,
            hash: record.hash.to_string(),
            timestamp: header.time,
            median_timestamp: record.median_time,
            previous_block_hash: previous,
            difficulty: header.bits.difficulty(),
            header: hex::encode(header.encode()),
            version: header.version,
            bits: header.bits.0,
            nonce: header.nonce,
            size: record.size,
            weight: record.weight,
            tx_count: record.tx_count,
            merkle_root: header.merkle_root.to_string(),
            fee_total: record.fees_sat,
            total_output_amt: record.output_sat,
            median_fee: record.rates.unwrap_or_default().median(),
        }
    }
}

/// List many blocks from a height up
///
/// Up to 100, with `X-Truncated: true` if there are more.
#[utoipa::path(
    get,
    path = "/blocks-bulk/{from}",
    operation_id = "listBlocksUp",
    tag = "mempool-v1",
    params(("from" = u32, Path, description = "The height of the first block.", example = 0)),
    responses((status = 200, description = "The blocks.", body = Vec<BulkBody>)),
)]
pub(crate) async fn from(
    State(explorer): State<Explorer>,
    Path(from): Path<String>,
) -> HandlerResult {
    list(&explorer, parse::number(&from)?, None).await
}

/// List the blocks between two heights
///
/// Up to 100.
#[utoipa::path(
    get,
    path = "/blocks-bulk/{from}/{to}",
    operation_id = "listBlocksBetween",
    tag = "mempool-v1",
    params(
        ("from" = u32, Path, description = "The height of the first block.", example = 0),
        ("to" = u32, Path, description = "The height of the last block.", example = 1),
    ),
    responses((status = 200, description = "The blocks.", body = Vec<BulkBody>)),
)]
pub(crate) async fn between(
    State(explorer): State<Explorer>,
    Path((from, to)): Path<(String, String)>,
) -> HandlerResult {
    list(&explorer, parse::number(&from)?, Some(parse::number(&to)?)).await
}

async fn list(explorer: &Explorer, from: u32, to: Option<u32>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let most = from.saturating_add(MAX_BLOCKS - 1);
    let is_truncated = to.is_none() && most < snapshot.tip.height;
    let to = match to {
        Some(to) if to < from => {
            return Err(Refusal::bad("The first height is above the last one"));
        }
        Some(to) if to > most => return Err(Refusal::bad("Up to 100 blocks can be requested")),
        to => to.unwrap_or(most).min(snapshot.tip.height),
    };
    let heights: Vec<u32> = (from..=to).collect();
    let records = snapshot.reader.blocks_at(&heights).await?;
    let bodies: Vec<BulkBody> = records.iter().map(BulkBody::of).collect();
    Reply::capped(&bodies, is_truncated)
}
