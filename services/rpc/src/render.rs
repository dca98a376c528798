//! Transactions and scripts as Bitcoin Core encodes and shows them.

mod psbt;
mod script;

use bitcoin::consensus::{Decodable, deserialize, serialize};
use bitcoin::hashes::{Hash, sha256d};
use bitcoin::{Amount, Script, Transaction, TxIn, TxOut};
use serde_json::{Value, json};
use synod_api::HashHex;
use synod_api::node::OutputBody;
use synod_api::node::coins::UtxoBody;

use crate::amount::btc;
use crate::error::{Code, Result};
pub(crate) use psbt::psbt;
pub(crate) use script::{is_unspendable, multisig, script_pubkey};

/// Removes the members that are null: Core leaves out what it does not know.
pub(crate) fn without_nulls(mut object: Value) -> Value {
    if let Some(members) = object.as_object_mut() {
        members.retain(|_, value| !value.is_null());
    }
    object
}

/// Converts a hash of rust-bitcoin.
pub(crate) fn hash_hex(hash: impl Into<sha256d::Hash>) -> HashHex {
    HashHex::from_internal(hash.into().to_byte_array())
}

/// Decodes a block or a transaction that the node sent.
pub(crate) fn decode<T: Decodable>(bytes: &[u8]) -> Result<T> {
    let invalid = |error| Code::INTERNAL.error(format!("Cannot decode the node's data: {error}"));
    deserialize(bytes).map_err(invalid)
}

/// Converts an output that the node sent, if it still knows its contents.
pub(crate) fn decode_output(output: OutputBody) -> Option<TxOut> {
    Some(TxOut {
        value: Amount::from_sat(output.value_sat?.to_sat()),
        script_pubkey: output.script_pubkey?.0.into(),
    })
}

/// Encodes a transaction. One without inputs has no witness marker in Core, unlike in rust-bitcoin.
pub(crate) fn encode_transaction(transaction: &Transaction) -> Vec<u8> {
    let mut bytes = serialize(transaction);
    if transaction.input.is_empty() {
        bytes.drain(4..6);
    }
    bytes
}

/// Decodes a transaction, which may have no inputs. Zero inputs look like the witness marker, so both
/// readings are tried unless `is_witness` chooses one.
pub(crate) fn decode_transaction(bytes: &[u8], is_witness: Option<bool>) -> Option<Transaction> {
    let (version, rest) = bytes.split_at_checked(4)?;
    let has_marker = rest.first() == Some(&0);
    let usual = || deserialize(bytes).ok();
    let without_inputs = || deserialize(&[version, &[0, 1], rest].concat()).ok();
    match is_witness {
        Some(false) if has_marker => without_inputs(),
        None if has_marker => usual().or_else(without_inputs),
        _ => usual(),
    }
}

/// Returns the fee of a transaction that spends these coins.
pub(crate) fn fee(transaction: &Transaction, spent: &[UtxoBody]) -> u64 {
    let inputs: u64 = spent.iter().map(|it| it.value_sat.to_sat()).sum();
    inputs.saturating_sub(transaction.output.iter().map(|it| it.value.to_sat()).sum())
}

/// Returns a transaction as `decoderawtransaction` does. `prevouts` are the coins that it spends, if they are
/// to be shown.
pub(crate) fn transaction(transaction: &Transaction, prevouts: &[UtxoBody]) -> Value {
    let bytes = encode_transaction(transaction);
    let weight = 3 * transaction.base_size() + bytes.len();
    let inputs = transaction.input.iter().enumerate();
    let inputs = inputs.map(|(n, it)| input(it, transaction.is_coinbase(), prevouts.get(n)));
    json!({
        "txid": hash_hex(transaction.compute_txid()),
        "hash": hash_hex(sha256d::Hash::hash(&bytes)),
        "version": transaction.version.0.cast_unsigned(),
        "size": bytes.len(),
        "vsize": weight.div_ceil(4),
        "weight": weight,
        "locktime": transaction.lock_time.to_consensus_u32(),
        "vin": inputs.collect::<Value>(),
        "vout": transaction.output.iter().enumerate().map(output).collect::<Value>(),
    })
}

fn input(input: &TxIn, is_coinbase: bool, prevout: Option<&UtxoBody>) -> Value {
    let hex = const_hex::encode(&input.script_sig);
    let mut shown = if is_coinbase {
        json!({ "coinbase": hex })
    } else {
        json!({
            "txid": hash_hex(input.previous_output.txid),
            "vout": input.previous_output.vout,
            "scriptSig": { "asm": script::asm(&input.script_sig, true), "hex": hex },
        })
    };
    if !input.witness.is_empty() {
        shown["txinwitness"] = input.witness.iter().map(const_hex::encode).collect();
    }
    if let Some(coin) = prevout {
        shown["prevout"] = json!({
            "generated": coin.is_coinbase,
            "height": coin.height,
            "value": btc(coin.value_sat),
            "scriptPubKey": script_pubkey(Script::from_bytes(&coin.script_pubkey.0)),
        });
    }
    shown["sequence"] = input.sequence.0.into();
    shown
}

fn output((n, output): (usize, &TxOut)) -> Value {
    json!({
        "value": btc(output.value.to_sat()),
        "n": n,
        "scriptPubKey": script_pubkey(&output.script_pubkey),
    })
}

/// Joins JSON objects, and leaves out the members that are null, as Core does.
pub(crate) fn object<const N: usize>(parts: [Value; N]) -> Value {
    let members = parts.into_iter().filter_map(|part| match part {
        Value::Object(members) => Some(members),
        _ => None,
    });
    let members = members.flatten().filter(|(_, value)| !value.is_null());
    Value::Object(members.collect())
}
