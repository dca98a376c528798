//! `signrawtransactionwithwallet`.

use bitcoin::consensus::serialize;
use bitcoin::hashes::Hash as _;
use bitcoin::{Amount, OutPoint, ScriptBuf, Transaction, TxIn, TxOut, Txid};
use serde_json::{Value, json};
use synod_api::wallet::raw::SignTransaction;
use synod_api::{AmountSat, HashHex, NodeClient};

use super::{WALLET_ERROR, Wallet, object, refusal};
use crate::call::Call;
use crate::error::{Code, Found as _, Result};
use crate::json::Object;
use crate::render::{decode, hash_hex};

pub(super) async fn signrawtransactionwithwallet(call: Call) -> Result<Value> {
    let (wallet, node) = (Wallet::of(&call).await?, &call.context.node);
    let transaction: Transaction = call.get("hexstring")?;
    let sighash_type = sighash_type(call.get("sighashtype")?)?;
    let given: Vec<Object> = call.get_or("prevtxs", Vec::new())?;
    let given = given
        .iter()
        .map(previous_output)
        .collect::<Result<Vec<_>>>()?;
    let mut prevouts = Vec::new();
    for input in &transaction.input {
        let given = given.iter().find(|(it, _)| *it == input.previous_output);
        prevouts.push(match given.and_then(|(_, output)| output.clone()) {
            Some(output) => Some(output),
            None => look_up(node, input.previous_output).await?,
        });
    }
    let body = SignTransaction {
        raw: serialize(&transaction).into(),
        prevouts: prevouts
            .iter()
            .map(|it| Some(serialize(it.as_ref()?).into()))
            .collect(),
        sighash_type,
    };
    let signed = wallet.client.sign_transaction(&wallet.name, &body).await;
    let signed = signed.map_err(|it| refusal(WALLET_ERROR, it))?;
    let transaction: Transaction = decode(signed.raw.as_bytes())?;
    let mut others: Vec<_> = (0..).zip(transaction.input.iter().zip(&prevouts)).collect();
    others.retain(|(index, _)| !signed.signed_inputs.contains(index));
    // Only the node runs the scripts of the other inputs.
    let test = if others.is_empty() {
        None
    } else {
        Some(node.test_transaction(signed.raw.0.clone()).await?)
    };
    let error = |(_, (input, prevout)): (u32, (&TxIn, &Option<TxOut>))| {
        let test = test.as_ref().filter(|it| !it.allowed)?;
        let reason = match prevout {
            None => "Input not found or already spent",
            Some(_) if input.script_sig.is_empty() && input.witness.is_empty() => {
                "Unable to sign input, missing key"
            }
            Some(_) => test.script_error.as_deref()?,
        };
        Some(failure(input, reason))
    };
    let errors: Vec<Value> = others.into_iter().filter_map(error).collect();
    Ok(object([json!({
        "hex": signed.raw,
        "complete": errors.is_empty(),
        "errors": (!errors.is_empty()).then_some(errors),
    })]))
}

fn failure(input: &TxIn, reason: &str) -> Value {
    json!({
        "txid": input.previous_output.txid.to_string(),
        "vout": input.previous_output.vout,
        "witness": input.witness.iter().map(const_hex::encode).collect::<Value>(),
        "scriptSig": input.script_sig.to_hex_string(),
        "sequence": input.sequence.0,
        "error": reason,
    })
}

fn sighash_type(name: Option<String>) -> Result<Option<u8>> {
    let Some(name) = name.filter(|it| it != "DEFAULT") else {
        return Ok(None);
    };
    let (base, flag) = name
        .strip_suffix("|ANYONECANPAY")
        .map_or((name.as_str(), 0), |it| (it, 0x80));
    match base {
        "ALL" => Ok(Some(1 | flag)),
        "NONE" => Ok(Some(2 | flag)),
        "SINGLE" => Ok(Some(3 | flag)),
        _ => {
            Err(Code::INVALID_PARAMETER
                .error(format!("'{name}' is not a valid sighash parameter.")))
        }
    }
}

/// Reads an element of `prevtxs`; the output is `None` where a signature would need the missing amount.
fn previous_output(given: &Object<'_>) -> Result<(OutPoint, Option<TxOut>)> {
    let txid = Txid::from_byte_array(given.get::<HashHex>("txid")?.to_internal());
    let script_pubkey = ScriptBuf::from_hex(&given.get::<String>("scriptPubKey")?);
    let script_pubkey = script_pubkey
        .map_err(|_| Code::INVALID_PARAMETER.error("scriptPubKey must be hexadecimal string"))?;
    let amount = given.get::<Option<AmountSat>>("amount")?;
    let value = amount.map(|it| Amount::from_sat(it.to_sat()));
    let value = value.or(script_pubkey.is_p2pkh().then_some(Amount::ZERO));
    let output = value.map(|value| TxOut {
        value,
        script_pubkey,
    });
    Ok((OutPoint::new(txid, given.get("vout")?), output))
}

/// Finds an output of a transaction in the chain or the mempool.
async fn look_up(node: &NodeClient, outpoint: OutPoint) -> Result<Option<TxOut>> {
    let txid = hash_hex(outpoint.txid);
    let Some(raw) = node.transaction_raw(txid).await.found()? else {
        return Ok(None);
    };
    let outputs = decode::<Transaction>(&raw)?.output;
    Ok(outputs.into_iter().nth(outpoint.vout as usize))
}
