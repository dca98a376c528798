//! Parsing of contract keys, and derivation of the wallet's own.

use std::str::FromStr;

use bdk_wallet::{
    bitcoin::{
        PublicKey,
        bip32::{ChildNumber, DerivationPath, KeySource, Xpub},
        key::Secp256k1,
        secp256k1::VerifyOnly,
    },
    miniscript::{
        DefiniteDescriptorKey, Descriptor, DescriptorPublicKey, ForEachKey as _,
        descriptor::{DescriptorSecretKey, SinglePub, SinglePubKey},
    },
};

use super::{ContractError, MAX_NAME_BYTES};
use crate::{
    descriptors::Descriptors,
    extended_key::{self, is_too_deep, on_this_network, test_prefix},
    keys::ScriptKind,
    text::compact,
};

/// The chain of an account's keys that are for contracts, beside receiving (0), change (1) and stake (2).
pub const CONTRACT_CHAIN: u32 = 3;
/// Chains whose keys a wallet signs contracts with: contract keys, and those of its addresses.
const SIGNING_CHAINS: [u32; 3] = [0, 1, CONTRACT_CHAIN];

pub(super) const TOO_DEEP: &str = "its path is deeper than the 255 levels that BIP32 allows";

/// Reads a public key of one signer: 66 hex digits, or an extended key with its whole path, with or without
/// `[fingerprint/path]`.
///
/// # Errors
/// When it is mistyped or private, or is a range of keys.
pub fn parse_key(text: &str) -> Result<DefiniteDescriptorKey, ContractError> {
    let text = compact(text);
    let body = text.rsplit(']').next().unwrap_or_default();
    // Security: a private key is never repeated in a message, nor anything that might be one.
    if is_private(&text) {
        return Err(ContractError::PrivateKey);
    }
    if test_prefix(body).is_some() {
        let key = body.split('/').next().unwrap_or_default();
        extended_key::decode(key).map_err(ContractError::Mistyped)?;
    }
    // Hex may come in capitals; extended keys are case-sensitive.
    let text = match body.len() {
        64 | 66 | 130 => text.replace(body, &body.to_lowercase()),
        _ => on_this_network(&text).into_owned(),
    };
    let key = DescriptorPublicKey::from_str(&text);
    let key = key.map_err(|_| ContractError::Key("expected 66 hex digits or a tpub"))?;
    match &key {
        DescriptorPublicKey::Single(single) => match single.key {
            SinglePubKey::FullKey(key) if key.compressed => {}
            _ => {
                return Err(ContractError::Key(
                    "expected 66 hex digits that begin with 02 or 03",
                ));
            }
        },
        _ if is_too_deep(&key) => return Err(ContractError::Key(TOO_DEEP)),
        _ if key.has_hardened_step() => {
            return Err(ContractError::Key(
                "the path after the extended key has a hardened step",
            ));
        }
        _ => {}
    }
    let one = "it is a range of keys; end it in /0/0 instead of /*";
    DefiniteDescriptorKey::new(key).ok_or(ContractError::Key(one))
}

/// Returns whether a text is a private key, also with typing errors where it begins as an extended one.
pub(super) fn is_private(text: &str) -> bool {
    let body = text.rsplit(']').next().unwrap_or_default();
    body.get(1..4) == Some("prv") || DescriptorSecretKey::from_str(text).is_ok()
}

/// Reads the name of a key; letter case does not matter.
///
/// # Errors
/// [`ContractError::Name`].
pub fn parse_name(text: &str) -> Result<String, ContractError> {
    let name = text.trim().to_lowercase();
    let begins = name.starts_with(|c: char| c.is_ascii_lowercase());
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-' || c == '_';
    if begins && name.len() <= MAX_NAME_BYTES && name.chars().all(fits) {
        return Ok(name);
    }
    Err(ContractError::Name(crate::text::displayable(text)))
}

/// The public side of a wallet's account, to derive keys for contracts and to recognise them.
#[derive(Debug)]
pub struct AccountKey {
    account: Xpub,
    origin: KeySource,
    secp: Secp256k1<VerifyOnly>,
}

impl AccountKey {
    /// Takes the account of a wallet's descriptors; `None` for wallets of several signers.
    pub fn of(descriptors: &Descriptors) -> Option<Self> {
        let external = Descriptor::<DescriptorPublicKey>::from_str(&descriptors.external()).ok()?;
        let mut keys = Vec::new();
        external.for_each_key(|key| {
            keys.push(key.clone());
            true
        });
        let [DescriptorPublicKey::XPub(key)] = keys.as_slice() else {
            return None;
        };
        let origin = key.origin.clone();
        Some(Self {
            account: key.xkey,
            origin: origin.unwrap_or_else(|| (key.xkey.fingerprint(), DerivationPath::master())),
            secp: Secp256k1::verification_only(),
        })
    }

    /// Derives the contract key of an index, with its place: seed words alone bring it back.
    ///
    /// # Errors
    /// When the index is 2^31 or more.
    pub fn contract_key(&self, index: u32) -> Result<DefiniteDescriptorKey, ContractError> {
        let wrong = ContractError::Key("its index is out of range");
        let steps = steps(CONTRACT_CHAIN, index).ok_or(wrong.clone())?;
        let key = self.derive(CONTRACT_CHAIN, index).ok_or(wrong.clone())?;
        let single = DescriptorPublicKey::Single(SinglePub {
            origin: Some((self.origin.0, self.origin.1.extend(steps))),
            key: SinglePubKey::FullKey(key),
        });
        DefiniteDescriptorKey::new(single).ok_or(wrong)
    }

    /// Finds the place of a key that is claimed to be this account's: its chain and index, once derived here.
    pub fn place(&self, key: &PublicKey, source: &KeySource) -> Option<(u32, u32)> {
        let steps: &[ChildNumber] = source.1.as_ref();
        let ours = steps.strip_prefix(self.origin.1.as_ref());
        let [
            ChildNumber::Normal { index: chain },
            ChildNumber::Normal { index },
        ] = ours.filter(|_| source.0 == self.origin.0)?
        else {
            return None;
        };
        let is_ours = SIGNING_CHAINS.contains(chain) && self.derive(*chain, *index)? == *key;
        is_ours.then_some((*chain, *index))
    }

    /// Returns whether a contract's key is this account's.
    pub fn has(&self, key: &DefiniteDescriptorKey) -> bool {
        use bdk_wallet::miniscript::ToPublicKey as _;
        let source = key
            .full_derivation_path()
            .map(|path| (key.master_fingerprint(), path));
        source.is_some_and(|source| self.place(&key.to_public_key(), &source).is_some())
    }

    /// Returns the address type and the number of the other account of the same seed that a contract's key claims to be from.
    pub fn other_account(&self, key: &DefiniteDescriptorKey) -> Option<(ScriptKind, u32)> {
        let path = key.full_derivation_path()?;
        let steps: &[ChildNumber] = path.as_ref();
        let [
            ChildNumber::Hardened { index: purpose },
            _,
            ChildNumber::Hardened { index: account },
            _,
            _,
        ] = steps
        else {
            return None;
        };
        let kind = ScriptKind::ALL
            .into_iter()
            .find(|it| it.purpose() == *purpose)?;
        let is_other =
            key.master_fingerprint() == self.origin.0 && !steps.starts_with(self.origin.1.as_ref());
        is_other.then_some((kind, *account))
    }

    fn derive(&self, chain: u32, index: u32) -> Option<PublicKey> {
        let derived = self.account.derive_pub(&self.secp, &steps(chain, index)?);
        derived.ok().map(|key| PublicKey::new(key.public_key))
    }
}

fn steps(chain: u32, index: u32) -> Option<[ChildNumber; 2]> {
    let step = |index| ChildNumber::from_normal_idx(index).ok();
    Some([step(chain)?, step(index)?])
}
