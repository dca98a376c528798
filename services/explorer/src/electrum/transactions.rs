//! The methods of `blockchain.transaction`.

use serde_json::{Value, json};
use synod_explorer_index::explore::{TxStatus, TxView};
use synod_primitives::{TxIn, TxOut, Txid, hex};
use synod_script::ScriptType;

use super::blocks::format_branch;
use super::fees::coins;
use super::message::{Code, Params, RpcError, RpcResult, format_hash};
use super::session::Session;
use crate::actions::broadcast;
use crate::actions::package::{self, PackageBody};
use crate::views::scripts::address_of;

impl Session {
    pub(super) async fn broadcast(&self, params: &Params) -> RpcResult {
        let text: String = params.required(0, "raw_tx")?;
        let transaction = broadcast::parse(text.as_bytes())?;
        let txid = broadcast::submit(&self.explorer, transaction).await?;
        Ok(json!(txid.to_string()))
    }

    pub(super) async fn broadcast_package(&self, params: &Params) -> RpcResult {
        let list: Value = params.required(0, "raw_txs")?;
        let is_verbose = params.optional(1, "verbose")?.unwrap_or(false);
        let (texts, transactions) = package::parse(list.to_string().as_bytes())?;
        let submitted = package::submit(&self.explorer, &texts, transactions, None).await?;
        if is_verbose {
            return Ok(json!(PackageBody::of(&submitted)));
        }
        let mut result = json!({ "success": submitted.accepted });
        if !submitted.accepted {
            let errors = submitted.transactions.iter().filter_map(|it| {
                let error = package::reject_reason(it).or_else(|| submitted.code.clone());
                (!it.accepted).then(|| json!({ "txid": it.txid, "error": error }))
            });
            result["errors"] = errors.collect();
        }
        Ok(result)
    }

    pub(super) async fn transaction(&mut self, params: &Params) -> RpcResult {
        let txid = Txid::from_bytes(params.hash("tx_hash")?);
        let is_verbose = params.optional(1, "verbose")?.unwrap_or(false);
        let mut snapshot = self.snapshot().await?;
        let Some(view) = snapshot.tx(txid).await? else {
            // Clients search for Bitcoin Core's words.
            let message = format!("No such mempool or blockchain transaction: {txid}");
            return Err(RpcError::new(Code::Daemon, message));
        };
        Ok(if is_verbose {
            format_verbose(&view, snapshot.tip.height)
        } else {
            json!(hex::encode(view.transaction.raw()))
        })
    }

    pub(super) async fn merkle_proof(&mut self, params: &Params) -> RpcResult {
        let txid = params.hash("tx_hash")?;
        let height = params.required(1, "height")?;
        let leaves = self.block_leaves(height).await?;
        let Some(position) = leaves.iter().position(|leaf| *leaf == txid) else {
            let txid = format_hash(txid);
            return Err(RpcError::bad(format!(
                "tx {txid} not in block at height {height}"
            )));
        };
        let branch = format_branch(leaves, position);
        Ok(json!({ "block_height": height, "pos": position, "merkle": branch }))
    }

    pub(super) async fn txid_at(&mut self, params: &Params) -> RpcResult {
        let height = params.required(0, "height")?;
        let position: usize = params.required(1, "tx_pos")?;
        let wants_proof = params.optional(2, "merkle")?.unwrap_or(false);
        let leaves = self.block_leaves(height).await?;
        let Some(txid) = leaves.get(position).copied().map(format_hash) else {
            let message = format!("no tx at position {position} in block at height {height}");
            return Err(RpcError::bad(message));
        };
        Ok(if wants_proof {
            json!({ "tx_hash": txid, "merkle": format_branch(leaves, position) })
        } else {
            json!(txid)
        })
    }

    /// Lists the ids of a block's transactions; none above the tip.
    async fn block_leaves(&mut self, height: u32) -> RpcResult<Vec<[u8; 32]>> {
        let txids = self.snapshot().await?.reader.block_txids(height).await?;
        Ok(txids.into_iter().map(Txid::to_bytes).collect())
    }
}

/// Describes a transaction as Bitcoin Core's `getrawtransaction` does, without `asm` and `desc`.
fn format_verbose(view: &TxView, tip_height: u32) -> Value {
    let transaction = &view.transaction;
    let inputs = transaction.inputs().iter();
    let outputs = transaction.outputs().iter().enumerate();
    let mut result = json!({
        "txid": transaction.txid().to_string(),
        "hash": transaction.wtxid().to_string(),
        "version": transaction.version().cast_unsigned(),
        "size": transaction.size(),
        "vsize": transaction.weight().vsize(),
        "weight": transaction.weight().0,
        "locktime": transaction.lock_time(),
        "vin": inputs.map(format_input).collect::<Value>(),
        "vout": outputs.map(format_output).collect::<Value>(),
        "hex": hex::encode(transaction.raw()),
    });
    if let TxStatus::Confirmed {
        number,
        block,
        time,
    } = view.status
    {
        result["blockhash"] = block.to_string().into();
        result["confirmations"] = (tip_height - number.height() + 1).into();
        result["time"] = time.into();
        result["blocktime"] = time.into();
    }
    result
}

fn format_input(input: &TxIn) -> Value {
    let (script, prevout) = (hex::encode(input.script_sig.as_bytes()), input.prevout);
    let mut result = if prevout.is_null() {
        json!({ "coinbase": script })
    } else {
        json!({ "txid": prevout.txid.to_string(), "vout": prevout.vout, "scriptSig": { "hex": script } })
    };
    result["sequence"] = input.sequence.into();
    if !input.witness.is_empty() {
        result["txinwitness"] = input.witness.iter().map(hex::encode).collect();
    }
    result
}

fn format_output((position, output): (usize, &TxOut)) -> Value {
    let bytes = output.script_pubkey.as_bytes();
    let mut script =
        json!({ "hex": hex::encode(bytes), "type": ScriptType::of(bytes).core_name() });
    if let Some(address) = address_of(bytes) {
        script["address"] = address.into();
    }
    json!({ "value": coins(output.value.sat() as f64), "n": position, "scriptPubKey": script })
}
