//! The mempool's entries and fee rates.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use synod_api::node::mempool_lookup::DetailedEntry;
use synod_api::node::{MAX_PAGE, MempoolEntry};
use synod_api::{HashHex, NodeClient};

use crate::amount::{btc, signed_btc};
use crate::call::Call;
use crate::context::{MAX_INLINE_ITEMS, MAX_INLINE_JSON_BYTES};
use crate::error::{Code, Result, RpcError};

/// The highest confirmation target, in blocks.
const MAX_TARGET: u32 = 1008;
/// An id in a list, with its quotes and a comma.
const TXID_JSON_BYTES: usize = 67;

/// Returns the entries of those transactions that are in the mempool.
pub(super) async fn look_up(node: &NodeClient, txids: &[HashHex]) -> Result<Vec<DetailedEntry>> {
    let mut entries = Vec::new();
    for chunk in txids.chunks(MAX_PAGE as usize) {
        let found = node.look_up_entries(chunk).await;
        entries.extend(found.map_err(RpcError::of_read)?.entries);
    }
    Ok(entries)
}

async fn entry_of(call: &Call) -> Result<DetailedEntry> {
    let found = look_up(&call.context.node, &[call.get("txid")?])
        .await?
        .pop();
    found.ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Transaction not in mempool"))
}

fn show(detailed: &DetailedEntry) -> Value {
    let entry = &detailed.entry;
    json!({
        "vsize": entry.vsize,
        "weight": entry.weight,
        "time": entry.time,
        "height": detailed.height,
        "descendantcount": entry.descendant_count,
        "descendantsize": entry.descendant_vsize,
        "ancestorcount": entry.ancestor_count,
        "ancestorsize": entry.ancestor_vsize,
        "wtxid": entry.wtxid,
        "fees": {
            "base": btc(entry.fee_sat),
            "modified": signed_btc(detailed.modified_fee_sat),
            "ancestor": btc(entry.ancestor_fee_sat),
            "descendant": btc(entry.descendant_fee_sat),
        },
        "depends": entry.depends,
        "spentby": entry.spent_by,
        "bip125-replaceable": detailed.signals_replacement,
        // The node keeps no set of transactions to announce again.
        "unbroadcast": false,
    })
}

fn by_txid(entries: &[DetailedEntry]) -> Value {
    let members = entries
        .iter()
        .map(|it| (it.entry.txid.to_string(), show(it)));
    members.collect::<Map<_, _>>().into()
}

pub(super) async fn getmempoolentry(call: Call) -> Result<Value> {
    Ok(show(&entry_of(&call).await?))
}

pub(super) async fn getrawmempool(call: Call) -> Result<Value> {
    let is_verbose = call.get_or("verbose", false)?;
    let has_sequence = call.get_or("mempool_sequence", false)?;
    if is_verbose && has_sequence {
        let message = "Verbose results cannot contain mempool sequence values.";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let node = call.context.node.clone();
    let json = node
        .mempool_txids_unparsed()
        .await
        .map_err(RpcError::of_read)?;
    let is_long = match is_verbose {
        true => json.size() > MAX_INLINE_ITEMS * TXID_JSON_BYTES,
        false => json.size() > MAX_INLINE_JSON_BYTES,
    };
    let list = async move {
        let mempool = json.parse()?;
        Ok::<_, RpcError>(match (is_verbose, has_sequence) {
            (true, _) => by_txid(&look_up(&node, &mempool.txids).await?),
            (false, true) => {
                json!({ "txids": mempool.txids, "mempool_sequence": mempool.sequence })
            }
            (false, false) => json!(mempool.txids),
        })
    };
    call.context.conversions.run_if(is_long, list).await
}

pub(super) async fn getmempoolancestors(call: Call) -> Result<Value> {
    relatives(&call, |it| &it.depends).await
}

pub(super) async fn getmempooldescendants(call: Call) -> Result<Value> {
    relatives(&call, |it| &it.spent_by).await
}

/// Follows links one generation at a time; the mempool's chain limits bound their number.
async fn relatives(call: &Call, links: fn(&MempoolEntry) -> &Vec<HashHex>) -> Result<Value> {
    let is_verbose = call.get_or("verbose", false)?;
    let mut next = links(&entry_of(call).await?.entry).clone();
    let (mut seen, mut found) = (BTreeSet::new(), Vec::new());
    while !next.is_empty() {
        next.retain(|it| seen.insert(*it));
        let generation = look_up(&call.context.node, &next).await?;
        next = generation
            .iter()
            .flat_map(|it| links(&it.entry))
            .copied()
            .collect();
        found.extend(generation);
    }
    Ok(if is_verbose {
        by_txid(&found)
    } else {
        found.iter().map(|it| json!(it.entry.txid)).collect()
    })
}

pub(super) async fn getmempoolinfo(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let (mempool, status) = tokio::try_join!(node.mempool(), node.node_status())?;
    Ok(json!({
        // The node restores its mempool before it serves requests.
        "loaded": true,
        "size": mempool.transactions,
        "bytes": mempool.vsize,
        "usage": mempool.memory_bytes,
        "total_fee": btc(mempool.total_fee_sat),
        "maxmempool": mempool.memory_limit_bytes,
        "mempoolminfee": btc(mempool.minimum_fee_sat_kvb.max(status.min_relay_fee_sat_kvb)),
        "minrelaytxfee": btc(status.min_relay_fee_sat_kvb),
        "incrementalrelayfee": btc(mempool.incremental_fee_sat_kvb),
        "unbroadcastcount": 0,
        "fullrbf": status.has_full_rbf,
    }))
}

pub(super) async fn estimatesmartfee(call: Call) -> Result<Value> {
    let target = u32::try_from(call.get::<i64>("conf_target")?).unwrap_or(0);
    if !(1..=MAX_TARGET).contains(&target) {
        let message = format!("Invalid conf_target, must be between 1 and {MAX_TARGET}");
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let mode = call.get_or("estimate_mode", "unset".to_owned())?;
    if !["unset", "economical", "conservative"].contains(&mode.to_ascii_lowercase().as_str()) {
        return Err(Code::INVALID_PARAMETER.error(
            r#"Invalid estimate_mode parameter, must be one of: "unset", "economical", "conservative""#,
        ));
    }
    let fees = call.context.node.fees().await?;
    let nearest = fees.estimates.range(..=target).next_back();
    let sat_per_vb = nearest.map_or(fees.minimum_sat_vb, |(_, rate)| *rate);
    Ok(json!({ "feerate": (sat_per_vb * 1000.0).round() / 1e8, "blocks": target }))
}

pub(super) async fn prioritisetransaction(call: Call) -> Result<Value> {
    let (txid, delta) = (call.get("txid")?, call.get("fee_delta")?);
    if call.get_or("dummy", 0.0)? != 0.0 {
        return Err(Code::INVALID_PARAMETER.error(
            "Priority is no longer supported, dummy argument to prioritisetransaction must be 0.",
        ));
    }
    call.context.node.add_fee_delta(txid, delta).await?;
    Ok(true.into())
}
