//! Descriptors and scripts.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bitcoin::opcodes::all::{OP_CHECKMULTISIG, OP_NOP10};
use bitcoin::opcodes::{Class, ClassifyContext};
use bitcoin::script::{Builder, Instruction};
use bitcoin::{Address, Network, PublicKey, Script, ScriptBuf};
use miniscript::Segwitv0;
use serde_json::{Value, json};
use synod_script::{MAX_ITEM_SIZE, MAX_KEYS_PER_MULTISIG, Template, hash160, solve};

use crate::call::{Call, blocking};
use crate::descriptor::{self, Derived, Descriptor, split_checksum, with_checksum};
use crate::error::{Code, Result};
use crate::json::{FromJson, Json, Object};
use crate::psbt::decode_miniscript;
use crate::render::{self, is_unspendable, script_pubkey, without_nulls};

/// The indexes that are searched of a ranged descriptor, by default.
const DEFAULT_RANGE: RangeInclusive<u32> = 0..=1000;
/// The most scripts that one call derives, and the most keys in them.
const MAX_SCRIPTS: usize = 100_000;
const MAX_KEYS: usize = 2_000_000;
const COMPRESSED_KEY_BYTES: usize = 33;

/// A descriptor, or `{"desc": ..., "range": END or [BEGIN, END]}`.
pub(super) struct ScanObject(String, RangeInclusive<u32>);

impl FromJson<'_> for ScanObject {
    fn from_json(json: Json<'_>) -> Result<Self> {
        if json.kind() == "string" {
            return Ok(Self(json.get()?, DEFAULT_RANGE));
        }
        let object: Object = json.get()?;
        let range = descriptor::range(object.get("range")?)?;
        Ok(Self(object.get("desc")?, range.unwrap_or(DEFAULT_RANGE)))
    }
}

/// Visits the scripts of descriptors in order.
pub(super) fn visit_scripts(
    objects: Vec<ScanObject>,
    mut visit: impl FnMut(Derived),
) -> Result<()> {
    let (mut scripts, mut keys) = (0, 0);
    for ScanObject(text, range) in objects {
        let descriptor = Descriptor::parse(&text)?;
        let range = if descriptor.is_ranged() { range } else { 0..=0 };
        scripts += range.size_hint().0 * descriptor.derive(*range.start())?.len();
        keys += range.size_hint().0 * descriptor.key_count();
        if scripts > MAX_SCRIPTS || keys > MAX_KEYS {
            return Err(Code::INVALID_PARAMETER.error(format!(
                "Range is too large: a call derives at most {MAX_SCRIPTS} scripts with {MAX_KEYS} keys"
            )));
        }
        for index in range {
            descriptor.derive(index)?.into_iter().for_each(&mut visit);
        }
    }
    Ok(())
}

/// Derives the scripts of descriptors, each with a descriptor of its own.
pub(super) async fn expand(objects: Vec<ScanObject>) -> Result<BTreeMap<ScriptBuf, String>> {
    blocking(move || {
        let mut scripts = BTreeMap::new();
        visit_scripts(objects, |derived| {
            scripts.insert(derived.script.clone(), derived.text());
        })?;
        Ok(scripts)
    })
    .await
}

pub(super) async fn getdescriptorinfo(call: Call) -> Result<Value> {
    let text: String = call.get("descriptor")?;
    let descriptor = Descriptor::parse(&text)?;
    Ok(json!({
        "descriptor": descriptor.to_public(),
        "checksum": split_checksum(&text)?.1,
        "isrange": descriptor.is_ranged(),
        "issolvable": descriptor.is_solvable(),
        "hasprivatekeys": descriptor.has_private_keys(),
    }))
}

pub(super) async fn deriveaddresses(call: Call) -> Result<Value> {
    let text: String = call.get("descriptor")?;
    let range = descriptor::range(call.get("range")?)?;
    if Descriptor::parse_with_checksum(&text)?.is_ranged() != range.is_some() {
        return Err(Code::INVALID_PARAMETER.error(match range {
            Some(_) => "Range should not be specified for an un-ranged descriptor",
            None => "Range must be specified for a ranged descriptor",
        }));
    }
    let objects = vec![ScanObject(text, range.unwrap_or(0..=0))];
    blocking(move || {
        let mut addresses = Vec::new();
        visit_scripts(objects, |derived| {
            addresses.extend(address(&derived.script));
        })?;
        if addresses.is_empty() {
            return Err(Code::INVALID_ADDRESS_OR_KEY
                .error("Descriptor does not have a corresponding address"));
        }
        Ok(Value::from(addresses))
    })
    .await
}

fn address(script: &Script) -> Option<String> {
    Some(
        Address::from_script(script, Network::Regtest)
            .ok()?
            .to_string(),
    )
}

pub(super) async fn createmultisig(call: Call) -> Result<Value> {
    let (required, keys): (i64, Vec<PublicKey>) = (call.get("nrequired")?, call.get("keys")?);
    let address_type = call.get_or("address_type", "legacy".to_owned())?;
    let script = multisig_script(required, &keys)?;
    let listed: Vec<_> = keys.iter().map(PublicKey::to_string).collect();
    let multi = format!("multi({required},{})", listed.join(","));
    let is_compressed = keys.iter().all(|key| key.compressed);
    let (locking, descriptor) = match address_type.as_str() {
        "bech32" if is_compressed => (script.to_p2wsh(), format!("wsh({multi})")),
        "p2sh-segwit" if is_compressed => {
            (script.to_p2wsh().to_p2sh(), format!("sh(wsh({multi}))"))
        }
        "legacy" | "p2sh-segwit" | "bech32" => {
            if script.len() > MAX_ITEM_SIZE {
                let message = format!(
                    "redeemScript exceeds size limit: {} > {MAX_ITEM_SIZE}",
                    script.len()
                );
                return Err(Code::INVALID_PARAMETER.error(message));
            }
            (script.to_p2sh(), format!("sh({multi})"))
        }
        "bech32m" => {
            return Err(Code::INVALID_ADDRESS_OR_KEY
                .error("createmultisig cannot create bech32m multisig addresses"));
        }
        other => {
            return Err(
                Code::INVALID_ADDRESS_OR_KEY.error(format!("Unknown address type '{other}'"))
            );
        }
    };
    let warning = "Unable to make chosen address type, please ensure no uncompressed public keys are present.";
    Ok(without_nulls(json!({
        "address": address(&locking),
        "redeemScript": script.to_hex_string(),
        "descriptor": with_checksum(&descriptor),
        "warnings": (!is_compressed && address_type != "legacy").then_some([warning]),
    })))
}

fn multisig_script(required: i64, keys: &[PublicKey]) -> Result<ScriptBuf> {
    let count = i64::try_from(keys.len()).unwrap_or(i64::MAX);
    let message = if required < 1 {
        "a multisignature address must require at least one key to redeem".to_owned()
    } else if count < required {
        format!(
            "not enough keys supplied (got {count} keys, but need at least {required} to redeem)"
        )
    } else if count > i64::from(MAX_KEYS_PER_MULTISIG) {
        format!(
            "Number of keys involved in the multisignature address creation > {MAX_KEYS_PER_MULTISIG}"
        )
    } else {
        let builder = keys
            .iter()
            .fold(Builder::new().push_int(required), Builder::push_key);
        return Ok(builder
            .push_int(count)
            .push_opcode(OP_CHECKMULTISIG)
            .into_script());
    };
    Err(Code::INVALID_PARAMETER.error(message))
}

pub(super) async fn decodescript(call: Call) -> Result<Value> {
    let script: ScriptBuf = call.get("hexstring")?;
    let mut shown = script_pubkey(&script);
    shown["hex"] = Value::Null;
    if !can_wrap(&script) {
        return Ok(without_nulls(shown));
    }
    shown["p2sh"] = address(&script.to_p2sh()).into();
    if let Some((program, descriptor)) = segwit_form(&script) {
        shown["segwit"] = script_pubkey(&program);
        shown["segwit"]["p2sh-segwit"] = address(&program.to_p2sh()).into();
        if let Some(descriptor) = descriptor {
            shown["segwit"]["desc"] = with_checksum(&descriptor).into();
        }
    }
    Ok(without_nulls(shown))
}

/// Returns whether a script makes sense as the redeem script of P2SH.
fn can_wrap(script: &Script) -> bool {
    let is_later_segwit = script
        .witness_version()
        .is_some_and(|version| version.to_num() > 0);
    let has_valid_operations = script.instructions().all(|instruction| match instruction {
        Ok(Instruction::PushBytes(data)) => data.len() <= MAX_ITEM_SIZE,
        Ok(Instruction::Op(opcode)) => {
            opcode.to_u8() <= OP_NOP10.to_u8()
                && opcode.classify(ClassifyContext::TapScript) != Class::SuccessOp
        }
        Err(_) => false,
    });
    has_valid_operations && !is_later_segwit && !script.is_p2sh() && !is_unspendable(script)
}

/// Returns the version 0 program with the same conditions, and its descriptor if the script has all keys.
fn segwit_form(script: &Script) -> Option<(ScriptBuf, Option<String>)> {
    let key_hash = |hash: [u8; 20]| Builder::new().push_int(0).push_slice(hash).into_script();
    let inner = match solve(script.as_bytes()) {
        Template::P2pk(key) if key.len() == COMPRESSED_KEY_BYTES => {
            return Some((key_hash(hash160(key)), None));
        }
        Template::P2pkh(hash) => return Some((key_hash(*hash), None)),
        Template::Multisig { keys, .. }
            if keys.iter().all(|key| key.len() == COMPRESSED_KEY_BYTES) =>
        {
            render::multisig(script).map(|(_, descriptor)| descriptor)
        }
        Template::Nonstandard => decode_miniscript::<Segwitv0>(script)
            .filter(|decoded| decoded.sanity_check().is_ok() && !decoded.contains_raw_pkh())
            .map(|decoded| decoded.to_string()),
        _ => return None,
    };
    Some((
        script.to_p2wsh(),
        inner.map(|inner| format!("wsh({inner})")),
    ))
}
