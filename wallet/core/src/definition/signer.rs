//! Import of one signer's key for a multisig wallet.

use bdk_wallet::bitcoin::bip32::DerivationPath;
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

/// Fields of Coldcard's exports: an object for each kind of account, or a key and a path beside each other.
const COLDCARD: [(ScriptKind, &str, &str, &str); 3] = [
    (
        ScriptKind::ShWsh,
        "bip48_1",
        "p2sh_p2wsh",
        "p2sh_p2wsh_deriv",
    ),
    (ScriptKind::Wsh, "bip48_2", "p2wsh", "p2wsh_deriv"),
    (ScriptKind::Tr, "bip48_3", "p2tr", "p2tr_deriv"),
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
    for (_, account, name, path) in COLDCARD.iter().filter(|(it, ..)| *it == kind) {
        if let Some(Value::Object(inner)) = fields.get(*account)
            && let Some(text) = text_of(inner, &KEYS)
        {
            return read(text, path_of(inner, &PATHS));
        }
        if let Some(text) = text_of(fields, &[name]) {
            return read(text, path_of(fields, &[path]));
        }
    }
    let text = text_of(fields, &KEYS).ok_or(DefinitionError::Unknown)?;
    read(text, path_of(fields, &PATHS))
}
