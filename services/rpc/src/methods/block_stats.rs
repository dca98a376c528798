//! `getblockstats`.

use bitcoin::{Transaction, VarInt};
use serde_json::{Map, Value, json};
use synod_api::node::BlockBody;
use synod_api::{HashHex, NodeClient};

use super::blocks::{FullBlock, with_full_block, with_summary};
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::Json;
use crate::render::{self, is_unspendable};

/// What Core counts for a coin besides its script: outpoint, height, coinbase flag and value.
const COIN_OVERHEAD_BYTES: usize = 36 + 4 + 1 + 8;

/// A transaction other than the coinbase.
struct Spend<'a> {
    transaction: &'a Transaction,
    size: u64,
    weight: u64,
    fee: u64,
}

impl Spend<'_> {
    /// In sat/vB, rounded down.
    fn fee_rate(&self) -> u64 {
        ratio(self.fee * 4, self.weight)
    }
}

pub(super) async fn getblockstats(call: Call) -> Result<Value> {
    let context = &call.context;
    let selected: Vec<String> = call.get_or("stats", Vec::new())?;
    let hash = by_hash_or_height(&context.node, call.get("hash_or_height")?).await?;
    let block = with_summary(context, hash, std::convert::identity).await?;
    with_full_block(context, hash, move |full| {
        statistics(&block, full, &selected)
    })
    .await
}

fn statistics(block: &BlockBody, full: &FullBlock, selected: &[String]) -> Result<Value> {
    if !full.is_connected() {
        return Err(Code::MISC.error("Undo data not available"));
    }
    let of_block = json!({
        "blockhash": block.header.hash,
        "height": block.header.height,
        "mediantime": block.header.median_time,
        "subsidy": block.subsidy_sat,
        "time": block.header.time,
        "txs": block.header.transaction_count,
    });
    let parts = [
        of_block,
        of_spends(full),
        of_coins(full, block.header.height),
    ];
    let all = parts.iter().filter_map(Value::as_object).flatten();
    let mut all: Map<_, _> = all.map(|(name, it)| (name.clone(), it.clone())).collect();
    if let Some(name) = selected.iter().find(|it| !all.contains_key(*it)) {
        return Err(Code::INVALID_PARAMETER.error(format!("Invalid selected statistic '{name}'")));
    }
    all.retain(|name, _| selected.is_empty() || selected.contains(name));
    Ok(all.into())
}

async fn by_hash_or_height(node: &NodeClient, block: Json<'_>) -> Result<HashHex> {
    if block.kind() != "number" {
        return block.get();
    }
    let height = block.get::<i64>()?;
    if let Ok(height) = u32::try_from(height)
        && let Some(header) = node.headers(height, 1).await?.items.first()
    {
        return Ok(header.hash);
    }
    let reason = match height {
        ..0 => "is negative".to_owned(),
        _ => format!("after current tip {}", node.chain().await?.height),
    };
    Err(Code::INVALID_PARAMETER.error(format!("Target block height {height} {reason}")))
}

fn of_spends(full: &FullBlock) -> Value {
    let spends = full
        .transactions()
        .skip(1)
        .map(|(transaction, spent)| Spend {
            transaction,
            size: transaction.total_size() as u64,
            weight: transaction.weight().to_wu(),
            fee: render::fee(transaction, spent),
        });
    let mut spends: Vec<_> = spends.collect();
    spends.sort_by_key(Spend::fee_rate);
    let (fees, sizes) = (sorted(&spends, |it| it.fee), sorted(&spends, |it| it.size));
    let (fee, size): (u64, u64) = (fees.iter().sum(), sizes.iter().sum());
    let (count, weight) = (spends.len() as u64, spends.iter().map(|it| it.weight).sum());
    let segwit = || spends.iter().filter(|it| it.weight < it.size * 4);
    let outputs = spends.iter().flat_map(|it| &it.transaction.output);
    json!({
        "avgfee": ratio(fee, count),
        "avgfeerate": ratio(fee * 4, weight),
        "avgtxsize": ratio(size, count),
        "feerate_percentiles": ([10, 25, 50, 75, 90].map(|it| percentile(&spends, weight, it))),
        "maxfee": fees.last().unwrap_or(&0),
        "maxfeerate": spends.last().map_or(0, Spend::fee_rate),
        "maxtxsize": sizes.last().unwrap_or(&0),
        "medianfee": median(&fees),
        "mediantxsize": median(&sizes),
        "minfee": fees.first().unwrap_or(&0),
        "minfeerate": spends.first().map_or(0, Spend::fee_rate),
        "mintxsize": sizes.first().unwrap_or(&0),
        "swtotal_size": segwit().map(|it| it.size).sum::<u64>(),
        "swtotal_weight": segwit().map(|it| it.weight).sum::<u64>(),
        "swtxs": segwit().count(),
        "total_out": outputs.map(|it| it.value.to_sat()).fold(0, u64::saturating_add),
        "total_size": size,
        "total_weight": weight,
        "totalfee": fee,
    })
}

/// The `actual` figures leave out outputs that never enter the UTXO set.
fn of_coins(full: &FullBlock, height: u32) -> Value {
    let outputs = || full.block.txdata.iter().flat_map(|it| &it.output);
    let actual = outputs().filter(|it| height > 0 && !is_unspendable(&it.script_pubkey));
    let spent = full.transactions().flat_map(|(_, spent)| spent);
    let spent = count_and_size(spent.map(|it| it.script_pubkey.0.len()));
    let created = count_and_size(outputs().map(|it| it.script_pubkey.len()));
    let actual = count_and_size(actual.map(|it| it.script_pubkey.len()));
    json!({
        "ins": spent.0,
        "outs": created.0,
        "utxo_increase": created.0 - spent.0,
        "utxo_size_inc": created.1 - spent.1,
        "utxo_increase_actual": actual.0 - spent.0,
        "utxo_size_inc_actual": actual.1 - spent.1,
    })
}

fn count_and_size(script_lengths: impl Iterator<Item = usize>) -> (isize, isize) {
    let sizes = script_lengths.map(|it| COIN_OVERHEAD_BYTES + VarInt::from(it).size() + it);
    sizes.fold((0, 0), |sum, size| (sum.0 + 1, sum.1 + size.cast_signed()))
}

fn ratio(dividend: u64, divisor: u64) -> u64 {
    dividend.checked_div(divisor).unwrap_or(0)
}

fn sorted(spends: &[Spend<'_>], figure: fn(&Spend<'_>) -> u64) -> Vec<u64> {
    let mut figures: Vec<_> = spends.iter().map(figure).collect();
    figures.sort_unstable();
    figures
}

fn median(sorted: &[u64]) -> u64 {
    match sorted.len() {
        0 => 0,
        count => sorted[(count - 1) / 2].midpoint(sorted[count / 2]),
    }
}

/// Returns the fee rate at a percentile of the weight, of spends that are sorted by fee rate.
fn percentile(spends: &[Spend<'_>], total_weight: u64, percent: u64) -> u64 {
    let mut weight = 0;
    let reached = spends.iter().find(|it| {
        weight += it.weight;
        weight * 100 >= total_weight * percent
    });
    reached.map_or(0, Spend::fee_rate)
}
