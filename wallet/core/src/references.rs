//! Payment references in the wallet's transactions. `synod-references` has their format.

use std::collections::BTreeMap;

use bdk_wallet::bitcoin::{Address, Amount, Script, ScriptBuf, Transaction, TxOut};
pub use synod_references::{
    MAX_REFERENCE_BYTES, Reference, ReferenceError, ScriptHash, script_bytes,
};

use crate::NETWORK;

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
