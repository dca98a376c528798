//! Updating and signing PSBTs, and signing raw transactions and messages.

use std::collections::BTreeSet;

use bitcoin::bip32::ChildNumber;
use bitcoin::{PrivateKey, Psbt, Transaction};
use serde_json::{Value, json};

use super::ledger::Ledger;
use super::{WALLET_ERROR, Wallet, object};
use crate::call::{Call, blocking};
use crate::error::{Code, Result};
use crate::json::parse_address;
use crate::methods::sign_message;
use crate::psbt;
use crate::render::encode_transaction;
use crate::signing::{RawSigning, sighash_type};

/// The most derivation indexes of one PSBT at which keys for the scripts of other wallets are tried.
const MAX_COSIGNING_INDEXES: usize = 2000;

impl Ledger {
    /// Adds what the wallet knows about the inputs and outputs, and returns the keys of its inputs.
    pub(super) fn update_psbt(&self, target: &mut Psbt) -> Vec<PrivateKey> {
        let mut keys = Vec::new();
        for index in 0..target.inputs.len() {
            if psbt::is_final(&target.inputs[index]) {
                continue;
            }
            let outpoint = target.unsigned_tx.input[index].previous_output;
            let spent = self.output(outpoint).or(psbt::prevout(target, index));
            if let Some(derived) =
                spent.and_then(|output| self.keychains.solve(&output.script_pubkey))
            {
                derived.update_input(&mut target.inputs[index]);
                keys.extend(self.keychains.private_keys(&derived.script));
            }
            if let Some(previous) = self.get(outpoint.txid) {
                psbt::set_previous(target, index, previous.transaction.clone());
            }
        }
        for (output, paid) in target.outputs.iter_mut().zip(&target.unsigned_tx.output) {
            if let Some(derived) = self.keychains.solve(&paid.script_pubkey) {
                derived.update_output(output);
            }
        }
        psbt::drop_needless_transactions(target);
        keys
    }

    /// Returns the wallet's keys at the indexes that the inputs name, so that it signs for a multisig wallet that has its keys.
    fn cosigning_keys(&self, target: &Psbt) -> Vec<PrivateKey> {
        let has_all_keys = |index| {
            psbt::prevout(target, index).is_some_and(|output| {
                let mut parents = self.keychains.parents(&output.script_pubkey);
                parents.any(|parent| parent.descriptor.has_all_private_keys())
            })
        };
        if (0..target.inputs.len()).all(has_all_keys) {
            return Vec::new();
        }
        let mut indexes = BTreeSet::from([0]);
        for input in &target.inputs {
            let taproot = input.tap_key_origins.values().map(|(_, origin)| origin);
            for (_, path) in input.bip32_derivation.values().chain(taproot) {
                if let Some(ChildNumber::Normal { index } | ChildNumber::Hardened { index }) =
                    path.into_iter().next_back()
                {
                    indexes.insert(*index);
                }
            }
        }
        let mut keys = Vec::new();
        let descriptors = self
            .keychains
            .all
            .iter()
            .map(|keychain| &keychain.descriptor);
        for descriptor in descriptors.filter(|descriptor| descriptor.has_private_keys()) {
            let count = if descriptor.is_ranged() {
                MAX_COSIGNING_INDEXES
            } else {
                1
            };
            let tried = indexes.iter().take(count);
            keys.extend(tried.flat_map(|index| descriptor.private_keys(*index)));
        }
        keys
    }

    /// Signs and finalizes what it can, and returns whether that is all.
    pub(super) fn sign(&self, transaction: Transaction) -> Result<(Psbt, bool)> {
        let mut signed = psbt::from_transaction(transaction);
        let keys = self.update_psbt(&mut signed);
        psbt::sign(&mut signed, &keys, None)?;
        let is_complete = psbt::finalize(&mut signed);
        Ok((signed, is_complete))
    }

    pub(super) fn sign_fully(&self, transaction: Transaction) -> Result<Transaction> {
        match self.sign(transaction)? {
            (signed, true) => Ok(signed.extract_tx_unchecked_fee_rate()),
            _ => Err(WALLET_ERROR.error("Signing transaction failed")),
        }
    }
}

pub(super) fn remove_origins(target: &mut Psbt) {
    for input in &mut target.inputs {
        input.bip32_derivation.clear();
        input.tap_key_origins.clear();
    }
    for output in &mut target.outputs {
        output.bip32_derivation.clear();
        output.tap_key_origins.clear();
    }
}

/// Leaves only the key origins that a PSBT came with.
fn restore_origins(target: &mut Psbt, original: Psbt) {
    remove_origins(target);
    for (input, old) in target
        .inputs
        .iter_mut()
        .zip(original.inputs)
        .filter(|(input, _)| !psbt::is_final(input))
    {
        (input.bip32_derivation, input.tap_key_origins) =
            (old.bip32_derivation, old.tap_key_origins);
    }
    for (output, old) in target.outputs.iter_mut().zip(original.outputs) {
        (output.bip32_derivation, output.tap_key_origins) =
            (old.bip32_derivation, old.tap_key_origins);
    }
}

pub(super) async fn walletprocesspsbt(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let mut target: Psbt = call.get("psbt")?;
    let sighash = sighash_type(call.get("sighashtype")?)?;
    let (signs, finalizes) = (call.get_or("sign", true)?, call.get_or("finalize", true)?);
    let original = (!call.get_or("bip32derivs", true)?).then(|| target.clone());
    let mut keys = wallet.ledger.update_psbt(&mut target);
    keys.extend(wallet.ledger.cosigning_keys(&target));
    blocking(move || {
        if signs {
            psbt::sign(&mut target, &keys, sighash)?;
        }
        let is_complete =
            (finalizes || target.inputs.iter().all(psbt::is_final)) && psbt::finalize(&mut target);
        if let Some(original) = original {
            restore_origins(&mut target, original);
        }
        let encoded = psbt::encode(&target);
        let hex = is_complete.then(|| {
            const_hex::encode(encode_transaction(&target.extract_tx_unchecked_fee_rate()))
        });
        Ok(object([
            json!({"psbt": encoded, "complete": is_complete, "hex": hex}),
        ]))
    })
    .await
}

pub(super) async fn signrawtransactionwithwallet(
    call: &Call,
    wallet: &mut Wallet,
) -> Result<Value> {
    let mut signing = RawSigning::read(call).await?;
    let keys = wallet.ledger.update_psbt(&mut signing.psbt);
    // Unlike a PSBT, a raw transaction is put together by the caller, and belongs to no request.
    wallet.report_funded(&signing.psbt.unsigned_tx).await?;
    blocking(move || signing.sign(&keys)).await
}

pub(super) async fn signmessage(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let message: String = call.get("message")?;
    let script = parse_address(&call.get::<String>("address")?)
        .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Invalid address"))?
        .script_pubkey();
    if !script.is_p2pkh() {
        return Err(Code::TYPE.error("Address does not refer to key"));
    }
    let key = wallet
        .ledger
        .keychains
        .private_keys(&script)
        .next()
        .ok_or_else(|| WALLET_ERROR.error("Private key not available"))?;
    Ok(sign_message(&key, &message).into())
}
