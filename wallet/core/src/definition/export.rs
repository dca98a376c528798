//! Import of JSON exports.
//!
//! Bitcoin Core, Specter and Sparrow write descriptors. Coldcard, Wasabi and BlueWallet describe an account by its key, path and
//! master fingerprint, each with other field names. Electrum and Caravan have their own modules.

use bdk_wallet::bitcoin::bip32::{ChildNumber, Fingerprint};
use serde_json::{Map, Value};

use super::{
    DefinitionError,
    accounts::{Account, Accounts, Branch, kind_of_purpose},
    caravan, electrum, key, scan,
};
use crate::{
    descriptors::DescriptorError,
    keys::{COIN_TYPE, ScriptKind},
};

/// What an account's extended public key is called.
pub(super) const KEYS: [&str; 3] = ["xpub", "ExtPubKey", "extendedPublicKey"];
/// What its derivation path is called.
pub(super) const PATHS: [&str; 4] = ["derivation", "deriv", "AccountKeyPath", "path"];
/// What the master key's fingerprint is called.
const FINGERPRINTS: [&str; 4] = [
    "root_fingerprint",
    "MasterFingerprint",
    "masterFingerprint",
    "master_fingerprint",
];

/// The fields of Specter's wallet file and of its shorter export.
const SPECTER_DESCRIPTORS: [&str; 3] = ["recv_descriptor", "change_descriptor", "descriptor"];

/// Reads all accounts of a document.
pub(super) fn read(document: &Value, accounts: &mut Accounts) -> Result<(), DefinitionError> {
    walk(document, true, None, accounts)
}

fn walk(
    value: &Value,
    is_active: bool,
    master: Option<Fingerprint>,
    accounts: &mut Accounts,
) -> Result<(), DefinitionError> {
    match value {
        Value::String(text) => scan::read_descriptors(text, is_active, accounts),
        Value::Array(values) => values
            .iter()
            .try_for_each(|value| walk(value, is_active, master, accounts)),
        Value::Object(fields) => {
            let is_active = is_active && fields.get("active") != Some(&Value::Bool(false));
            let master = fingerprint(fields).or(master);
            if fields.contains_key("wallet_type") && electrum::read(fields, accounts)? {
                return Ok(());
            }
            if fields.contains_key("quorum") && fields.contains_key("extendedPublicKeys") {
                return caravan::read(fields, accounts);
            }
            if fields.contains_key("keystores") && fields.contains_key("scriptType") {
                return Err(DefinitionError::Closed("a Sparrow wallet file"));
            }
            if text_of(fields, &SPECTER_DESCRIPTORS).is_some_and(|text| text.contains('(')) {
                return specter(fields, is_active, accounts);
            }
            if let Some(text) = text_of(fields, &["desc"])
                && fields.contains_key("timestamp")
            {
                return bitcoin_core(fields, text, is_active, accounts);
            }
            if let Some(taproot) = wasabi_taproot(fields, master)? {
                accounts.add(taproot);
            }
            if !fields.contains_key("desc") {
                match account(fields, master) {
                    Err(DefinitionError::Descriptor(DescriptorError::Kind)) => {
                        accounts.add_unsupported();
                    }
                    Ok(Some(mut account)) => {
                        if fields.contains_key("ColdCardFirmwareVersion") {
                            assume_wasabi_path(&mut account, master, accounts);
                        }
                        accounts.add(account);
                    }
                    Ok(None) => {}
                    Err(error) => return Err(error),
                }
            }
            fields
                .values()
                .try_for_each(|value| walk(value, is_active, master, accounts))
        }
        _ => Ok(()),
    }
}

/// Reads a Specter wallet. Only its descriptors count: the path of a listed key need not match the address type, and
/// names and labels are free text.
fn specter(
    fields: &Map<String, Value>,
    is_active: bool,
    accounts: &mut Accounts,
) -> Result<(), DefinitionError> {
    for name in ["address_index", "change_index"] {
        accounts.add_used_index(fields.get(name).and_then(Value::as_u64));
    }
    let names = SPECTER_DESCRIPTORS.iter();
    let mut texts = names.filter_map(|name| fields.get(*name)?.as_str());
    texts.try_for_each(|text| scan::read_descriptors(text, is_active, accounts))
}

/// Reads an entry of Bitcoin Core's `listdescriptors` or `importdescriptors`.
fn bitcoin_core(
    fields: &Map<String, Value>,
    text: &str,
    is_active: bool,
    accounts: &mut Accounts,
) -> Result<(), DefinitionError> {
    if scan::has_private_key(text) {
        return Err(DescriptorError::PrivateKey.into());
    }
    // Correctness: in Bitcoin Core a key without a wildcard is one address, not an account as in other programs' exports.
    if !text.contains('*') {
        accounts.add_skipped();
        return Ok(());
    }
    for name in ["next_index", "next"] {
        accounts.add_used_index(fields.get(name).and_then(Value::as_u64));
    }
    match scan::read_descriptors(text, is_active, accounts) {
        // A migrated legacy wallet keeps its old, hardened key chains as inactive descriptors.
        Err(error) if !is_active && error.code() == DescriptorError::KeyShape.code() => {
            accounts.add_skipped();
            Ok(())
        }
        read => read,
    }
}

/// Reads the account that an object's own fields describe.
fn account(
    fields: &Map<String, Value>,
    master: Option<Fingerprint>,
) -> Result<Option<Account>, DefinitionError> {
    let Some(text) = text_of(fields, &KEYS) else {
        return Ok(None);
    };
    let (key, kind) = key::decode(text.trim())?;
    let path = text_of(fields, &PATHS).and_then(key::read_path);
    let source = path.map(|path| (master.unwrap_or_default(), path));
    let kind = kind.or_else(|| source.as_ref().and_then(kind_of_purpose));
    // A device writes its master key beside its fingerprint, whichever accounts it exports.
    if kind.is_none() && key.depth == 0 && master.is_some() {
        return Ok(None);
    }
    let is_foreign = source.as_ref().is_some_and(|(_, path)| !path.is_empty()) && kind.is_none();
    if is_foreign {
        return Err(DescriptorError::Kind.into());
    }
    Ok(Some(Account {
        kind,
        origin: source.filter(|_| master.is_some()),
        key,
        branch: Branch::Both,
        is_active: true,
    }))
}

/// Reads the second account of a Wasabi wallet.
fn wasabi_taproot(
    fields: &Map<String, Value>,
    master: Option<Fingerprint>,
) -> Result<Option<Account>, DefinitionError> {
    let text = text_of(fields, &["TaprootExtPubKey"]).map(str::trim);
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let path = text_of(fields, &["TaprootAccountKeyPath"]).and_then(key::read_path);
    Ok(Some(Account {
        kind: Some(ScriptKind::Tr),
        origin: master.zip(path),
        key: key::decode(text)?.0,
        branch: Branch::Both,
        is_active: true,
    }))
}

/// Completes Coldcard's export for Wasabi, which has no path: it is always BIP84's, and an `xpub` on every network.
fn assume_wasabi_path(account: &mut Account, master: Option<Fingerprint>, accounts: &mut Accounts) {
    let (None, Some(master)) = (&account.origin, master) else {
        return;
    };
    let steps = [ScriptKind::Wpkh.purpose(), COIN_TYPE, 0];
    let path = steps.map(|index| ChildNumber::Hardened { index }).to_vec();
    account.origin = Some((master, path.into()));
    account.kind = Some(ScriptKind::Wpkh);
    accounts.add_note(
        "Coldcard's Wasabi export has no derivation path: m/84h/1h/0h is assumed, so the device signs only if it was set to a test network when it exported".to_owned(),
    );
}

/// Finds the fingerprint of the master key; Coldcard calls that of an account's own key `xfp` too.
pub(super) fn fingerprint(fields: &Map<String, Value>) -> Option<Fingerprint> {
    if let Some(number) = fields.get("ckcc_xfp").and_then(Value::as_u64) {
        return Some(u32::try_from(number).ok()?.to_le_bytes().into());
    }
    let is_account = text_of(fields, &PATHS).is_some();
    let named = text_of(fields, &FINGERPRINTS);
    let text = named.or_else(|| text_of(fields, &["xfp"]).filter(|_| !is_account));
    text?.trim().parse().ok()
}

pub(super) fn text_of<'f>(fields: &'f Map<String, Value>, names: &[&str]) -> Option<&'f str> {
    names.iter().find_map(|name| fields.get(*name)?.as_str())
}
