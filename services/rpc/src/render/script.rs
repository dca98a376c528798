//! Scripts as Bitcoin Core shows them: disassembly, type, address and inferred descriptor.

use bitcoin::opcodes::Opcode;
use bitcoin::opcodes::all::{OP_CHECKSIGADD, OP_CLTV, OP_CSV, OP_INVALIDOPCODE};
use bitcoin::script::{Instruction, read_scriptint_non_minimal};
use bitcoin::{Address, Network, Script, WitnessVersion, XOnlyPublicKey, ecdsa};
use serde_json::{Value, json};
use synod_script::{Template, solve};

use super::without_nulls;
use crate::descriptor::with_checksum;

const MAX_SCRIPT_BYTES: usize = 10_000;
/// The pay-to-anchor script.
const ANCHOR: [u8; 4] = [0x51, 2, 0x4e, 0x73];

/// Returns whether an output with this script never enters the UTXO set.
pub(crate) fn is_unspendable(script: &Script) -> bool {
    script.is_op_return() || script.len() > MAX_SCRIPT_BYTES
}

/// Returns the object `scriptPubKey`.
pub(crate) fn script_pubkey(script: &Script) -> Value {
    let address = Address::from_script(script, Network::Regtest).ok();
    let (kind, descriptor) = classify(script);
    let descriptor = descriptor.unwrap_or_else(|| match &address {
        Some(address) => format!("addr({address})"),
        None => format!("raw({})", script.to_hex_string()),
    });
    without_nulls(json!({
        "asm": asm(script, false),
        "desc": with_checksum(&descriptor),
        "hex": script.to_hex_string(),
        "address": address.map(|it| it.to_string()),
        "type": kind,
    }))
}

/// Returns the script's type, and its descriptor if the script reveals its keys.
pub(super) fn classify(script: &Script) -> (&'static str, Option<String>) {
    let bytes = script.as_bytes();
    if script.is_p2pk() && is_key(&bytes[1..bytes.len() - 1]) {
        let key = const_hex::encode(&bytes[1..bytes.len() - 1]);
        return ("pubkey", Some(format!("pk({key})")));
    }
    if script.is_p2tr() {
        let key = XOnlyPublicKey::from_slice(&bytes[2..]).ok();
        return ("witness_v1_taproot", key.map(|it| format!("rawtr({it})")));
    }
    if let Some((_, descriptor)) = multisig(script) {
        return ("multisig", Some(descriptor));
    }
    let kind = match script.witness_version() {
        _ if script.is_p2pkh() => "pubkeyhash",
        _ if script.is_p2sh() => "scripthash",
        _ if script.is_p2wpkh() => "witness_v0_keyhash",
        _ if script.is_p2wsh() => "witness_v0_scripthash",
        _ if bytes == ANCHOR => "anchor",
        _ if script.is_op_return() && script[1..].is_push_only() => "nulldata",
        None | Some(WitnessVersion::V0) => "nonstandard",
        Some(_) => "witness_unknown",
    };
    (kind, None)
}

fn is_key(bytes: &[u8]) -> bool {
    matches!(
        (bytes.first(), bytes.len()),
        (Some(2 | 3), 33) | (Some(4 | 6 | 7), 65)
    )
}

/// Returns the number of signatures that a plain multisig requires, and its descriptor.
pub(crate) fn multisig(script: &Script) -> Option<(usize, String)> {
    let Template::Multisig { required, keys } = solve(script.as_bytes()) else {
        return None;
    };
    let keys: Vec<_> = keys.into_iter().map(const_hex::encode).collect();
    Some((
        required.into(),
        format!("multi({required},{})", keys.join(",")),
    ))
}

/// Disassembles a script; in an unlocking script, signatures show their hash type.
pub(super) fn asm(script: &Script, is_script_sig: bool) -> String {
    let has_signatures = is_script_sig && !is_unspendable(script);
    let words = script.instructions().map(|instruction| match instruction {
        Ok(Instruction::PushBytes(data)) => push(data.as_bytes(), has_signatures),
        Ok(Instruction::Op(opcode)) => opcode_name(opcode),
        Err(_) => "[error]".to_owned(),
    });
    words.collect::<Vec<_>>().join(" ")
}

fn push(data: &[u8], may_be_signature: bool) -> String {
    if let Ok(number) = read_scriptint_non_minimal(data) {
        return number.to_string();
    }
    match ecdsa::Signature::from_slice(data) {
        Ok(signature) if may_be_signature => {
            let hash_type = signature.sighash_type.to_string().replace("SIGHASH_", "");
            format!(
                "{}[{hash_type}]",
                const_hex::encode(&data[..data.len() - 1])
            )
        }
        _ => const_hex::encode(data),
    }
}

fn opcode_name(opcode: Opcode) -> String {
    match (opcode, Instruction::Op(opcode).script_num()) {
        (_, Some(number)) => number.to_string(),
        (OP_CLTV, _) => "OP_CHECKLOCKTIMEVERIFY".to_owned(),
        (OP_CSV, _) => "OP_CHECKSEQUENCEVERIFY".to_owned(),
        _ if opcode.to_u8() > OP_CHECKSIGADD.to_u8() && opcode != OP_INVALIDOPCODE => {
            "OP_UNKNOWN".to_owned()
        }
        _ => opcode.to_string(),
    }
}
