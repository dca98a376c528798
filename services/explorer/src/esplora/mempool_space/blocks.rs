//! `GET /api/v1/blocks`, `/api/v1/blocks/{start}` and `/api/v1/block/{hash}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::index::Audit;
use synod_explorer_index::names::Names;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::BlockRecord;
use synod_primitives::hex;
use utoipa::ToSchema;

use super::mining::pools::PoolBody;
use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::bodies::BlockBody;
use crate::views::parse;
use crate::views::scripts::address_of;

/// Blocks in one response.
const PAGE: u32 = 15;

/// A block with extended data.
#[derive(Serialize, ToSchema)]
#[schema(as = BlockExtended)]
pub(crate) struct ExtendedBody {
    #[serde(flatten)]
    block: BlockBody,
    /// The extended data.
    extras: Extras,
}

/// Extended data of a block.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = BlockExtras)]
pub(crate) struct Extras {
    /// Fees in satoshis.
    total_fees: i64,
    /// The subsidy and fees, without first balances, in satoshis.
    reward: i64,
    /// The average fee per transaction, excluding the coinbase, in satoshis.
    avg_fee: i64,
    /// The average fee rate, in whole sat/vB.
    avg_fee_rate: i64,
    /// The coinbase's unlocking script in hex.
    coinbase_raw: String,
    /// The address that the coinbase pays first.
    coinbase_address: Option<String>,
    /// The printable characters of the coinbase's unlocking script.
    coinbase_signature_ascii: String,
    /// Virtual bytes.
    virtual_size: u64,
    /// The average transaction size in bytes.
    avg_tx_size: f64,
    /// The sum of all outputs in satoshis.
    total_output_amt: i64,
    /// The header in hex.
    header: String,
    /// When the explorer saw the block, in Unix seconds.
    first_seen: Option<i64>,
    /// Stale blocks at the same height.
    orphans: Vec<OrphanBody>,
    /// The median fee rate in sat/vB.
    median_fee: f64,
    /// Fee rate percentiles in sat/vB, from the minimum to the maximum.
    fee_range: Vec<f64>,
    /// The miner, identified by the address that received most of the reward.
    pool: Option<PoolBody>,
    /// The percentage of expected transactions that the block contains; null for blocks that the explorer did not see
    /// arrive.
    match_rate: Option<f64>,
    /// The fees that were expected, in satoshis.
    expected_fees: Option<i64>,
    /// The weight that was expected.
    expected_weight: Option<i64>,
}

/// A stale block.
#[derive(Serialize, ToSchema)]
#[schema(as = OrphanBlock)]
pub(crate) struct OrphanBody {
    /// Its height.
    height: u32,
    /// Its hash.
    hash: String,
}

/// List the 15 latest blocks with extended data
#[utoipa::path(
    get,
    path = "/blocks",
    operation_id = "listLatestBlocksExtended",
    tag = "mempool-v1",
    responses(
        (status = 200, description = "The blocks, from the tip down.", body = Vec<ExtendedBody>),
    ),
)]
pub(crate) async fn latest_blocks(State(explorer): State<Explorer>) -> HandlerResult {
    list(&explorer, None).await
}

/// List 15 blocks with extended data from a height down
#[utoipa::path(
    get,
    path = "/blocks/{start}",
    operation_id = "listBlocksExtended",
    tag = "mempool-v1",
    params(("start" = String, Path, description = "The height to go down from; anything else is the tip.")),
    responses(
        (status = 200, description = "The blocks.", body = Vec<ExtendedBody>),
        NotFound,
    ),
)]
pub(crate) async fn blocks_from(
    State(explorer): State<Explorer>,
    Path(start): Path<String>,
) -> HandlerResult {
    list(&explorer, start.parse().ok()).await
}

/// Get a block with extended data
#[utoipa::path(
    get,
    path = "/block/{hash}",
    operation_id = "getBlockExtended",
    tag = "mempool-v1",
    params(("hash" = String, Path, description = "The block's hash in hex.")),
    responses(
        (status = 200, description = "The block; stale ones are found too.", body = ExtendedBody),
        NotFound,
    ),
)]
pub(crate) async fn block(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    Reply::json(
        &extended(&explorer.names, &mut snapshot, &record).await?,
        CachePolicy::Revalidate,
    )
}

async fn list(explorer: &Explorer, start: Option<u32>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let start = start.unwrap_or(snapshot.tip.height);
    if start > snapshot.tip.height {
        return Err(Refusal::missing("Block not found"));
    }
    let bodies = down_from(&explorer.names, &mut snapshot, start, PAGE).await?;
    Reply::json(&bodies, CachePolicy::Revalidate)
}

/// Describes blocks of the active chain from a height down.
pub(super) async fn down_from(
    names: &Names,
    snapshot: &mut Snapshot,
    start: u32,
    limit: u32,
) -> Result<Vec<ExtendedBody>, Refusal> {
    let mut bodies = Vec::new();
    for record in snapshot.reader.blocks_down_from(start, limit).await? {
        bodies.push(extended(names, snapshot, &record).await?);
    }
    Ok(bodies)
}

/// The fee rate of all payments together in whole sat/vB, as in Bitcoin Core's `getblockstats`.
fn average_fee_rate(record: &BlockRecord, coinbase_weight: u64) -> i64 {
    let header_and_count = if record.tx_count < 253 { 81 } else { 83 };
    let weight = record
        .weight
        .saturating_sub(4 * header_and_count + coinbase_weight);
    record.fees_sat * 4 / i64::try_from(weight.max(1)).unwrap_or(i64::MAX)
}

pub(super) async fn extended(
    names: &Names,
    snapshot: &mut Snapshot,
    record: &BlockRecord,
) -> Result<ExtendedBody, Refusal> {
    let coinbase = snapshot.block_txs(record, 0, 1).await?.pop();
    let coinbase = coinbase.ok_or_else(|| Refusal::internal("a block without transactions"))?;
    let script = coinbase
        .transaction
        .inputs()
        .first()
        .map(|input| input.script_sig.clone());
    let script = script.unwrap_or_default();
    let payments = i64::from(record.tx_count.saturating_sub(1)).max(1);
    let virtual_size = record.weight.div_ceil(4);
    let orphans = snapshot.reader.stale_at(record.height).await?;
    let orphans = orphans.into_iter().filter(|hash| *hash != record.hash);
    let reward = coinbase.layout.reward(&coinbase.transaction);
    let payee = reward.payee().map(|output| output.script_pubkey);
    let mut outputs = reward.outputs().into_iter();
    let audit = snapshot.reader.audit(record.hash).await?;
    let rates = record.rates.unwrap_or_default();
    let extras = Extras {
        total_fees: record.fees_sat,
        reward: reward.sat(),
        avg_fee: record.fees_sat / payments,
        avg_fee_rate: average_fee_rate(record, coinbase.transaction.weight().0),
        coinbase_raw: hex::encode(script.as_bytes()),
        coinbase_address: outputs.find_map(|output| address_of(output.script_pubkey.as_bytes())),
        coinbase_signature_ascii: synod_explorer_index::text::printable(script.as_bytes()),
        virtual_size,
        avg_tx_size: record.size as f64 / f64::from(record.tx_count.max(1)),
        total_output_amt: record.output_sat,
        header: hex::encode(record.header.encode()),
        first_seen: record.seen_at,
        orphans: orphans
            .map(|hash| OrphanBody {
                height: record.height,
                hash: hash.to_string(),
            })
            .collect(),
        median_fee: rates.median(),
        fee_range: rates.0.to_vec(),
        pool: Some(PoolBody::of(&payee.unwrap_or_default(), names)),
        match_rate: audit.as_ref().map(Audit::match_rate),
        expected_fees: audit.as_ref().map(|it| it.expected_fees_sat),
        expected_weight: audit.as_ref().map(|it| it.expected_weight),
    };
    Ok(ExtendedBody {
        block: BlockBody::of(record),
        extras,
    })
}
