//! Payment references in the wallet's transactions. `synod-references` has their format.

use std::collections::BTreeMap;

use bdk_wallet::bitcoin::{Address, Amount, Script, ScriptBuf, Transaction, TxOut};
pub use synod_references::{
    MAX_REFERENCE_BYTES, Reference, ReferenceError, ScriptHash, script_bytes, spreadsheet,
};

use crate::NETWORK;

/// What hardware signers accept, with HWI 3.2.
pub const DEVICE_LIMITS: &str =
    "Trezor signs at most 77 bytes, Ledger 83, and BitBox02 no references";
/// The lowest of those limits that allows any reference.
const MAX_DEVICE_BYTES: usize = 77;

/// The references of a request or transaction by address. An address that has one is paid only once.
pub type References = BTreeMap<String, Reference>;

/// Returns the references of a transaction by output index.
pub fn by_output(transaction: &Transaction) -> BTreeMap<usize, Reference> {
    synod_references::read(scripts(transaction))
}

/// Returns the reference of one output.
pub fn of_output(transaction: &Transaction, vout: u32) -> Option<Reference> {
    synod_references::find(scripts(transaction), vout as usize)
}

/// Returns the references of a transaction by the scripts of their outputs.
pub fn by_script(transaction: &Transaction) -> BTreeMap<ScriptBuf, Reference> {
    let bound = by_output(transaction).into_iter();
    bound
        .map(|(vout, it)| (transaction.output[vout].script_pubkey.clone(), it))
        .collect()
}

/// Returns the references of those outputs of a transaction that have an address.
pub fn by_address(transaction: &Transaction) -> References {
    let bound = by_script(transaction).into_iter();
    bound
        .filter_map(|(script, it)| Some((address(&script)?, it)))
        .collect()
}

/// Returns whether an output only carries references. It is no recipient, and must not count when payments are compared.
pub fn is_data(output: &TxOut) -> bool {
    output.value == Amount::ZERO
        && synod_references::is_data_script(output.script_pubkey.as_bytes())
}

/// Returns the length of the script that carries the references of a transaction; 0 without one.
pub fn data_bytes(transaction: &Transaction) -> usize {
    let data = transaction.output.iter().find(|it| is_data(it));
    data.map_or(0, |it| it.script_pubkey.len())
}

/// Returns a warning if the references of a transaction are too long for hardware signers that accept some.
pub fn device_warning(transaction: &Transaction) -> Option<String> {
    let bytes = data_bytes(transaction);
    (bytes > MAX_DEVICE_BYTES).then(|| {
        format!(
            "the references need {bytes} bytes, which a hardware signer may refuse: {DEVICE_LIMITS}; use fewer in each payment or batch (docs/wallet-keys.md#hardware-signers)"
        )
    })
}

/// Returns the output that carries some references, given by script; `None` without any.
pub(crate) fn data_output(references: &BTreeMap<ScriptBuf, Reference>) -> Option<TxOut> {
    let hashed = references
        .iter()
        .map(|(script, it)| (ScriptHash::of(script.as_bytes()), it.clone()));
    (!references.is_empty()).then(|| TxOut {
        value: Amount::ZERO,
        script_pubkey: synod_references::encode(&hashed.collect()).into(),
    })
}

pub(crate) fn address(script: &Script) -> Option<String> {
    Some(Address::from_script(script, NETWORK).ok()?.to_string())
}

fn scripts(transaction: &Transaction) -> impl Iterator<Item = &[u8]> + Clone {
    let outputs = transaction.output.iter();
    outputs.map(|it| it.script_pubkey.as_bytes())
}
