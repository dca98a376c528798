//! Methods for external miners.

use std::collections::{BTreeSet, HashMap};

use bitcoin::consensus::{deserialize, serialize};
use bitcoin::{Address, Block, Network, Script, Transaction, TxOut, Witness};
use serde_json::{Value, json};
use synod_api::node::status::ActivationHeights;
use synod_api::node::{SubmitStatus, Template, TemplateQuery};
use synod_api::{ClientError, NodeClient};

use super::chain::{CHAIN, chain_and_status};
use super::chain_stats::{HASH_RATE_BLOCKS, hash_rate};
use super::mempool::look_up;
use crate::call::Call;
use crate::context::MAX_INLINE_ITEMS;
use crate::error::{Code, Result, RpcError};
use crate::json::{Object, parse_hex};
use crate::render::{self, hash_hex, without_nulls};

/// How the output with the witness commitment begins (BIP141).
const COMMITMENT_PREFIX: [u8; 6] = [0x6a, 0x24, 0xaa, 0x21, 0xa9, 0xed];
const MAX_SIGOP_COST: u32 = 80_000;
const MAX_WEIGHT: u32 = 4_000_000;

fn commitment_of(coinbase: &Transaction) -> Option<&TxOut> {
    let is_commitment =
        |script: &[u8]| script.len() >= 38 && script.starts_with(&COMMITMENT_PREFIX);
    let mut outputs = coinbase.output.iter();
    outputs.rfind(|it| is_commitment(it.script_pubkey.as_bytes()))
}

/// Reads `template_request`.
fn template_query(request: &Object<'_>) -> Result<TemplateQuery> {
    let mode = request.get::<Option<String>>("mode")?;
    if mode.is_some_and(|it| it != "template") {
        return Err(Code::INVALID_PARAMETER.error("Invalid mode: only 'template' is supported"));
    }
    let rules: Option<Vec<String>> = request.get("rules")?;
    if !rules.is_some_and(|it| it.iter().any(|rule| rule == "segwit")) {
        return Err(Code::INVALID_PARAMETER.error(
            r#"getblocktemplate must be called with the segwit rule set (call with {"rules": ["segwit"]})"#,
        ));
    }
    Ok(TemplateQuery {
        // The caller builds its own coinbase, so this address is never paid.
        payout: Address::p2wsh(Script::new(), Network::Regtest).to_string(),
        longpoll: request.get("longpollid")?,
        longpoll_mempool: None,
        transactions: Some(true),
    })
}

pub(super) async fn getblocktemplate(call: Call) -> Result<Value> {
    let node = call.context.node.clone();
    let query = template_query(&call.get("template_request")?)?;
    let (chain, status) = chain_and_status(&node).await?;
    if !chain.is_mined() {
        let message = format!(
            "Blocks are sealed, not mined, under the engine {}",
            chain.engine
        );
        return Err(Code::MISC.error(message));
    }
    // A long poll waits without a turn.
    let polled = match query.longpoll {
        Some(_) => Some(synod_service::cancel_on_disconnect(node.template(&query)).await?),
        None => None,
    };
    let count = polled
        .as_ref()
        .map_or(chain.mempool_count, |it| it.transaction_count.into());
    let show = async move {
        let template = match polled {
            Some(template) => template,
            None => node.template(&query).await.map_err(RpcError::of_read)?,
        };
        show_template(&node, &template, status.activations).await
    };
    let is_long = count > MAX_INLINE_ITEMS as u64;
    call.context.conversions.run_if(is_long, show).await
}

async fn show_template(
    node: &NodeClient,
    template: &Template,
    heights: ActivationHeights,
) -> Result<Value> {
    let extra_nonce = vec![0; template.extra_nonce_bytes as usize];
    let (prefix, suffix) = (&template.coinbase_prefix.0, &template.coinbase_suffix.0);
    let coinbase = render::decode(&[&prefix[..], &extra_nonce, suffix].concat())?;
    let commitment = commitment_of(&coinbase).map(|it| it.script_pubkey.to_hex_string());
    let rules = [
        ("csv", heights.csv),
        ("!segwit", heights.segwit),
        ("taproot", 0),
    ];
    let rules = rules.iter().filter(|it| it.1 <= template.height);
    Ok(without_nulls(json!({
        "capabilities": [],
        "version": template.version,
        "rules": rules.map(|it| it.0).collect::<Value>(),
        "vbavailable": {},
        "vbrequired": 0,
        "previousblockhash": template.previous_block_hash,
        "transactions": template_transactions(node, template).await?,
        "coinbaseaux": {},
        "coinbasevalue": template.coinbase_value_sat,
        "longpollid": template.longpoll_id,
        "target": template.target,
        "mintime": template.min_time,
        "mutable": ["time", "transactions", "prevblock"],
        "noncerange": "00000000ffffffff",
        "sigoplimit": MAX_SIGOP_COST,
        "sizelimit": MAX_WEIGHT,
        "weightlimit": MAX_WEIGHT,
        "curtime": template.cur_time,
        "bits": template.bits,
        "height": template.height,
        "default_witness_commitment": commitment,
    })))
}

/// `sigops` is left out, as BIP22 allows, for a transaction that has left the mempool meanwhile.
async fn template_transactions(node: &NodeClient, template: &Template) -> Result<Vec<Value>> {
    let listed = template.transactions.as_deref().unwrap_or_default();
    let txids: Vec<_> = listed.iter().map(|it| it.txid).collect();
    let entries = look_up(node, &txids).await?.into_iter();
    let sigops: HashMap<_, _> = entries.map(|it| (it.entry.txid, it.sigop_cost)).collect();
    let positions: HashMap<_, _> = txids.into_iter().zip(1_u32..).collect();
    let shown = listed.iter().map(|it| {
        let transaction: Transaction = render::decode(&it.data.0)?;
        let parents = transaction
            .input
            .iter()
            .map(|it| hash_hex(it.previous_output.txid));
        Ok(without_nulls(json!({
            "data": it.data,
            "txid": it.txid,
            "hash": hash_hex(transaction.compute_wtxid()),
            "depends": parents.filter_map(|it| positions.get(&it)).collect::<BTreeSet<_>>(),
            "fee": it.fee_sat,
            "sigops": sigops.get(&it.txid),
            "weight": it.weight,
        })))
    });
    shown.collect()
}

pub(super) async fn submitblock(call: Call) -> Result<Value> {
    let block = parse_hex(&call.get::<String>("hexdata")?).and_then(|it| deserialize(&it).ok());
    let mut block: Block =
        block.ok_or_else(|| Code::DESERIALIZATION.error("Block decode failed"))?;
    let Some(coinbase) = block.txdata.first_mut().filter(|it| it.is_coinbase()) else {
        return Err(Code::DESERIALIZATION.error("Block does not start with a coinbase"));
    };
    // Miners may leave out the coinbase's witness, which the block's hash does not cover.
    if commitment_of(coinbase).is_some() && coinbase.input[0].witness.is_empty() {
        coinbase.input[0].witness = Witness::from_slice(&[[0; 32]]);
    }
    Ok(
        match call.context.node.submit_block(serialize(&block)).await {
            Ok(submitted) => match submitted.status {
                SubmitStatus::Active => Value::Null,
                SubmitStatus::Side => "inconclusive".into(),
                SubmitStatus::Duplicate => "duplicate".into(),
                SubmitStatus::Orphan => "prev-blk-not-found".into(),
            },
            Err(ClientError::Problem(problem)) if problem.known == Some(true) => {
                "duplicate-invalid".into()
            }
            Err(ClientError::Problem(problem)) if matches!(problem.status, 400 | 409 | 422) => {
                problem.code.into()
            }
            Err(error) => return Err(error.into()),
        },
    )
}

pub(super) async fn getmininginfo(call: Call) -> Result<Value> {
    let node = &call.context.node;
    let chain = node.chain().await?;
    let rate = hash_rate(node, &chain, chain.height, HASH_RATE_BLOCKS).await?;
    Ok(json!({
        "blocks": chain.height,
        "difficulty": chain.difficulty,
        "networkhashps": rate,
        "pooledtx": chain.mempool_count,
        "chain": CHAIN,
        "warnings": chain.warnings,
    }))
}

pub(super) async fn getprioritisedtransactions(call: Call) -> Result<Value> {
    let (node, mut shown, mut pooled) = (&call.context.node, json!({}), Vec::new());
    for priority in node.priorities().await? {
        shown[priority.txid.to_string()] =
            json!({ "fee_delta": priority.fee_delta_sat, "in_mempool": false });
        pooled.extend(priority.in_mempool.then_some(priority.txid));
    }
    for found in look_up(node, &pooled).await? {
        let member = &mut shown[found.entry.txid.to_string()];
        member["in_mempool"] = true.into();
        member["modified_fee"] = found.modified_fee_sat.into();
    }
    Ok(shown)
}
