//! `createrawtransaction`.

use std::collections::BTreeSet;

use bitcoin::absolute::LockTime;
use bitcoin::hashes::Hash;
use bitcoin::script::PushBytesBuf;
use bitcoin::transaction::Version;
use bitcoin::{Amount, OutPoint, ScriptBuf, Sequence, Transaction, TxIn, TxOut, Txid};
use serde_json::Value;
use synod_api::AmountSat;

use super::outputs::outpoint;
use crate::call::Call;
use crate::error::{Code, Result, RpcError};
use crate::json::{Json, Object, parse_address, parse_hex};
use crate::render::encode_transaction;

fn invalid(reason: &str) -> RpcError {
    Code::INVALID_PARAMETER.error(format!("Invalid parameter, {reason}"))
}

pub(super) async fn createrawtransaction(call: Call) -> Result<Value> {
    Ok(const_hex::encode(encode_transaction(&requested_transaction(&call)?)).into())
}

/// Reads the parameters that `createrawtransaction` and `createpsbt` share.
pub(super) fn requested_transaction(call: &Call) -> Result<Transaction> {
    unsigned_transaction(
        call.get("inputs")?,
        call.get("outputs")?,
        call.get_or("locktime", 0)?,
        call.get("replaceable")?,
    )
}

pub(crate) fn unsigned_transaction(
    inputs: Json<'_>,
    payments: Json<'_>,
    lock_time: i64,
    is_replaceable: Option<bool>,
) -> Result<Transaction> {
    let lock_time = u32::try_from(lock_time).map_err(|_| invalid("locktime out of range"))?;
    let sequence = match is_replaceable {
        None | Some(true) => Sequence::ENABLE_RBF_NO_LOCKTIME,
        Some(false) if lock_time > 0 => Sequence::ENABLE_LOCKTIME_NO_RBF,
        Some(false) => Sequence::MAX,
    };
    let inputs = inputs.get::<Option<Vec<Object>>>()?.unwrap_or_default();
    let inputs = inputs.iter().map(|it| input(it, sequence));
    let transaction = Transaction {
        version: Version::TWO,
        lock_time: LockTime::from_consensus(lock_time),
        input: inputs.collect::<Result<_>>()?,
        output: outputs(payments)?,
    };
    let may_signal = transaction.input.is_empty() || transaction.is_explicitly_rbf();
    if is_replaceable == Some(true) && !may_signal {
        return Err(Code::INVALID_PARAMETER.error(
            "Invalid parameter combination: Sequence number(s) contradict replaceable option",
        ));
    }
    Ok(transaction)
}

fn input(object: &Object<'_>, default_sequence: Sequence) -> Result<TxIn> {
    let (txid, vout) = outpoint(object)?;
    let sequence = object.get::<Option<i64>>("sequence")?.map(u32::try_from);
    let sequence = sequence.transpose();
    let sequence = sequence.map_err(|_| invalid("sequence number is out of range"))?;
    Ok(TxIn {
        previous_output: OutPoint::new(Txid::from_byte_array(txid.to_internal()), vout),
        sequence: sequence.map_or(default_sequence, Sequence),
        ..TxIn::default()
    })
}

/// Reads an object, or an array of objects with one member each.
fn outputs(json: Json<'_>) -> Result<Vec<TxOut>> {
    let objects: Vec<Object> = match json.kind() {
        "object" => vec![json.get()?],
        _ => json.get()?,
    };
    if json.kind() == "array" && objects.iter().any(|it| it.members().count() != 1) {
        return Err(invalid("key-value pair must contain exactly one key"));
    }
    let (mut outputs, mut seen) = (Vec::new(), BTreeSet::new());
    for (name, value) in objects.iter().flat_map(Object::members) {
        let output = output(name, value)?;
        let is_data = name == "data";
        if !seen.insert((!is_data).then(|| output.script_pubkey.clone())) {
            let what = if is_data {
                "duplicate key"
            } else {
                "duplicated address"
            };
            return Err(invalid(&format!("{what}: {name}")));
        }
        outputs.push(output);
    }
    Ok(outputs)
}

fn output(name: &str, value: Json<'_>) -> Result<TxOut> {
    if name == "data" {
        let text: String = value.get()?;
        let data = parse_hex(&text).and_then(|it| PushBytesBuf::try_from(it).ok());
        let message = || format!("Data must be hexadecimal string (not '{text}')");
        let data = data.ok_or_else(|| Code::INVALID_PARAMETER.error(message()))?;
        return Ok(TxOut {
            value: Amount::ZERO,
            script_pubkey: ScriptBuf::new_op_return(data),
        });
    }
    let unknown = || Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid Bitcoin address: {name}"));
    Ok(TxOut {
        script_pubkey: parse_address(name).ok_or_else(unknown)?.script_pubkey(),
        value: Amount::from_sat(value.get::<AmountSat>()?.to_sat()),
    })
}
