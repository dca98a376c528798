//! `analyzepsbt`.

use std::collections::BTreeMap;

use bitcoin::hashes::Hash as _;
use bitcoin::psbt::Input;
use bitcoin::secp256k1::{self, schnorr};
use bitcoin::{Psbt, PublicKey, TapSighashType, TxOut, ecdsa, taproot};
use serde::Serialize;
use serde_json::{Value, json};

use crate::amount::signed_btc;
use crate::call::{Call, blocking};
use crate::error::Result;
use crate::psbt::{self, Kind, MissingScript, Spend, pushes};
use crate::render::{encode_transaction, is_unspendable, without_nulls};

/// Core's default for `-bytespersigop`.
const WEIGHT_PER_SIGOP: usize = 20;

/// The roles of BIP174 in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
enum Role {
    Creator,
    Updater,
    Signer,
    Finalizer,
    Extractor,
}

pub(super) async fn analyzepsbt(call: Call) -> Result<Value> {
    blocking(move || Ok(analyze(&call.get("psbt")?))).await
}

fn analyze(psbt: &Psbt) -> Value {
    if let Some(defect) = find_defect(psbt) {
        return json!({ "next": Role::Creator, "error": format!("PSBT is not valid. {defect}") });
    }
    let (_, validity) = psbt::assemble(psbt);
    let (mut inputs, mut next) = (Vec::new(), Role::Extractor);
    for (index, input) in psbt.inputs.iter().enumerate() {
        let prevout = psbt::prevout(psbt, index);
        let (role, missing) = match prevout {
            None => (Role::Updater, Value::Null),
            Some(prevout) if !validity[index] => find_missing(input, prevout),
            Some(_) if psbt::is_final(input) => (Role::Extractor, Value::Null),
            Some(_) => (Role::Finalizer, Value::Null),
        };
        next = next.min(role);
        inputs.push(without_nulls(json!({
            "has_utxo": prevout.is_some(),
            "is_final": role == Role::Extractor,
            "next": role,
            "missing": missing,
        })));
    }
    let fee = psbt::fee(psbt);
    let vsize = fee.and_then(|_| estimate_vsize(psbt.clone(), &validity));
    without_nulls(json!({
        "inputs": (!inputs.is_empty()).then_some(inputs),
        "estimated_vsize": vsize,
        "estimated_feerate": fee.zip(vsize).map(|(fee, vsize)| signed_btc(fee * 1000 / vsize)),
        "fee": fee.map(signed_btc),
        "next": next,
    }))
}

fn find_defect(psbt: &Psbt) -> Option<String> {
    let mut total = Some(0);
    for (index, input) in psbt.inputs.iter().enumerate() {
        let prevout = psbt::prevout(psbt, index);
        total = prevout.into_iter().try_fold(total?, psbt::add_value);
        let defect = match prevout {
            None if input.non_witness_utxo.is_some() => "specifies invalid prevout",
            Some(_) if total.is_none() => "has invalid value",
            Some(prevout) if is_unspendable(&prevout.script_pubkey) => "spends unspendable output",
            _ => continue,
        };
        return Some(format!("Input {index} {defect}"));
    }
    let paid = psbt.unsigned_tx.output.iter().try_fold(0, psbt::add_value);
    paid.is_none().then(|| "Output amount invalid".to_owned())
}

/// Returns who acts next on an input that cannot be finalized, and the object `missing`.
fn find_missing(input: &Input, prevout: &TxOut) -> (Role, Value) {
    let spend = match Spend::resolve(input, prevout) {
        Ok(spend) => spend,
        Err(MissingScript::Redeem(hash)) => {
            return (
                Role::Updater,
                json!({ "redeemscript": const_hex::encode(hash) }),
            );
        }
        Err(MissingScript::Witness(hash)) => {
            return (
                Role::Updater,
                json!({ "witnessscript": const_hex::encode(hash) }),
            );
        }
    };
    if spend.kind == Kind::Taproot && input.tap_internal_key.is_some() {
        return (Role::Signer, Value::Null);
    }
    let keys = signers(input, &spend);
    if keys.is_empty() && spend.code.is_p2pkh() {
        let hashes: Value = pushes(&spend.code).map(const_hex::encode).collect();
        return (Role::Updater, json!({ "pubkeys": hashes }));
    }
    let unsigned: Vec<_> = keys
        .iter()
        .filter(|key| !input.partial_sigs.contains_key(*key))
        .map(|key| key.pubkey_hash().to_string())
        .collect();
    if unsigned.is_empty() {
        return (Role::Updater, Value::Null);
    }
    (Role::Signer, json!({ "signatures": unsigned }))
}

/// Returns the keys that the script contains, and those of the input whose hashes it contains.
fn signers(input: &Input, spend: &Spend) -> Vec<PublicKey> {
    let known: BTreeMap<_, _> = input
        .bip32_derivation
        .keys()
        .map(|key| PublicKey::new(*key))
        .chain(input.partial_sigs.keys().copied())
        .map(|key| (key.pubkey_hash().to_byte_array().to_vec(), key))
        .collect();
    let hashed = pushes(&spend.code).filter_map(|hash| known.get(hash).copied());
    spend.keys().chain(hashed).collect()
}

/// Returns the size with placeholders for the missing signatures: 71 bytes for ECDSA, and the key path under
/// taproot.
fn estimate_vsize(mut psbt: Psbt, validity: &[bool]) -> Option<i64> {
    let ecdsa =
        ecdsa::Signature::sighash_all(secp256k1::ecdsa::Signature::from_compact(&[1; 64]).ok()?);
    let schnorr = taproot::Signature {
        signature: schnorr::Signature::from_slice(&[1; 64]).ok()?,
        sighash_type: TapSighashType::Default,
    };
    let (mut transaction, mut spent) = (psbt.unsigned_tx.clone(), BTreeMap::new());
    for (index, signed) in transaction.input.iter_mut().enumerate() {
        if !validity[index] {
            let (spend, input) = (Spend::at(&psbt, index)?, &mut psbt.inputs[index]);
            input.tap_key_sig = Some(schnorr);
            for key in signers(input, &spend) {
                input.partial_sigs.entry(key).or_insert(ecdsa);
            }
        }
        (signed.script_sig, signed.witness) = psbt::satisfy(&psbt, index)?;
        spent.insert(signed.previous_output, psbt::prevout(&psbt, index)?.clone());
    }
    let sigops = transaction.total_sigop_cost(|outpoint| spent.get(outpoint).cloned());
    let weight = 3 * transaction.base_size() + encode_transaction(&transaction).len();
    weight
        .max(sigops * WEIGHT_PER_SIGOP)
        .div_ceil(4)
        .try_into()
        .ok()
}
