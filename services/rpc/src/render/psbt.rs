//! PSBTs as `decodepsbt` shows them.

use std::collections::BTreeMap;

use bitcoin::bip32::KeySource;
use bitcoin::psbt::{Input, Output, raw};
use bitcoin::taproot::TapTree;
use bitcoin::{Psbt, Script, TapLeafHash, XOnlyPublicKey};
use const_hex::encode as hex;
use serde_json::{Value, json};

use super::script::{asm, classify};
use super::{script_pubkey, transaction, without_nulls};
use crate::amount::signed_btc;
use crate::descriptor::format_path;

pub(crate) fn psbt(psbt: &Psbt) -> Value {
    without_nulls(json!({
        "tx": transaction(&psbt.unsigned_tx, &[]),
        "global_xpubs": origins("xpub", &psbt.xpub),
        "psbt_version": psbt.version,
        "proprietary": proprietary(&psbt.proprietary),
        "unknown": unknown(&psbt.unknown),
        "inputs": psbt.inputs.iter().map(input).collect::<Value>(),
        "outputs": psbt.outputs.iter().map(output).collect::<Value>(),
        "fee": crate::psbt::fee(psbt).map(signed_btc),
    }))
}

fn input(input: &Input) -> Value {
    let witness_utxo = input.witness_utxo.as_ref().map(|prevout| {
        let amount = signed_btc(prevout.value.to_sat().cast_signed());
        json!({ "amount": amount, "scriptPubKey": script_pubkey(&prevout.script_pubkey) })
    });
    let signatures = input
        .partial_sigs
        .iter()
        .map(|(key, signature)| (key.to_string(), hex(signature.to_vec())));
    let script_sig = input
        .final_script_sig
        .as_ref()
        .map(|script| json!({ "asm": asm(script, true), "hex": hex(script) }));
    let witness = input.final_script_witness.iter().flatten().map(hex);
    let leaf_signatures = input.tap_script_sigs.iter().map(|((key, leaf), signature)| {
        json!({ "pubkey": key.to_string(), "leaf_hash": hex(leaf), "sig": hex(signature.to_vec()) })
    });
    without_empty(json!({
        "non_witness_utxo": input.non_witness_utxo.as_ref().map(|previous| transaction(previous, &[])),
        "witness_utxo": witness_utxo,
        "partial_signatures": signatures.collect::<Value>(),
        "sighash": input.sighash_type.map(|flags| flags.to_string().replace("SIGHASH_", "")),
        "redeem_script": input.redeem_script.as_deref().map(script),
        "witness_script": input.witness_script.as_deref().map(script),
        "bip32_derivs": origins("pubkey", &input.bip32_derivation),
        "final_scriptSig": script_sig,
        "final_scriptwitness": witness.collect::<Value>(),
        "ripemd160_preimages": preimages(&input.ripemd160_preimages),
        "sha256_preimages": preimages(&input.sha256_preimages),
        "hash160_preimages": preimages(&input.hash160_preimages),
        "hash256_preimages": preimages(&input.hash256_preimages),
        "taproot_key_path_sig": input.tap_key_sig.map(|signature| hex(signature.to_vec())),
        "taproot_script_path_sigs": leaf_signatures.collect::<Value>(),
        "taproot_scripts": leaf_scripts(input),
        "taproot_bip32_derivs": taproot_origins(&input.tap_key_origins),
        "taproot_internal_key": input.tap_internal_key.map(|key| key.to_string()),
        "taproot_merkle_root": input.tap_merkle_root.map(hex),
        "proprietary": proprietary(&input.proprietary),
        "unknown": unknown(&input.unknown),
    }))
}

fn output(output: &Output) -> Value {
    let leaves = output
        .tap_tree
        .iter()
        .flat_map(TapTree::script_leaves)
        .map(|leaf| {
            json!({
                "depth": leaf.merkle_branch().len(),
                "leaf_ver": leaf.version().to_consensus(),
                "script": hex(leaf.script()),
            })
        });
    without_empty(json!({
        "redeem_script": output.redeem_script.as_deref().map(script),
        "witness_script": output.witness_script.as_deref().map(script),
        "bip32_derivs": origins("pubkey", &output.bip32_derivation),
        "taproot_internal_key": output.tap_internal_key.map(|key| key.to_string()),
        "taproot_tree": leaves.collect::<Value>(),
        "taproot_bip32_derivs": taproot_origins(&output.tap_key_origins),
        "proprietary": proprietary(&output.proprietary),
        "unknown": unknown(&output.unknown),
    }))
}

fn without_empty(mut object: Value) -> Value {
    let empty = [Value::Null, json!([]), json!({})];
    if let Some(members) = object.as_object_mut() {
        members.retain(|_, value| !empty.contains(value));
    }
    object
}

fn script(script: &Script) -> Value {
    json!({ "asm": asm(script, false), "hex": hex(script), "type": classify(script).0 })
}

fn origin(name: &str, key: &impl ToString, (fingerprint, path): &KeySource) -> Value {
    json!({
        name: key.to_string(),
        "master_fingerprint": fingerprint.to_string(),
        "path": format_path("m", path),
    })
}

fn origins(name: &str, keys: &BTreeMap<impl ToString, KeySource>) -> Value {
    keys.iter()
        .map(|(key, source)| origin(name, key, source))
        .collect()
}

fn taproot_origins(keys: &BTreeMap<XOnlyPublicKey, (Vec<TapLeafHash>, KeySource)>) -> Value {
    keys.iter()
        .map(|(key, (leaves, source))| {
            let mut shown = origin("pubkey", key, source);
            shown["leaf_hashes"] = leaves.iter().map(hex).collect();
            shown
        })
        .collect()
}

fn leaf_scripts(input: &Input) -> Value {
    let mut leaves = BTreeMap::<_, Vec<String>>::new();
    for (control_block, leaf) in &input.tap_scripts {
        leaves
            .entry(leaf)
            .or_default()
            .push(hex(control_block.serialize()));
    }
    leaves
        .into_iter()
        .map(|((script, version), blocks)| {
            json!({ "script": hex(script), "leaf_ver": version.to_consensus(), "control_blocks": blocks })
        })
        .collect()
}

fn preimages(preimages: &BTreeMap<impl AsRef<[u8]>, Vec<u8>>) -> Value {
    preimages
        .iter()
        .map(|(hash, preimage)| (hex(hash), hex(preimage)))
        .collect()
}

fn whole_key(key: &raw::Key) -> String {
    format!("{:02x}{}", key.type_value, hex(&key.key))
}

fn unknown(fields: &BTreeMap<raw::Key, Vec<u8>>) -> Value {
    fields
        .iter()
        .map(|(key, value)| (whole_key(key), hex(value)))
        .collect()
}

fn proprietary(fields: &BTreeMap<raw::ProprietaryKey, Vec<u8>>) -> Value {
    fields
        .iter()
        .map(|(key, value)| {
            json!({
                "identifier": hex(&key.prefix),
                "subtype": key.subtype,
                "key": whole_key(&key.to_key()),
                "value": hex(value),
            })
        })
        .collect()
}
