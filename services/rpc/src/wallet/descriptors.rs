//! `importdescriptors`, `keypoolrefill`, `rescanblockchain` and `listdescriptors`.

use serde_json::{Value, json};

use super::addresses::encode_address;
use super::entry::{Entry, Import};
use super::keychains::{INDEX_END, Keychain, address_type};
use super::labels::check_label;
use super::ledger::Ledger;
use super::options::Options;
use super::storage::UNKNOWN_TIME;
use super::{WALLET_ERROR, Wallet, invalid, object};
use crate::call::Call;
use crate::descriptor::{Descriptor, range};
use crate::error::{Code, Result};
use crate::json::{Json, Object};

/// The unused addresses that are watched on an imported descriptor (Core 28: the default of `-keypool`).
const LOOKAHEAD: u32 = 1000;
/// The most keys that a wallet derives for its descriptors after an import. Each load derives them again.
const MAX_KEYS: usize = 500_000;

pub(super) async fn importdescriptors(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let now = wallet.node.chain().await?.median_time.into();
    let mut requests = Vec::new();
    for request in call.get::<Vec<Object>>("requests")? {
        requests.push((
            read_timestamp(request.get("timestamp")?, now)?,
            Options(request),
        ));
    }
    let lookahead = call.context.wallet_settings.keypool.unwrap_or(LOOKAHEAD);
    let (mut results, mut oldest) = (Vec::new(), u64::MAX);
    for (timestamp, request) in requests {
        let mut warnings = Vec::new();
        let error = import(wallet, &request, timestamp, lookahead, &mut warnings)
            .await
            .err();
        if error.is_none() {
            oldest = oldest.min(timestamp);
        }
        let warnings = (!warnings.is_empty()).then_some(warnings);
        results.push(object([
            json!({"success": error.is_none(), "warnings": warnings, "error": error}),
        ]));
    }
    if oldest < u64::MAX {
        wallet.ledger.rescan(&wallet.node, oldest).await?;
    }
    Ok(results.into())
}

fn read_timestamp(json: Json<'_>, now: u64) -> Result<u64> {
    match json.kind() {
        "null" => Err(Code::TYPE.error("Missing required timestamp field for key")),
        "number" => Ok(u64::try_from(json.get::<i64>()?)
            .unwrap_or(0)
            .max(UNKNOWN_TIME)),
        "string" if json.get::<String>()? == "now" => Ok(now),
        kind => Err(Code::TYPE.error(format!(
            "Expected number or \"now\" timestamp value for key. got type {kind}"
        ))),
    }
}

async fn import(
    wallet: &mut Wallet,
    request: &Options<'_>,
    timestamp: u64,
    lookahead: u32,
    warnings: &mut Vec<&'static str>,
) -> Result<()> {
    let text: String = request
        .get("desc")?
        .ok_or_else(|| invalid("Descriptor not found."))?;
    let descriptor = Descriptor::parse_with_checksum(&text)?;
    let label = check_label(request.get("label")?)?;
    let (active, internal) = (
        request.get_or("active", false)?,
        request.get_or("internal", false)?,
    );
    let mut role = Import {
        text,
        timestamp,
        active,
        internal,
        range: 0..1,
        next: 0,
        lookahead: if descriptor.is_ranged() { lookahead } else { 0 },
    };
    read_range(request, &descriptor, &mut role, warnings)?;
    check_role(&descriptor, &role, label.is_some())?;
    let scripts = descriptor.derive(0).map_err(|_| {
        WALLET_ERROR.error("Cannot expand descriptor. Probably because of hardened derivations without private keys provided")
    })?;
    check_keys(&wallet.ledger, &descriptor, warnings)?;
    merge(&wallet.ledger, &descriptor, &mut role)?;
    if active && address_type(&scripts).is_none() {
        warnings.push("Unknown output type, cannot set descriptor to active.");
        role.active = false;
    }
    wallet
        .compute(|ledger| ledger.record(Entry::Descriptor(role)))
        .await?;
    for derived in scripts {
        if let Some((address, label)) = encode_address(&derived.script).zip(label.clone()) {
            wallet.ledger.record(Entry::Label { address, label })?;
        }
    }
    Ok(())
}

fn read_range(
    request: &Options<'_>,
    descriptor: &Descriptor,
    role: &mut Import,
    warnings: &mut Vec<&'static str>,
) -> Result<()> {
    role.range = match (range(request.0.get("range")?)?, descriptor.is_ranged()) {
        (None, false) => return Ok(()),
        (Some(_), false) => {
            return Err(invalid(
                "Range should not be specified for an un-ranged descriptor",
            ));
        }
        (Some(given), true) => *given.start()..given.end() + 1,
        (None, true) => {
            warnings.push("Range not given, using default keypool range");
            0..role.lookahead
        }
    };
    let next = request.get_or("next_index", i64::from(role.range.start))?;
    role.next = u32::try_from(next)
        .ok()
        .filter(|next| role.range.contains(next))
        .ok_or_else(|| invalid("next_index is out of range"))?;
    Ok(())
}

fn check_role(descriptor: &Descriptor, role: &Import, has_label: bool) -> Result<()> {
    if role.active && !descriptor.is_ranged() {
        Err(invalid("Active descriptors must be ranged"))
    } else if has_label && descriptor.is_ranged() {
        Err(invalid("Ranged descriptors should not have a label"))
    } else if has_label && role.internal {
        Err(invalid("Internal addresses should not have a label"))
    } else if role.active && role.text.starts_with("combo(") {
        Err(WALLET_ERROR.error("Combo descriptors cannot be set to active"))
    } else {
        Ok(())
    }
}

fn check_keys(
    ledger: &Ledger,
    descriptor: &Descriptor,
    warnings: &mut Vec<&'static str>,
) -> Result<()> {
    let message = match (ledger.flags.watch_only, descriptor.has_private_keys()) {
        (true, true) => "Cannot import private keys to a wallet with private keys disabled",
        (false, false) => {
            "Cannot import descriptor without private keys to a wallet with private keys enabled"
        }
        (false, true) if !descriptor.has_all_private_keys() => {
            warnings.push("Not all private keys provided. Some wallet functionality may return unexpected errors");
            return Ok(());
        }
        _ => return Ok(()),
    };
    Err(WALLET_ERROR.error(message))
}

/// Fits an import to the descriptors that the wallet has. An update keeps all scripts, and issues no address twice.
fn merge(ledger: &Ledger, descriptor: &Descriptor, role: &mut Import) -> Result<()> {
    let public = descriptor.to_normalized();
    let mut keys = role.range.len().max(role.lookahead as usize) * descriptor.key_count();
    for known in &ledger.keychains.all {
        if known.public != public {
            keys += known.role.range.len() * known.descriptor.key_count();
        } else if known.descriptor.to_private() != descriptor.to_private()
            && !descriptor.has_all_private_keys()
            && descriptor.has_private_keys()
        {
            return Err(WALLET_ERROR.error("The wallet has this descriptor with other private keys; import it with all of them"));
        } else if role.range.start > known.role.range.start || role.range.end < known.role.range.end
        {
            let (first, last) = (known.role.range.start, known.role.range.end - 1);
            return Err(invalid(format!(
                "new range must include current range = [{first},{last}]"
            )));
        } else {
            role.next = role.next.max(known.role.next);
        }
    }
    if keys > MAX_KEYS {
        return Err(invalid(format!(
            "Range is too large: a wallet derives at most {MAX_KEYS} keys"
        )));
    }
    Ok(())
}

pub(super) async fn keypoolrefill(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let wanted = u32::try_from(call.get_or("newsize", 0_i64)?)
        .map_err(|_| invalid("Invalid parameter, expected valid size."))?;
    let keychains = &wallet.ledger.keychains.all;
    if wanted > 0 && !keychains.iter().any(|keychain| keychain.role.active) {
        return Err(WALLET_ERROR.error("Error refreshing keypool."));
    }
    let size = if wanted > 0 {
        wanted
    } else {
        call.context.wallet_settings.keypool.unwrap_or(0)
    };
    let (mut extended, mut keys) = (Vec::new(), 0);
    for keychain in keychains {
        let mut role = keychain.role.clone();
        let end = role.next.saturating_add(size).min(INDEX_END);
        if role.active && end > role.range.end {
            role.range.end = end;
            extended.push(Entry::Descriptor(role.clone()));
        }
        keys += role.range.len() * keychain.descriptor.key_count();
    }
    if keys > MAX_KEYS {
        return Err(invalid(format!(
            "newsize is too large: a wallet derives at most {MAX_KEYS} keys"
        )));
    }
    wallet
        .compute(|ledger| {
            extended
                .into_iter()
                .try_for_each(|entry| ledger.record(entry))
        })
        .await?;
    Ok(Value::Null)
}

pub(super) async fn rescanblockchain(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let tip = wallet.ledger.height;
    let read = |name: &'static str, default: u32| -> Result<u32> {
        u32::try_from(call.get_or(name, i64::from(default))?)
            .ok()
            .filter(|height| *height <= tip)
            .ok_or_else(|| invalid(format!("Invalid {name}")))
    };
    let (start, stop) = (read("start_height", 0)?, read("stop_height", tip)?);
    if stop < start {
        return Err(invalid("stop_height must be greater than start_height"));
    }
    wallet
        .ledger
        .rescan_heights(&wallet.node, start.max(1), stop)
        .await?;
    Ok(json!({"start_height": start, "stop_height": stop}))
}

pub(super) async fn listdescriptors(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let (is_private, keychains) = (call.get_or("private", false)?, &wallet.ledger.keychains.all);
    if is_private
        && keychains
            .iter()
            .any(|keychain| !keychain.descriptor.has_private_keys())
    {
        return Err(WALLET_ERROR.error("Can't get descriptor string."));
    }
    let mut descriptors: Vec<Value> = keychains
        .iter()
        .map(|keychain| describe(keychain, is_private))
        .collect();
    descriptors.sort_by(|left, right| left["desc"].as_str().cmp(&right["desc"].as_str()));
    Ok(json!({"wallet_name": wallet.alias, "descriptors": descriptors}))
}

fn describe(keychain: &Keychain, is_private: bool) -> Value {
    let Keychain {
        descriptor, role, ..
    } = keychain;
    let text = if is_private {
        descriptor.to_private()
    } else {
        keychain.public.clone()
    };
    let range = descriptor.is_ranged().then(|| json!({"range": [role.range.start, role.range.end - 1], "next": role.next, "next_index": role.next}));
    let common = json!({
        "desc": text,
        "timestamp": role.timestamp,
        "active": role.active,
        "internal": role.active.then_some(role.internal),
    });
    object([common, range.unwrap_or_default()])
}
