//! Unspent outputs and addresses.

use bitcoin::{AddressType, Script};
use serde_json::{Value, json};
use synod_api::node::coins::ScanCoins;
use synod_api::node::{OutputBody, OutputStatus};
use synod_api::{HashHex, HexBytes, NodeClient};
use synod_service::off_runtime;

use super::descriptors::expand;
use crate::amount::btc;
use crate::call::Call;
use crate::error::{Code, Found, Result, RpcError};
use crate::json::{Json, Object, parse_address};
use crate::render::{is_unspendable, script_pubkey, without_nulls};

/// Returns whether an output is in the UTXO set of the tip, whatever the mempool spends.
pub(super) fn is_coin(output: &OutputBody) -> bool {
    let script = output.script_pubkey.as_ref();
    output.status != OutputStatus::Spent
        && output.height.is_some_and(|it| it > 0)
        && script.is_some_and(|it| !is_unspendable(Script::from_bytes(&it.0)))
}

/// Finds an output in the UTXO set, or in that set as the mempool changes it.
pub(crate) async fn find_unspent(
    node: &NodeClient,
    txid: HashHex,
    vout: u32,
    includes_mempool: bool,
) -> Result<Option<OutputBody>> {
    Ok(node.output(txid, vout).await.found()?.filter(|output| {
        if includes_mempool {
            output.status == OutputStatus::Unspent && (output.height.is_none() || is_coin(output))
        } else {
            is_coin(output)
        }
    }))
}

pub(super) async fn gettxout(call: Call) -> Result<Value> {
    let (node, txid, vout) = (&call.context.node, call.get("txid")?, call.get("n")?);
    let includes_mempool = call.get_or("include_mempool", true)?;
    let Some(output) = find_unspent(node, txid, vout, includes_mempool).await? else {
        return Ok(Value::Null);
    };
    let script = output.script_pubkey.as_ref();
    Ok(json!({
        "bestblock": output.best_block_hash,
        "confirmations": output.confirmations,
        "value": output.value_sat.map(btc),
        "scriptPubKey": script.map(|it| script_pubkey(Script::from_bytes(&it.0))),
        "coinbase": output.is_coinbase,
    }))
}

pub(super) async fn gettxspendingprevout(call: Call) -> Result<Value> {
    let outputs: Vec<Object> = call.get("outputs")?;
    if outputs.is_empty() {
        return Err(Code::INVALID_PARAMETER.error("Invalid parameter, outputs are missing"));
    }
    let mut results = Vec::new();
    for output in &outputs {
        let (txid, vout) = outpoint(output)?;
        let found = call.context.node.output(txid, vout).await.found()?;
        let spender = found.and_then(|it| it.spender).map(|it| it.txid);
        let result = json!({ "txid": txid, "vout": vout, "spendingtxid": spender });
        results.push(without_nulls(result));
    }
    Ok(results.into())
}

/// Reads the members `txid` and `vout`.
pub(crate) fn outpoint(object: &Object<'_>) -> Result<(HashHex, u32)> {
    let invalid = |reason| Code::INVALID_PARAMETER.error(format!("Invalid parameter, {reason}"));
    let (txid, vout) = (object.get("txid")?, object.get::<Json>("vout")?);
    match vout.kind() {
        "number" if vout.get::<i64>()? < 0 => Err(invalid("vout cannot be negative")),
        "number" => Ok((txid, vout.get()?)),
        _ => Err(invalid("missing vout key")),
    }
}

pub(super) async fn scantxoutset(call: Call) -> Result<Value> {
    let scans = &call.context.scans;
    match call.get::<String>("action")?.as_str() {
        "start" => {}
        // The node scans in one request, and reports no progress.
        "status" => {
            return Ok((scans.receiver_count() > 0)
                .then(|| json!({"progress": 0}))
                .into());
        }
        "abort" => return Ok(scans.send(()).is_ok().into()),
        action => return Err(Code::INVALID_PARAMETER.error(format!("Invalid action '{action}'"))),
    }
    let mut aborted = scans.subscribe();
    let node = call.context.node.clone();
    tokio::select! {
        // The node lets one scan run at a time, and a large result takes long to convert.
        result = off_runtime(async move { scan(&call).await }) => return result,
        _ = aborted.changed() => {}
    }
    let chain = node.chain().await?;
    Ok(json!({
        "success": false, "txouts": 0, "height": chain.height, "bestblock": chain.best_block_hash,
        "unspents": [], "total_amount": btc(0_u64),
    }))
}

async fn scan(call: &Call) -> Result<Value> {
    let missing = || Code::MISC.error("scanobjects argument is required for the start action");
    let objects = call.get::<Option<_>>("scanobjects")?.ok_or_else(missing)?;
    let descriptors = expand(objects).await?;
    let scripts = descriptors.keys().map(|it| HexBytes(it.to_bytes()));
    let request = ScanCoins {
        scripts: scripts.collect(),
    };
    let scan = call.context.node.scan_coins(&request).await;
    let scan = scan.map_err(RpcError::of_read)?;
    let unspents = scan.coins.iter().map(|found| {
        json!({
            "txid": found.txid,
            "vout": found.vout,
            "scriptPubKey": found.coin.script_pubkey,
            "desc": descriptors.get(Script::from_bytes(&found.coin.script_pubkey.0)),
            "amount": btc(found.coin.value_sat),
            "coinbase": found.coin.is_coinbase,
            "height": found.coin.height,
            "blockhash": found.block_hash,
            "confirmations": scan.tip.height.saturating_sub(found.coin.height) + 1,
        })
    });
    let total: u64 = scan.coins.iter().map(|it| it.coin.value_sat.to_sat()).sum();
    Ok(json!({
        "success": true,
        "txouts": scan.scanned,
        "height": scan.tip.height,
        "bestblock": scan.tip.hash,
        "unspents": unspents.collect::<Value>(),
        "total_amount": btc(total),
    }))
}

pub(super) async fn validateaddress(call: Call) -> Result<Value> {
    let Some(address) = parse_address(&call.get::<String>("address")?) else {
        let error = "Invalid or unsupported Segwit (Bech32) or Base58 encoding.";
        return Ok(json!({ "isvalid": false, "error": error, "error_locations": [] }));
    };
    let program = address.witness_program();
    let is_script = |kind| !matches!(kind, AddressType::P2pkh | AddressType::P2wpkh);
    Ok(without_nulls(json!({
        "isvalid": true,
        "address": address.to_string(),
        "scriptPubKey": address.script_pubkey().to_hex_string(),
        "isscript": address.address_type().map(is_script),
        "iswitness": program.is_some(),
        "witness_version": program.map(|it| it.version().to_num()),
        "witness_program": program.map(|it| const_hex::encode(it.program())),
    })))
}
