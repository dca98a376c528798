//! Issuing and describing addresses.

use bitcoin::psbt::Output;
use bitcoin::{Address, Network, Script, ScriptBuf, TxOut};
use serde_json::{Value, json};
use synod_api::wallet::SetLabel;

use super::account::{CHANGE, RECEIVING};
use super::entry::Entry;
use super::keychains::INDEX_END;
use super::labels::check_label;
use super::{AddressType, WALLET_ERROR, Wallet, object, refusal};
use crate::call::Call;
use crate::descriptor::Derived;
use crate::error::{Code, Result};
use crate::json::parse_address;
use crate::render::{multisig, script_pubkey};

/// Core's code for a wallet that has no keys of an address type.
const KEYPOOL_RAN_OUT: Code = Code(-12);

impl Wallet {
    fn active_keychain(&self, kind: AddressType, internal: bool) -> Result<usize> {
        let keychains = &self.ledger.keychains;
        if AddressType::ALL
            .iter()
            .all(|any| keychains.active(*any, internal).is_none())
        {
            return Err(WALLET_ERROR.error("Error: This wallet has no available keys"));
        }
        keychains.active(kind, internal).ok_or_else(|| {
            KEYPOOL_RAN_OUT.error(format!("Error: No {} addresses available.", kind.name()))
        })
    }

    /// Chooses the descriptor for change: that of the account, so that its balance over REST keeps the change; else one of a
    /// recipient's type; else the newest type.
    pub(super) fn change_keychain(
        &self,
        wanted: Option<AddressType>,
        outputs: &[TxOut],
    ) -> Result<usize> {
        let keychains = &self.ledger.keychains;
        let best = AddressType::ALL.into_iter().max_by_key(|kind| {
            keychains.active(*kind, true).map(|number| {
                let is_paid = outputs
                    .iter()
                    .any(|output| AddressType::guess(&output.script_pubkey) == Some(*kind));
                (self.ledger.flags.has_account && number == CHANGE, is_paid)
            })
        });
        self.active_keychain(wanted.or(best).unwrap_or(AddressType::Bech32), true)
    }

    pub(super) fn next_script(&self, number: usize) -> Result<ScriptBuf> {
        let keychain = &self.ledger.keychains.all[number];
        let scripts = if keychain.role.next < INDEX_END {
            keychain.scripts(keychain.role.next)?
        } else {
            Vec::new()
        };
        scripts
            .into_iter()
            .next()
            .ok_or_else(|| KEYPOOL_RAN_OUT.error("Error: Keypool ran out"))
    }

    pub(super) fn issue_script(&mut self, number: usize) -> Result<ScriptBuf> {
        let script = self.next_script(number)?;
        self.ledger
            .mark_issued(number, self.ledger.keychains.all[number].role.next + 1)?;
        Ok(script)
    }
}

pub(super) fn encode_address(script: &Script) -> Option<String> {
    Address::from_script(script, Network::Regtest)
        .ok()
        .map(|address| address.to_string())
}

pub(super) async fn getnewaddress(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let label = check_label(call.get("label")?)?;
    let kind = call.get_or("address_type", call.context.wallet_settings.address_type)?;
    let number = wallet.active_keychain(kind, false)?;
    if wallet.is_attached() && number == RECEIVING {
        // Core issues index 0 with a label too, which the account would skip.
        let issued = wallet
            .client
            .new_address(&wallet.name, None)
            .await
            .map_err(refusal)?;
        wallet.ledger.mark_issued(number, issued.index + 1)?;
        if let Some(label) = label.filter(|it| !it.is_empty()) {
            let reference = issued.address.clone();
            wallet
                .client
                .set_label(&wallet.name, &SetLabel { reference, label })
                .await
                .map_err(refusal)?;
        }
        return Ok(issued.address.into());
    }
    let address = encode_address(&wallet.issue_script(number)?);
    if let Some((address, label)) = address.clone().zip(label) {
        wallet.ledger.record(Entry::Label { address, label })?;
    }
    Ok(json!(address))
}

pub(super) async fn getrawchangeaddress(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let settings = &call.context.wallet_settings;
    let kind = call.get_or(
        "address_type",
        settings.change_type.unwrap_or(settings.address_type),
    )?;
    let script = wallet.issue_script(wallet.active_keychain(kind, true)?)?;
    Ok(json!(encode_address(&script)))
}

pub(super) async fn getaddressinfo(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let script = parse_address(&call.get::<String>("address")?)
        .ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Invalid address"))?
        .script_pubkey();
    wallet
        .read_labels(encode_address(&script).into_iter().collect())
        .await?;
    let keychains = &wallet.ledger.keychains;
    let (parent, derived) = (keychains.parents(&script).next(), keychains.solve(&script));
    let mut known = Output::default();
    if let Some(derived) = &derived {
        derived.update_output(&mut known);
    }
    let taproot = known.tap_key_origins.values().map(|(_, origin)| origin);
    let origins: Vec<_> = known.bip32_derivation.values().chain(taproot).collect();
    let key = match origins[..] {
        [(fingerprint, path)] => json!({
            "timestamp": parent.map(|parent| parent.role.timestamp),
            "hdkeypath": format!("m/{path}").trim_end_matches('/').replace('\'', "h"),
            "hdmasterfingerprint": fingerprint.to_string(),
        }),
        _ => Value::Null,
    };
    let common = json!({
        "ismine": parent.is_some(),
        "solvable": derived.is_some(),
        "iswatchonly": false,
        "desc": derived.as_ref().map(Derived::text),
        "parent_desc": parent.map(|parent| &parent.public),
        "ischange": wallet.is_change(&script),
        "labels": Vec::from_iter(wallet.label(&script)),
    });
    Ok(object([describe_script(&script, &known), key, common]))
}

/// Describes an address with the scripts and keys behind it.
fn describe_script(script: &Script, known: &Output) -> Value {
    let version = script.witness_version();
    let is_script = script.is_p2sh() || script.is_p2wsh() || script.is_p2tr();
    let is_key = script.is_p2pkh() || script.is_p2wpkh();
    let key = known
        .bip32_derivation
        .keys()
        .next()
        .filter(|_| is_key)
        .map(|inner| {
            let uncompressed = bitcoin::PublicKey::new_uncompressed(*inner);
            let compressed = *script != *ScriptBuf::new_p2pkh(&uncompressed.pubkey_hash());
            bitcoin::PublicKey {
                compressed,
                inner: *inner,
            }
        });
    let common = json!({
        "address": encode_address(script),
        "scriptPubKey": script.to_hex_string(),
        "isscript": (is_script || is_key).then_some(is_script),
        "iswitness": version.is_some(),
        "witness_version": version.map(bitcoin::WitnessVersion::to_num),
        "witness_program": version.and(script.as_bytes().get(2..)).map(const_hex::encode),
        "pubkey": key.map(|key| key.to_string()),
        "iscompressed": key.filter(|_| script.is_p2pkh()).map(|key| key.compressed),
    });
    let inner = match (&known.redeem_script, &known.witness_script) {
        (Some(inner), _) if script.is_p2sh() => describe_inner(inner, known),
        (_, Some(inner)) if script.is_p2wsh() => describe_inner(inner, known),
        _ => Value::Null,
    };
    object([common, inner])
}

fn describe_inner(script: &Script, known: &Output) -> Value {
    let embedded = encode_address(script).map_or(Value::Null, |_| describe_script(script, known));
    let required = multisig(script).map(|(required, _)| required);
    let keys = script
        .instructions()
        .flatten()
        .filter_map(|push| Some(const_hex::encode(push.push_bytes()?.as_bytes())))
        .filter(|hex| hex.len() > 2);
    json!({
        "script": script_pubkey(script)["type"],
        "hex": script.to_hex_string(),
        "sigsrequired": required,
        "pubkeys": required.map(|_| keys.collect::<Value>()),
        "pubkey": embedded["pubkey"],
        "embedded": embedded,
    })
}
