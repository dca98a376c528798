//! Partially signed transactions (BIP174): reading, updating, signing and finalizing.
//!
//! Unlike the finalizer of the miniscript crate, each role works on one input even if the prevouts of the
//! others are unknown, as in Core.

mod sign;
mod spend;

use bitcoin::base64::prelude::{BASE64_STANDARD, Engine as _};
use bitcoin::psbt::Input;
use bitcoin::{Amount, Psbt, Script, ScriptBuf, Transaction, TxOut};

pub(crate) use self::sign::{sign, sign_trusted};
pub(crate) use self::spend::{Kind, MissingScript, Spend, decode_miniscript, pushes, satisfy};
use crate::error::{Code, Result};
use crate::json::{FromJson, Json};
use crate::signing::verify;

/// A PSBT in Base64.
impl FromJson<'_> for Psbt {
    fn from_json(json: Json<'_>) -> Result<Self> {
        let invalid =
            |reason: &str| Code::DESERIALIZATION.error(format!("TX decode failed {reason}"));
        let bytes = BASE64_STANDARD
            .decode(json.get::<String>()?)
            .map_err(|_| invalid("invalid base64"))?;
        let mut rest = bytes.as_slice();
        let mut psbt = Self::deserialize_from_reader(&mut rest)
            .map_err(|error| invalid(&error.to_string()))?;
        if !rest.is_empty() {
            return Err(invalid("extra data after PSBT"));
        }
        for (input, unsigned) in psbt.inputs.iter_mut().zip(&psbt.unsigned_tx.input) {
            // Core reads an empty final script as none.
            input.final_script_sig.take_if(|script| script.is_empty());
            input
                .final_script_witness
                .take_if(|witness| witness.is_empty());
            let txid = input
                .non_witness_utxo
                .as_ref()
                .map(Transaction::compute_txid);
            if txid.is_some_and(|txid| txid != unsigned.previous_output.txid) {
                return Err(invalid("Non-witness UTXO does not match outpoint hash"));
            }
        }
        Ok(psbt)
    }
}

pub(crate) fn encode(psbt: &Psbt) -> String {
    BASE64_STANDARD.encode(psbt.serialize())
}

/// Returns the PSBT of a transaction without its signatures.
pub(crate) fn from_transaction(mut transaction: Transaction) -> Psbt {
    for input in &mut transaction.input {
        input.script_sig = ScriptBuf::new();
        input.witness.clear();
    }
    Psbt::from_unsigned_tx(transaction).expect("the signatures are removed")
}

/// Returns the output that an input spends, if the PSBT has it.
pub(crate) fn prevout(psbt: &Psbt, index: usize) -> Option<&TxOut> {
    let (input, vout) = (
        &psbt.inputs[index],
        psbt.unsigned_tx.input[index].previous_output.vout,
    );
    match &input.non_witness_utxo {
        Some(previous) => previous.output.get(vout as usize),
        None => input.witness_utxo.as_ref(),
    }
}

pub(crate) fn prevouts(psbt: &Psbt) -> Vec<Option<TxOut>> {
    (0..psbt.inputs.len())
        .map(|index| prevout(psbt, index).cloned())
        .collect()
}

/// Returns whether an input has final scripts, valid or not.
pub(crate) fn is_final(input: &Input) -> bool {
    input.final_script_sig.is_some() || input.final_script_witness.is_some()
}

/// Adds the transaction that an input spends from, and the output alone if it is known to be segwit.
pub(crate) fn set_previous(psbt: &mut Psbt, index: usize, mut previous: Transaction) {
    let (input, vout) = (
        &mut psbt.inputs[index],
        psbt.unsigned_tx.input[index].previous_output.vout,
    );
    let is_nested = input
        .redeem_script
        .as_deref()
        .is_some_and(Script::is_witness_program);
    if let Some(output) = previous.output.get(vout as usize)
        && (is_nested || output.script_pubkey.is_witness_program())
    {
        input.witness_utxo = Some(output.clone());
    }
    for spending in &mut previous.input {
        spending.witness.clear();
    }
    input.non_witness_utxo = Some(previous);
}

/// Removes the previous transactions if all inputs are taproot, whose signatures cover the amounts of all inputs.
pub(crate) fn drop_needless_transactions(psbt: &mut Psbt) {
    const ANYONE_CAN_PAY: u32 = 0x80;
    let covers_amounts = |input: &Input| {
        let spent = input.witness_utxo.as_ref();
        spent.is_some_and(|output| output.script_pubkey.is_p2tr())
            && input
                .sighash_type
                .is_none_or(|it| it.to_u32() & ANYONE_CAN_PAY == 0)
    };
    if psbt.inputs.iter().all(covers_amounts) {
        for input in &mut psbt.inputs {
            input.non_witness_utxo = None;
        }
    }
}

/// Returns the transaction as far as the PSBT can unlock its inputs, and whether each is valid.
pub(crate) fn assemble(psbt: &Psbt) -> (Transaction, Vec<bool>) {
    let mut transaction = psbt.unsigned_tx.clone();
    for (index, input) in transaction.input.iter_mut().enumerate() {
        (input.script_sig, input.witness) = satisfy(psbt, index).unwrap_or_default();
    }
    let validity = verify(&transaction, &prevouts(psbt))
        .iter()
        .map(Option::is_none)
        .collect();
    (transaction, validity)
}

/// Finalizes the inputs that have enough valid signatures, and returns whether all do.
pub(crate) fn finalize(psbt: &mut Psbt) -> bool {
    let (transaction, validity) = assemble(psbt);
    for ((input, signed), is_valid) in psbt.inputs.iter_mut().zip(transaction.input).zip(&validity)
    {
        if *is_valid {
            let old = std::mem::take(input);
            *input = Input {
                non_witness_utxo: old.non_witness_utxo,
                witness_utxo: old.witness_utxo,
                final_script_sig: (!signed.script_sig.is_empty()).then_some(signed.script_sig),
                final_script_witness: (!signed.witness.is_empty()).then_some(signed.witness),
                proprietary: old.proprietary,
                unknown: old.unknown,
                ..Input::default()
            };
        }
    }
    !validity.contains(&false)
}

/// Adds an output to a sum in satoshis; `None` above 21 million coins.
pub(crate) fn add_value(sum: u64, output: &TxOut) -> Option<u64> {
    sum.checked_add(output.value.to_sat())
        .filter(|sum| *sum <= Amount::MAX_MONEY.to_sat())
}

/// Returns the fee in satoshis, which may be negative, if all amounts are known and in range.
pub(crate) fn fee(psbt: &Psbt) -> Option<i64> {
    let spent =
        (0..psbt.inputs.len()).try_fold(0, |sum, index| add_value(sum, prevout(psbt, index)?))?;
    let paid = psbt.unsigned_tx.output.iter().try_fold(0, add_value)?;
    Some(spent.cast_signed() - paid.cast_signed())
}
