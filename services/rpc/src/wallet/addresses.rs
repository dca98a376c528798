//! Addresses, and the descriptors of their keys.

use bitcoin::secp256k1::Secp256k1;
use bitcoin::{Address, Network, Script, ScriptBuf};
use miniscript::descriptor::DescriptorType;
use miniscript::{Descriptor, DescriptorPublicKey, ForEachKey as _, ToPublicKey as _};
use serde_json::{Value, json};
use synod_api::wallet::raw::KeyPosition;

use super::{AddressType, WALLET_ERROR, Wallet, object, refusal};
use crate::call::Call;
use crate::descriptor::with_checksum;
use crate::error::{Code, Found as _, Result, RpcError};
use crate::json::parse_address;

const INVALID_LABEL: Code = Code(-11);
/// Core's code for a wallet that has no keys of an address type.
const KEYPOOL_RAN_OUT: Code = Code(-12);

pub(super) async fn getnewaddress(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let label: Option<String> = call.get("label")?;
    if label.as_deref() == Some("*") {
        return Err(INVALID_LABEL.error("Invalid label name"));
    }
    check_type(&wallet, call.get("address_type")?).await?;
    let address = wallet.client.new_address(&wallet.name, label.as_deref());
    let address = address.await.map_err(|it| refusal(WALLET_ERROR, it))?;
    Ok(address.address.into())
}

/// Refuses an address type other than the wallet's.
pub(super) async fn check_type(wallet: &Wallet<'_>, wanted: Option<String>) -> Result<()> {
    let Some(name) = wanted else { return Ok(()) };
    let wanted = name.parse::<AddressType>();
    let wanted = wanted.map_err(|it| Code::INVALID_ADDRESS_OR_KEY.error(it))?;
    if Keychains::of(wallet).await?.address_type() != wanted {
        return Err(KEYPOOL_RAN_OUT.error(format!(
            "Error: No {name} addresses available. A wallet of Synod has one address type, which -addresstype sets before createwallet."
        )));
    }
    Ok(())
}

pub(super) async fn getaddressinfo(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let address = parse_address(&call.get::<String>("address")?);
    let address = address.ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error("Invalid address"))?;
    let own = wallet
        .client
        .address(&wallet.name, &address.to_string())
        .await;
    let own = own.found()?;
    let common = json!({"ismine": own.is_some(), "solvable": own.is_some(), "iswatchonly": false});
    let Some(own) = own else {
        let foreign = json!({"ischange": false, "labels": []});
        return Ok(object([
            describe_script(&address.script_pubkey()),
            common,
            foreign,
        ]));
    };
    let position = KeyPosition {
        change: own.keychain == "internal",
        index: own.index,
    };
    let keychains = Keychains::of(&wallet).await?;
    let key = keychains.derive(position)?;
    let label = label_of(position, own.label);
    let public = json!({"pubkey": key.public_key});
    let by_type = match (&key.redeem_script, keychains.address_type()) {
        (Some(script), _) => json!({
            "script": "witness_v0_keyhash",
            "hex": script.to_hex_string(),
            "pubkey": key.public_key,
            "embedded": object([describe_script(script), public]),
        }),
        (None, AddressType::Legacy) => object([public, json!({"iscompressed": true})]),
        (None, AddressType::Bech32) => public,
        (None, _) => Value::Null,
    };
    let about = json!({
        "desc": key.descriptor,
        "parent_desc": keychains.parent(position),
        "ischange": label.is_none(),
        "hdkeypath": format!("m/{}", key.path),
        "hdmasterfingerprint": key.fingerprint,
        "labels": Vec::from_iter(label),
    });
    Ok(object([
        describe_script(&address.script_pubkey()),
        common,
        by_type,
        about,
    ]))
}

/// Returns the label of one of the wallet's addresses. In Core every receiving address has one, and change is what has none.
pub(super) fn label_of(key: KeyPosition, label: Option<String>) -> Option<String> {
    label.or_else(|| (!key.change).then(String::new))
}

pub(super) fn address_of(script: &Script) -> Option<String> {
    let address = Address::from_script(script, Network::Regtest).ok();
    address.map(|it| it.to_string())
}

fn describe_script(script: &Script) -> Value {
    let version = script.witness_version();
    let is_script = script.is_p2sh() || script.is_p2wsh() || script.is_p2tr();
    let is_known = is_script || script.is_p2pkh() || script.is_p2wpkh();
    json!({
        "address": address_of(script),
        "scriptPubKey": script.to_hex_string(),
        "isscript": is_known.then_some(is_script),
        "iswitness": version.is_some(),
        "witness_version": version.map(bitcoin::WitnessVersion::to_num),
        "witness_program": version.and(script.as_bytes().get(2..)).map(const_hex::encode),
    })
}

/// The receiving and the change descriptor of a wallet with one key.
pub(super) struct Keychains {
    descriptors: [Descriptor<DescriptorPublicKey>; 2],
    secp: Secp256k1<bitcoin::secp256k1::VerifyOnly>,
}

/// The key of one address.
pub(super) struct DerivedKey {
    /// The address's own descriptor, with the key's origin.
    pub(super) descriptor: String,
    pub(super) redeem_script: Option<ScriptBuf>,
    public_key: String,
    fingerprint: String,
    path: String,
}

impl Keychains {
    pub(super) async fn of(wallet: &Wallet<'_>) -> Result<Self> {
        let body = wallet.client.wallet(&wallet.name).await?;
        let parse = |text: &str| text.parse().map_err(unreadable);
        Ok(Self {
            descriptors: [
                parse(&body.external_descriptor)?,
                parse(&body.internal_descriptor)?,
            ],
            secp: Secp256k1::verification_only(),
        })
    }

    fn address_type(&self) -> AddressType {
        match self.descriptors[0].desc_type() {
            DescriptorType::Pkh => AddressType::Legacy,
            DescriptorType::ShWpkh => AddressType::P2shSegwit,
            DescriptorType::Tr => AddressType::Bech32m,
            _ => AddressType::Bech32,
        }
    }

    /// Returns the descriptor of a key's keychain.
    pub(super) fn parent(&self, key: KeyPosition) -> String {
        self.descriptors[usize::from(key.change)].to_string()
    }

    pub(super) fn derive(&self, position: KeyPosition) -> Result<DerivedKey> {
        let parent = &self.descriptors[usize::from(position.change)];
        let definite = parent
            .at_derivation_index(position.index)
            .map_err(unreadable)?;
        let mut only_key = None;
        definite.for_any_key(|key| only_key.replace(key.clone()).is_none());
        let key = only_key.ok_or_else(|| unreadable("it has no key"))?;
        let public = key.derive_public_key(&self.secp).map_err(unreadable)?;
        let public_key = match self.address_type() {
            AddressType::Bech32m => public.to_x_only_pubkey().to_string(),
            _ => public.to_string(),
        };
        let path = key.full_derivation_path().unwrap_or_default();
        let path = path.to_string().replace('\'', "h");
        let fingerprint = key.master_fingerprint().to_string();
        let with_origin = format!("[{fingerprint}/{path}]{public_key}");
        let text = format!("{definite:#}").replace(&key.to_string(), &with_origin);
        let is_nested = self.address_type() == AddressType::P2shSegwit;
        let hash = public.wpubkey_hash().ok().filter(|_| is_nested);
        Ok(DerivedKey {
            descriptor: with_checksum(&text),
            redeem_script: hash.as_ref().map(ScriptBuf::new_p2wpkh),
            public_key,
            fingerprint,
            path,
        })
    }
}

fn unreadable(reason: impl std::fmt::Display) -> RpcError {
    Code::INTERNAL.error(format!("The wallet's descriptor cannot be used: {reason}"))
}
