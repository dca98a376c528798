//! Methods that drive a test: mining on request, the clock, and marking blocks invalid.

use bitcoin::{Address, Network, Script, ScriptBuf, Transaction};
use serde_json::{Value, json};
use synod_api::control::{MineNetworkBlocks, SetNetworkTime};
use synod_api::node::dev_block::DevBlock;
use synod_api::{ClientError, HashHex, HexBytes, NodeClient};

use super::blocks::block_error;
use super::mempool::look_up;
use crate::call::Call;
use crate::context::Context;
use crate::descriptor::Descriptor;
use crate::error::{Code, Result, RpcError};
use crate::json::{Json, parse_address};
use crate::render::encode_transaction;

/// The most blocks of one request to the node, which handles no other meanwhile.
const BLOCKS_PER_REQUEST: u32 = 1000;
/// The blocks whose transactions `invalidateblock` returns to the mempool. Tests rely on Core dropping deeper ones.
const REFILL_BLOCKS: u32 = 10;

/// Translates the failure of a route for tests, which a node may lack.
fn dev_error(error: ClientError) -> RpcError {
    match error.status() {
        Some(404 | 405) => Code::MISC.error(
            "The node does not offer this method: it needs the option --dev, and most need the engine pow",
        ),
        _ => block_error(error),
    }
}

pub(super) async fn generatetoaddress(call: Call) -> Result<Value> {
    let count = call.get("nblocks")?;
    let address = parse_address(&call.get::<String>("address")?);
    let address =
        address.ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Error: Invalid address"))?;
    generate(&call.context, count, &address.script_pubkey()).await
}

pub(super) async fn generatetodescriptor(call: Call) -> Result<Value> {
    let count = call.get("num_blocks")?;
    let descriptor = Descriptor::parse(&call.get::<String>("descriptor")?)?;
    generate(&call.context, count, &payout_of(&descriptor)?).await
}

fn payout_of(descriptor: &Descriptor) -> Result<ScriptBuf> {
    if descriptor.is_ranged() {
        return Err(Code::INVALID_PARAMETER
            .error("Ranged descriptor not accepted. Maybe pass through deriveaddresses first?"));
    }
    // Of the scripts of `combo`, Core pays P2WPKH, or P2PKH if the key is uncompressed.
    let mut scripts = descriptor.derive(0)?;
    Ok(scripts.swap_remove(scripts.len() / 2).script)
}

async fn generate(context: &Context, count: i64, payout: &Script) -> Result<Value> {
    let count = u32::try_from(count.max(0));
    let mut left = count.map_err(|_| Code::MISC.error("JSON integer out of range"))?;
    let mut hashes = Vec::new();
    while left > 0 {
        let blocks = left.min(BLOCKS_PER_REQUEST);
        hashes.extend(mine(context, blocks, payout).await?);
        left -= blocks;
    }
    Ok(json!(hashes))
}

/// The control API responds when all nodes have the blocks. Where they are sealed, they pay their signers.
async fn mine(context: &Context, blocks: u32, payout: &Script) -> Result<Vec<HashHex>> {
    let address = Address::from_script(payout, Network::Regtest).ok();
    let address = address.map(|it| it.to_string());
    if let Some(control) = &context.control {
        let is_mined = context.node.chain().await?.is_mined();
        if address.is_some() || !is_mined {
            let request = MineNetworkBlocks {
                blocks,
                to: address.filter(|_| is_mined),
                node: None,
            };
            return Ok(control.mine(&request).await?.blocks);
        }
    }
    if let Some(address) = address {
        let mined = context.node.dev_mine(blocks, &address).await;
        return Ok(mined.map_err(dev_error)?.blocks);
    }
    let request = DevBlock {
        payout_script: payout.as_bytes().into(),
        transactions: None,
        dry_run: false,
    };
    let mut hashes = Vec::new();
    for _ in 0..blocks {
        let mined = context.node.dev_block(&request).await;
        hashes.push(mined.map_err(dev_error)?.hash);
    }
    Ok(hashes)
}

pub(super) async fn generateblock(call: Call) -> Result<Value> {
    let (node, output) = (&call.context.node, call.get::<String>("output")?);
    let payout = match (parse_address(&output), Descriptor::parse(&output)) {
        (Some(address), _) => address.script_pubkey(),
        (None, Ok(descriptor)) => payout_of(&descriptor)?,
        (None, Err(_)) => {
            return Err(Code::INVALID_ADDRESS_OR_KEY.error("Error: Invalid address or descriptor"));
        }
    };
    let mut transactions = Vec::new();
    for item in call.get::<Vec<Json>>("transactions")? {
        transactions.push(raw_or_of_mempool(node, item).await?);
    }
    let request = DevBlock {
        payout_script: payout.into_bytes().into(),
        transactions: Some(transactions),
        dry_run: !call.get_or("submit", true)?,
    };
    match node.dev_block(&request).await {
        Ok(block) if request.dry_run => Ok(json!({ "hash": block.hash, "hex": block.raw })),
        Ok(block) => Ok(json!({ "hash": block.hash })),
        Err(ClientError::Problem(problem)) if problem.status == 422 => {
            let (code, detail) = (problem.code, problem.detail);
            Err(Code::VERIFY.error(format!("TestBlockValidity failed: {code}, {detail}")))
        }
        Err(error) => Err(dev_error(error)),
    }
}

async fn raw_or_of_mempool(node: &NodeClient, item: Json<'_>) -> Result<HexBytes> {
    let Ok(txid) = item.get::<HashHex>() else {
        return Ok(encode_transaction(&item.get::<Transaction>()?).into());
    };
    if look_up(node, &[txid]).await?.is_empty() {
        let message = format!("Transaction {txid} not in mempool.");
        return Err(Code::INVALID_ADDRESS_OR_KEY.error(message));
    }
    Ok(node.transaction_raw(txid).await?.as_ref().into())
}

pub(super) async fn setmocktime(call: Call) -> Result<Value> {
    let time: i64 = call.get("timestamp")?;
    let message = || {
        format!(
            "Mocktime must be in the range [0, {}], not {time}.",
            u32::MAX
        )
    };
    let time = u32::try_from(time).map_err(|_| Code::INVALID_PARAMETER.error(message()))?;
    // Earlier transactions get the earlier time.
    crate::wallet::update_wallets(&call.context).await;
    let unix = (time > 0).then_some(time);
    match &call.context.control {
        Some(control) => drop(control.set_time(SetNetworkTime { unix }).await?),
        None => call.context.node.dev_time(unix).await.map_err(dev_error)?,
    }
    Ok(Value::Null)
}

pub(super) async fn invalidateblock(call: Call) -> Result<Value> {
    let (node, hash) = (&call.context.node, call.get::<HashHex>("blockhash")?);
    node.dev_invalidate_and_refill(hash, REFILL_BLOCKS)
        .await
        .map_err(dev_error)?;
    // Test frameworks wait for this line of Core's log. A block that is known only by its header gets none.
    if let Ok(block) = node.block(hash).await {
        let height = block.header.height;
        tracing::info!("InvalidChainFound: invalid block={hash}  height={height}");
    }
    Ok(Value::Null)
}

pub(super) async fn reconsiderblock(call: Call) -> Result<Value> {
    let reconsidered = call
        .context
        .node
        .dev_reconsider(call.get("blockhash")?)
        .await;
    reconsidered.map(|()| Value::Null).map_err(dev_error)
}
