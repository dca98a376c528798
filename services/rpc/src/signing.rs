//! Signs raw transactions by way of a PSBT, and verifies the scripts of inputs.

mod prevtxs;

use std::collections::BTreeMap;

use bitcoin::sighash::SighashCache;
use bitcoin::{Amount, OutPoint, PrivateKey, Psbt, ScriptBuf, Transaction, TxIn, TxOut, ecdsa};
use serde_json::{Value, json};
use synod_api::NodeClient;
use synod_api::node::OutputStatus;
use synod_script::{
    Flags, Immediate, MAX_KEYS_PER_MULTISIG, ScriptError, SpendContext, verify_input,
};

use self::prevtxs::{add_script, apply_prevtx, apply_scripts, read_prevtxs};
use crate::call::Call;
use crate::descriptor::SECP;
use crate::error::{Code, Found as _, Result};
use crate::psbt::{self, Spend, pushes};
use crate::render::{decode_output, encode_transaction, hash_hex, multisig, without_nulls};

/// The placeholder for an amount that is not given. Only segwit signatures need it.
const UNKNOWN_AMOUNT: Amount = Amount::MAX_MONEY;

/// Reads the name of a hash type; `None` is the default.
pub(crate) fn sighash_type(name: Option<String>) -> Result<Option<u8>> {
    let Some(name) = name.filter(|name| name != "DEFAULT") else {
        return Ok(None);
    };
    let (base, flag) = name
        .strip_suffix("|ANYONECANPAY")
        .map_or((name.as_str(), 0), |base| (base, 0x80));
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

/// Runs each input's scripts under the standard flags, and returns why it fails. `prevouts` has one item for
/// each input.
pub(crate) fn verify(transaction: &Transaction, prevouts: &[Option<TxOut>]) -> Vec<Option<String>> {
    let transaction =
        match synod_primitives::Transaction::decode(&encode_transaction(transaction).into()) {
            Ok(transaction) if !prevouts.is_empty() => transaction,
            _ => return vec![Some("TX decode failed".to_owned()); prevouts.len()],
        };
    let spent = prevouts.iter().map(|prevout| {
        let prevout = prevout.clone().unwrap_or(TxOut::NULL);
        synod_primitives::TxOut {
            value: synod_primitives::Amount::from_sat(prevout.value.to_sat().cast_signed()),
            script_pubkey: synod_primitives::Script::new(prevout.script_pubkey.into_bytes()),
        }
    });
    let context = SpendContext::new(&transaction, spent.collect());
    let errors = prevouts
        .iter()
        .enumerate()
        .map(|(index, prevout)| match prevout {
            Some(_) => verify_input(&context, index, Flags::STANDARD, &mut Immediate)
                .err()
                .map(explain),
            None => Some("Input not found or already spent".to_owned()),
        });
    errors.collect()
}

fn explain(error: ScriptError) -> String {
    match error {
        ScriptError::InvalidStackOperation => {
            "Unable to sign input, invalid stack size (possibly missing key)".to_owned()
        }
        ScriptError::SigNullFail => {
            "CHECK(MULTI)SIG failing with non-zero signature (possibly need more signatures)"
                .to_owned()
        }
        _ => error.to_string(),
    }
}

/// A raw transaction that is about to be signed.
pub(crate) struct RawSigning {
    /// What is known about the inputs. Every prevout is a `witness_utxo`.
    pub(crate) psbt: Psbt,
    transaction: Transaction,
    sighash_type: Option<u8>,
}

impl RawSigning {
    /// Reads the parameters `hexstring`, `prevtxs` and `sighashtype`, and finds the prevouts.
    pub(crate) async fn read(call: &Call) -> Result<Self> {
        let transaction: Transaction = call.get("hexstring")?;
        let sighash_type = sighash_type(call.get("sighashtype")?)?;
        let given = read_prevtxs(call)?;
        let mut psbt = psbt::from_transaction(transaction.clone());
        for (input, raw) in psbt.inputs.iter_mut().zip(&transaction.input) {
            input.witness_utxo = find_coin(&call.context.node, raw.previous_output).await?;
            if let Some(object) = given.get(&raw.previous_output) {
                apply_prevtx(input, object)?;
            }
        }
        Ok(Self {
            psbt,
            transaction,
            sighash_type,
        })
    }

    /// Adds the redeem and witness scripts of `prevtxs`. A wallet ignores them, as in Core.
    pub(crate) fn add_given_scripts(&mut self, call: &Call) -> Result<()> {
        let given = read_prevtxs(call)?;
        for (input, raw) in self.psbt.inputs.iter_mut().zip(&self.transaction.input) {
            if let Some(object) = given.get(&raw.previous_output) {
                apply_scripts(input, object)?;
            }
        }
        Ok(())
    }

    /// Signs the inputs that are not valid yet, and returns `hex`, `complete` and `errors`.
    pub(crate) fn sign(mut self, keys: &[PrivateKey]) -> Result<Value> {
        self.recover_scripts(keys);
        self.recover_signatures();
        psbt::sign_trusted(&mut self.psbt, keys, self.sighash_type)?;
        let (psbt, prevouts) = (&self.psbt, psbt::prevouts(&self.psbt));
        let errors = verify(&self.transaction, &prevouts);
        for (index, input) in self.transaction.input.iter_mut().enumerate() {
            let partial = || Spend::at(psbt, index)?.partial_multisig(&psbt.inputs[index]);
            if errors[index].is_some()
                && let Some(unlocking) = psbt::satisfy(psbt, index).or_else(partial)
            {
                (input.script_sig, input.witness) = unlocking;
            }
            let value = prevouts[index].as_ref().map(|prevout| prevout.value);
            if value == Some(UNKNOWN_AMOUNT) && !input.witness.is_empty() {
                return Err(
                    Code::TYPE.error(format!("Missing amount for {}", input.previous_output))
                );
            }
        }
        let errors: Vec<_> = verify(&self.transaction, &prevouts)
            .into_iter()
            .zip(&self.transaction.input)
            .filter_map(|(error, input)| Some(failure(input, &error?)))
            .collect();
        Ok(without_nulls(json!({
            "hex": const_hex::encode(encode_transaction(&self.transaction)),
            "complete": errors.is_empty(),
            "errors": (!errors.is_empty()).then_some(errors),
        })))
    }

    /// Adds the scripts that earlier signers left in the transaction, and those of the keys' P2SH-P2WPKH.
    fn recover_scripts(&mut self, keys: &[PrivateKey]) {
        let nested: BTreeMap<_, _> = keys
            .iter()
            .flat_map(|key| key.public_key(&SECP).wpubkey_hash())
            .map(|hash| ScriptBuf::new_p2wpkh(&hash))
            .map(|script| (script.to_p2sh(), script))
            .collect();
        for (input, raw) in self.psbt.inputs.iter_mut().zip(&self.transaction.input) {
            let own = input
                .witness_utxo
                .as_ref()
                .and_then(|prevout| nested.get(&prevout.script_pubkey));
            let revealed = [pushes(&raw.script_sig).last(), raw.witness.last()];
            let revealed = revealed
                .into_iter()
                .flatten()
                .map(|bytes| ScriptBuf::from(bytes.to_vec()));
            for script in revealed.chain(own.cloned()) {
                add_script(input, script);
            }
        }
    }

    /// Adds the valid signatures that earlier signers left in multisig inputs.
    fn recover_signatures(&mut self) {
        let mut cache = SighashCache::new(&self.transaction);
        for (index, raw) in self.transaction.input.iter().enumerate() {
            let Some(spend) =
                Spend::at(&self.psbt, index).filter(|spend| multisig(&spend.code).is_some())
            else {
                continue;
            };
            let items = pushes(&raw.script_sig).chain(&raw.witness);
            for found in items
                .flat_map(ecdsa::Signature::from_slice)
                .take(MAX_KEYS_PER_MULTISIG.into())
            {
                let message = spend.message(&mut cache, index, found.sighash_type);
                let signer = spend.keys().find(|key| {
                    SECP.verify_ecdsa(&message, &found.signature, &key.inner)
                        .is_ok()
                });
                self.psbt.inputs[index]
                    .partial_sigs
                    .extend(signer.map(|key| (key, found)));
            }
        }
    }
}

/// Finds an output in the UTXO set or the mempool, even if the mempool spends it.
pub(crate) async fn find_coin(node: &NodeClient, outpoint: OutPoint) -> Result<Option<TxOut>> {
    let output = node
        .output(hash_hex(outpoint.txid), outpoint.vout)
        .await
        .found()?;
    Ok(output
        .filter(|output| output.status != OutputStatus::Spent)
        .and_then(decode_output))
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
