//! Import of one signer's key for a multisig wallet.

use std::collections::BTreeSet;

use bdk_wallet::bitcoin::bip32::{DerivationPath, Xpub};
use serde_json::{Map, Value};

use super::{
    DefinitionError, document,
    export::{KEYS, PATHS, fingerprint, text_of},
    key, scan,
};
use crate::{
    descriptors::{BSMS_HEADER, DescriptorError, SignerKey},
    keys::ScriptKind,
    text::{compact, decode},
};

/// The kinds of multisig wallets with their BIP48 script type, and what Coldcard's multisig export calls their keys. Older
/// firmware writes `p2wsh_p2sh`.
const COLDCARD: [(ScriptKind, u32, &[&str]); 3] = [
    (ScriptKind::ShWsh, 1, &["p2sh_p2wsh", "p2wsh_p2sh"]),
    (ScriptKind::Wsh, 2, &["p2wsh"]),
    (ScriptKind::Tr, 3, &["p2tr"]),
];

/// Reads the key of one signer: `[FINGERPRINT/PATH]KEY`, a key alone, what `export key` writes, or an export of
/// Coldcard and its like, of which the key for this kind of wallet is taken.
///
/// # Errors
/// When there is no such key, or several, or it is mistyped or private.
pub fn read_signer(bytes: &[u8], kind: ScriptKind) -> Result<SignerKey, DefinitionError> {
    let text = decode(bytes)?;
    let text = text.trim();
    if text.is_empty() {
        return Err(DefinitionError::Empty);
    }
    if let Some(Value::Object(fields)) = document(text) {
        return of_document(&fields, kind);
    }
    if scan::has_private_key(text) {
        return Err(DescriptorError::PrivateKey.into());
    }
    // In a BSMS key record the third line is the key; a description and a signature follow it.
    let count = if text.starts_with(BSMS_HEADER) {
        3
    } else {
        usize::MAX
    };
    let lines = text.lines().map(compact);
    let lines = lines.filter(|line| !line.is_empty()).take(count);
    let mut keys = lines.filter(|line| !line.starts_with('#') && line.contains("pub"));
    let first = keys.next().ok_or(DefinitionError::Unknown)?;
    if keys.next().is_some() {
        let message = "found several keys where one signer's key is expected".to_owned();
        return Err(DescriptorError::Malformed(message).into());
    }
    // Some programs write the path of the addresses behind the key; the wallet has its own.
    Ok(key::read_signer(&first)?.0)
}

fn of_document(
    fields: &Map<String, Value>,
    kind: ScriptKind,
) -> Result<SignerKey, DefinitionError> {
    if let Some(Value::Object(inner)) = fields.get("data") {
        return of_document(inner, kind);
    }
    if let Some(text) = text_of(fields, &["key"]) {
        return Ok(key::read_signer(&compact(text))?.0);
    }
    let master = fingerprint(fields);
    let read = |text: &str, path: Option<DerivationPath>| {
        let origin = master.zip(path);
        Ok(SignerKey::new(origin, key::decode_signer(text.trim())?))
    };
    let path_of = |fields, names: &[&str]| text_of(fields, names).and_then(key::read_path);
    let known = COLDCARD.into_iter().find(|(it, ..)| *it == kind);
    let (_, script, names) = known.ok_or(DescriptorError::Kind)?;
    // The generic export has an object for each account, the multisig export a key and a path beside each other.
    if let Some(Value::Object(inner)) = fields.get(&format!("bip48_{script}"))
        && let Some(text) = text_of(inner, &KEYS)
    {
        return read(text, path_of(inner, &PATHS));
    }
    for name in names {
        if let Some(text) = text_of(fields, &[name]) {
            return read(text, path_of(fields, &[&format!("{name}_deriv")]));
        }
    }
    // Correctness: a file's only key is what the user chose, unless it is the master key that devices put into every export.
    let keys = BTreeSet::from_iter(fields.values().flat_map(keys_in));
    let is_choice = keys.len() > 1 || keys.iter().any(|key| key.depth == 0);
    match text_of(fields, &KEYS) {
        Some(text) if !is_choice => read(text, path_of(fields, &PATHS)),
        None if keys.is_empty() => Err(DefinitionError::Unknown),
        _ => Err(DefinitionError::NoSigner(kind, script)),
    }
}

/// Returns the extended public keys at any depth of a document.
fn keys_in(value: &Value) -> Vec<Xpub> {
    match value {
        Value::String(text) => Vec::from_iter(key::decode_signer(text.trim())),
        Value::Array(values) => values.iter().flat_map(keys_in).collect(),
        Value::Object(fields) => fields.values().flat_map(keys_in).collect(),
        _ => Vec::new(),
    }
}
