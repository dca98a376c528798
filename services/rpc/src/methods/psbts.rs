//! The PSBT methods that need no keys.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};

use bitcoin::absolute::LockTime;
use bitcoin::transaction::Version;
use bitcoin::{Psbt, Transaction};
use serde_json::{Value, json};

use super::create_transaction::requested_transaction;
use super::descriptors::{ScanObject, visit_scripts};
use super::transactions::transaction_parameter;
use crate::call::{Call, blocking};
use crate::error::{Code, Found, Result};
use crate::psbt;
use crate::render::{self, hash_hex};

pub(super) async fn createpsbt(call: Call) -> Result<Value> {
    Ok(psbt::encode(&psbt::from_transaction(requested_transaction(&call)?)).into())
}

pub(super) async fn converttopsbt(call: Call) -> Result<Value> {
    let transaction = transaction_parameter(&call)?;
    let psbt = psbt::from_transaction(transaction.clone());
    if !call.get_or("permitsigdata", false)? && psbt.unsigned_tx != transaction {
        return Err(
            Code::DESERIALIZATION.error("Inputs must not have scriptSigs and scriptWitnesses")
        );
    }
    Ok(psbt::encode(&psbt).into())
}

pub(super) async fn decodepsbt(call: Call) -> Result<Value> {
    blocking(move || Ok(render::psbt(&call.get("psbt")?))).await
}

pub(super) async fn combinepsbt(call: Call) -> Result<Value> {
    let mut all = call.get::<Vec<Psbt>>("txs")?.into_iter();
    let mut combined = all
        .next()
        .ok_or_else(|| Code::INVALID_PARAMETER.error("Parameter 'txs' cannot be empty"))?;
    for mut other in all {
        // `Psbt::combine` panics on some conflicting origins of an xpub, ignores the hash type, and drops the
        // previous transaction when it adds a `witness_utxo`.
        combined.xpub.append(&mut other.xpub);
        for (input, other) in combined.inputs.iter_mut().zip(&mut other.inputs) {
            input.witness_utxo = input.witness_utxo.take().or(other.witness_utxo.take());
            input.sighash_type = input.sighash_type.or(other.sighash_type);
        }
        combined.combine(other).map_err(|_| {
            Code::INVALID_PARAMETER.error("PSBTs not compatible (different transactions)")
        })?;
    }
    Ok(psbt::encode(&combined).into())
}

pub(super) async fn joinpsbts(call: Call) -> Result<Value> {
    let all: Vec<Psbt> = call.get("txs")?;
    if all.len() < 2 {
        return Err(Code::INVALID_PARAMETER.error("At least two PSBTs are required to join PSBTs."));
    }
    let lock_times = all
        .iter()
        .map(|psbt| psbt.unsigned_tx.lock_time.to_consensus_u32());
    let mut joined = psbt::from_transaction(Transaction {
        version: all
            .iter()
            .map(|psbt| psbt.unsigned_tx.version)
            .fold(Version::ONE, Version::max),
        lock_time: LockTime::from_consensus(lock_times.fold(u32::MAX, u32::min)),
        input: Vec::new(),
        output: Vec::new(),
    });
    let (mut inputs, mut outputs, mut spent) = (Vec::new(), Vec::new(), BTreeSet::new());
    for psbt in all {
        inputs.extend(psbt.unsigned_tx.input.into_iter().zip(psbt.inputs));
        outputs.extend(psbt.unsigned_tx.output.into_iter().zip(psbt.outputs));
        joined.xpub.extend(psbt.xpub);
        joined.unknown.extend(psbt.unknown);
    }
    for (unsigned, input) in &mut inputs {
        let outpoint = unsigned.previous_output;
        if !spent.insert(outpoint) {
            return Err(
                Code::INVALID_PARAMETER.error(format!("Input {outpoint} exists in multiple PSBTs"))
            );
        }
        input.partial_sigs.clear();
        input.tap_script_sigs.clear();
        (
            input.tap_key_sig,
            input.final_script_sig,
            input.final_script_witness,
        ) = (None, None, None);
    }
    // A random order hides which inputs and outputs came together.
    let random = RandomState::new();
    inputs.sort_by_cached_key(|(input, _)| random.hash_one(input));
    outputs.sort_by_cached_key(|(output, _)| random.hash_one(output));
    (joined.unsigned_tx.input, joined.inputs) = inputs.into_iter().unzip();
    (joined.unsigned_tx.output, joined.outputs) = outputs.into_iter().unzip();
    Ok(psbt::encode(&joined).into())
}

pub(super) async fn finalizepsbt(call: Call) -> Result<Value> {
    blocking(move || {
        let mut psbt: Psbt = call.get("psbt")?;
        let is_complete = psbt::finalize(&mut psbt);
        Ok(if call.get_or("extract", true)? && is_complete {
            let raw = render::encode_transaction(&psbt.extract_tx_unchecked_fee_rate());
            json!({ "hex": const_hex::encode(raw), "complete": true })
        } else {
            json!({ "psbt": psbt::encode(&psbt), "complete": is_complete })
        })
    })
    .await
}

pub(super) async fn utxoupdatepsbt(call: Call) -> Result<Value> {
    let mut psbt: Psbt = call.get("psbt")?;
    let descriptors = call.get_or("descriptors", Vec::new())?;
    for (input, unsigned) in psbt.inputs.iter_mut().zip(&psbt.unsigned_tx.input) {
        let txid = hash_hex(unsigned.previous_output.txid);
        if input.non_witness_utxo.is_none()
            && let Some(raw) = call.context.node.transaction_raw(txid).await.found()?
        {
            input.non_witness_utxo = Some(render::decode(&raw)?);
        }
    }
    blocking(move || {
        apply_descriptors(&mut psbt, descriptors)?;
        Ok(psbt::encode(&psbt).into())
    })
    .await
}

fn apply_descriptors(psbt: &mut Psbt, descriptors: Vec<ScanObject>) -> Result<()> {
    let prevouts = psbt::prevouts(psbt);
    let outputs = prevouts.iter().flatten().chain(&psbt.unsigned_tx.output);
    let wanted: BTreeSet<_> = outputs.map(|output| output.script_pubkey.clone()).collect();
    let mut known = BTreeMap::new();
    visit_scripts(descriptors, |derived| {
        if derived.has_solution && wanted.contains(&derived.script) {
            known.insert(derived.script.clone(), derived);
        }
    })?;
    for (index, prevout) in prevouts.into_iter().enumerate() {
        if let Some(derived) = prevout.and_then(|prevout| known.get(&prevout.script_pubkey)) {
            derived.update_input(&mut psbt.inputs[index]);
        }
        // Only the descriptor shows that a P2SH output is segwit.
        if let Some(previous) = psbt.inputs[index].non_witness_utxo.take() {
            psbt::set_previous(psbt, index, previous);
        }
    }
    for (output, unsigned) in psbt.outputs.iter_mut().zip(&psbt.unsigned_tx.output) {
        if let Some(derived) = known.get(&unsigned.script_pubkey) {
            derived.update_output(output);
        }
    }
    Ok(())
}
