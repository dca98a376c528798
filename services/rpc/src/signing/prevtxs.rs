//! The parameter `prevtxs`: the outputs that a raw transaction spends, and their scripts.

use std::collections::BTreeMap;

use bitcoin::hashes::Hash as _;
use bitcoin::psbt::Input;
use bitcoin::{Amount, OutPoint, ScriptBuf, TxOut, Txid};
use synod_api::{AmountSat, HashHex};

use super::UNKNOWN_AMOUNT;
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::Object;

pub(super) fn read_prevtxs(call: &Call) -> Result<BTreeMap<OutPoint, Object<'_>>> {
    let mut given = BTreeMap::new();
    for object in call.get_or("prevtxs", Vec::<Object>::new())? {
        let txid = Txid::from_byte_array(object.get::<HashHex>("txid")?.to_internal());
        if object.get::<i64>("vout")? < 0 {
            return Err(Code::DESERIALIZATION.error("vout cannot be negative"));
        }
        given.insert(OutPoint::new(txid, object.get("vout")?), object);
    }
    Ok(given)
}

/// Sets the prevout of an input.
pub(super) fn apply_prevtx(input: &mut Input, given: &Object<'_>) -> Result<()> {
    let (script_pubkey, known) = (
        given.get::<ScriptBuf>("scriptPubKey")?,
        input.witness_utxo.take(),
    );
    if known
        .as_ref()
        .is_some_and(|known| known.script_pubkey != script_pubkey)
    {
        return Err(Code::DESERIALIZATION.error("Previous output scriptPubKey mismatch"));
    }
    let value = match given.get::<Option<AmountSat>>("amount")? {
        Some(amount) => Amount::from_sat(amount.to_sat()),
        None => known.map_or(UNKNOWN_AMOUNT, |known| known.value),
    };
    input.witness_utxo = Some(TxOut {
        value,
        script_pubkey,
    });
    Ok(())
}

pub(super) fn apply_scripts(input: &mut Input, given: &Object<'_>) -> Result<()> {
    let locking: ScriptBuf = given.get("scriptPubKey")?;
    if !locking.is_p2sh() && !locking.is_p2wsh() {
        return Ok(());
    }
    let redeem: Option<ScriptBuf> = given.get("redeemScript")?;
    let witness: Option<ScriptBuf> = given.get("witnessScript")?;
    let invalid = |message: &str| Code::INVALID_PARAMETER.error(message);
    let script = witness
        .or_else(|| redeem.clone())
        .ok_or_else(|| invalid("Missing redeemScript/witnessScript"))?;
    if redeem.is_some_and(|redeem| redeem != script && redeem != script.to_p2wsh()) {
        return Err(invalid("redeemScript does not correspond to witnessScript"));
    }
    if !add_script(input, script) {
        return Err(invalid(
            "redeemScript/witnessScript does not match scriptPubKey",
        ));
    }
    Ok(())
}

/// Adds a script in the role in which the prevout commits to it; returns false if there is none.
pub(super) fn add_script(input: &mut Input, script: ScriptBuf) -> bool {
    let program = script.to_p2wsh();
    match input
        .witness_utxo
        .as_ref()
        .map(|prevout| &prevout.script_pubkey)
    {
        Some(locking) if *locking == script.to_p2sh() => input.redeem_script = Some(script),
        Some(locking) if *locking == program => input.witness_script = Some(script),
        Some(locking) if *locking == program.to_p2sh() => {
            input.redeem_script = Some(program);
            input.witness_script = Some(script);
        }
        _ => return false,
    }
    true
}
