//! Derives the addresses of a descriptor or an extended public key.
//!
//! They are never written to the index.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};
use std::ops::Range;

use miniscript::bitcoin::bip32::{self, DerivationPath};
use miniscript::bitcoin::secp256k1::{Secp256k1, VerifyOnly};
use miniscript::bitcoin::{PublicKey, base58};
use miniscript::descriptor::{ConversionError, Wildcard};
use miniscript::{
    DefiniteDescriptorKey, Descriptor, DescriptorPublicKey, ForEachKey as _, TranslatePk as _,
    Translator, translate_hash_clone,
};
use synod_primitives::Script;
use synod_script::Address;

use super::{ExploreError, ScriptUse, TxView};
use crate::ADDRESSES;
use crate::cache::Cache;
use crate::pool::script_key;
use crate::snapshot::Snapshot;

/// The most branches of a wallet. Splitting a step such as `<0;1>` takes memory in the square of their number.
const MAX_BRANCHES: usize = 16;
/// The addresses of each branch that carry the name of a [`NamedWallet`].
const NAMED_ADDRESSES: u32 = 250;
/// The version bytes of a public key of a test network (BIP32).
const TPUB: [u8; 4] = [0x04, 0x35, 0x87, 0xcf];
/// Keys whose version names their kind of address (SLIP132), and others.
const VERSIONS: [([u8; 4], &[&str]); 6] = [
    (TPUB, ALL_KINDS),
    ([0x04, 0x88, 0xb2, 0x1e], ALL_KINDS),
    ([0x04, 0x4a, 0x52, 0x62], &["sh(wpkh(KEY))"]),
    ([0x04, 0x9d, 0x7c, 0xb2], &["sh(wpkh(KEY))"]),
    ([0x04, 0x5f, 0x1c, 0xf6], &["wpkh(KEY)"]),
    ([0x04, 0xb2, 0x47, 0x46], &["wpkh(KEY)"]),
];
const ALL_KINDS: &[&str] = &["wpkh(KEY)", "tr(KEY)", "sh(wpkh(KEY))", "pkh(KEY)"];
const UNDERIVABLE: &str = "The keys of this descriptor cannot be derived.";

/// Keys that were derived lately. The kinds of address of one extended key share them.
pub(super) type DerivedKeys = Cache<DefiniteDescriptorKey, PublicKey, 8192>;

/// Why a text is not a wallet. No variant repeats the text, which may be a secret.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum WalletError {
    /// It has no parentheses, and is no key either.
    #[error("invalid extended public key")]
    Key,
    /// Its parentheses do not close, or its checksum is too short.
    #[error("incomplete descriptor")]
    CutOff,
    /// The parser refuses it.
    #[error("invalid descriptor")]
    Descriptor,
    /// It needs a private key.
    #[error("a public key cannot derive a hardened step")]
    Hardened,
    /// It has too many branches.
    #[error("more than {MAX_BRANCHES} branches")]
    Branches,
    /// A path is too long.
    #[error("a derivation path is deeper than 255 levels")]
    Depth,
}

/// A branch of a wallet: receiving addresses, or those for change.
#[derive(Clone, Debug)]
pub struct Branch(Descriptor<DescriptorPublicKey>);

/// A wallet that pages show under its name.
#[derive(Debug)]
pub struct NamedWallet {
    /// Its name.
    pub name: String,
    /// Its receiving and change branches.
    pub branches: Vec<Branch>,
    addresses: HashSet<String>,
}

impl NamedWallet {
    /// Derives the first addresses of each descriptor, which is too slow for an async task.
    ///
    /// # Errors
    /// A descriptor is invalid.
    pub fn derive(name: &str, descriptors: &[String]) -> Result<Self, String> {
        let (mut branches, mut addresses) = (Vec::new(), HashSet::new());
        for descriptor in descriptors {
            branches.extend(read_wallet(descriptor).map_err(|error| error.to_string())?);
        }
        let keys = DerivedKeys::default();
        for branch in &branches {
            for script in branch
                .with_short_paths()?
                .scripts(0..NAMED_ADDRESSES, &keys)?
            {
                let address = Address::from_script(script.as_bytes());
                addresses.extend(address.map(|address| address.format(ADDRESSES)));
            }
        }
        Ok(Self {
            name: name.to_owned(),
            branches,
            addresses,
        })
    }

    /// Goes through the derived addresses in no order.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = &String> {
        self.addresses.iter()
    }

    /// Returns whether an address is among the derived ones.
    pub fn has_address(&self, address: &str) -> bool {
        self.addresses.contains(address)
    }
}

/// An address of a wallet that was used, or the next one of its branch.
pub struct WalletAddress {
    /// Which branch of the wallet it is on.
    pub branch: String,
    /// Its position on the branch.
    pub index: u32,
    /// The output script.
    pub script: Script,
    /// What the script has received and spent.
    pub sums: ScriptUse,
}

impl WalletAddress {
    /// Returns whether it is too far along its branch to carry the name of a [`NamedWallet`].
    pub fn is_past_named(&self) -> bool {
        self.index >= NAMED_ADDRESSES
    }

    /// Returns whether any transaction touches it.
    pub fn is_used(&self) -> bool {
        self.sums.chain.tx_count + self.sums.mempool.tx_count > 0
    }
}

/// Reads descriptors, or an extended key, perhaps with its origin before it. Where a key does not say its kind of
/// address, all common ones are meant.
///
/// # Errors
/// It is neither.
pub fn read_wallet(text: &str) -> Result<Vec<Branch>, WalletError> {
    let text = text.trim();
    let descriptors = match text.contains('(') {
        true => split_descriptors(text),
        false => of_key(text)?,
    };
    let mut branches = Vec::new();
    for descriptor in descriptors {
        let whole: Result<Descriptor<DescriptorPublicKey>, _> = descriptor.parse();
        let whole = whole.map_err(|_| match descriptor_length(&descriptor) {
            Some(length) if length <= descriptor.len() => WalletError::Descriptor,
            _ => WalletError::CutOff,
        })?;
        let left = MAX_BRANCHES - branches.len();
        if left == 0 || whole.for_any_key(|key| key.full_derivation_paths().len() > left) {
            return Err(WalletError::Branches);
        }
        if whole.for_any_key(is_hardened) {
            return Err(WalletError::Hardened);
        }
        let single = whole.into_single_descriptors();
        branches.extend(
            single
                .map_err(|_| WalletError::Descriptor)?
                .into_iter()
                .map(Branch),
        );
    }
    if branches
        .iter()
        .any(|it: &Branch| it.0.for_any_key(is_too_deep))
    {
        return Err(WalletError::Depth);
    }
    Ok(branches)
}

/// Splits the lines of `export descriptors`. A browser may remove the line break when they are pasted into a field.
fn split_descriptors(mut text: &str) -> Vec<String> {
    let mut descriptors = Vec::new();
    while !text.is_empty() {
        let (first, rest) = descriptor_length(text)
            .and_then(|length| text.split_at_checked(length))
            .unwrap_or((text, ""));
        descriptors.push(first.to_owned());
        text = rest.trim_start();
    }
    descriptors
}

/// Returns the length of the first descriptor with its checksum; `None` if its parentheses do not close.
fn descriptor_length(text: &str) -> Option<usize> {
    /// `#` and eight characters (BIP380).
    const CHECKSUM: usize = 9;
    let mut depth = 0;
    let last = text.bytes().position(|byte| {
        depth += i32::from(byte == b'(') - i32::from(byte == b')');
        byte == b')' && depth == 0
    })?;
    let has_checksum = text[last + 1..].starts_with('#');
    Some(last + 1 + if has_checksum { CHECKSUM } else { 0 })
}

fn is_hardened(key: &DescriptorPublicKey) -> bool {
    let wildcard = match key {
        DescriptorPublicKey::Single(_) => Wildcard::None,
        DescriptorPublicKey::XPub(key) => key.wildcard,
        DescriptorPublicKey::MultiXPub(key) => key.wildcard,
    };
    wildcard == Wildcard::Hardened || key.has_hardened_step()
}

/// Returns whether a key would be derived past BIP32's depth of 255, at which miniscript panics.
fn is_too_deep(key: &DescriptorPublicKey) -> bool {
    let DescriptorPublicKey::XPub(key) = key else {
        return false;
    };
    let steps = key.derivation_path.len() + usize::from(key.wildcard != Wildcard::None);
    usize::from(key.xkey.depth) + steps > usize::from(u8::MAX)
}

fn of_key(text: &str) -> Result<Vec<String>, WalletError> {
    let (origin, key) = text.rsplit_once(']').unwrap_or(("", text));
    let origin = if origin.is_empty() {
        String::new()
    } else {
        format!("{origin}]")
    };
    let key = key.split('/').next().unwrap_or_default();
    let mut bytes = base58::decode_check(key).map_err(|_| WalletError::Key)?;
    let known = VERSIONS
        .iter()
        .find(|(version, _)| bytes.starts_with(version));
    let (_, kinds) = known.ok_or(WalletError::Key)?;
    bytes[..4].copy_from_slice(&TPUB);
    let key = format!("{origin}{}/<0;1>/*", base58::encode_check(&bytes));
    Ok(kinds.iter().map(|kind| kind.replace("KEY", &key)).collect())
}

impl Branch {
    /// Returns the descriptor without its checksum.
    pub(super) fn name(&self) -> String {
        format!("{:#}", self.0)
    }

    /// Returns whether it has more than one address.
    pub(super) fn is_ranged(&self) -> bool {
        self.0.has_wildcard()
    }

    /// Counts the keys of one address, and the steps of their paths before the wildcard.
    pub(super) fn keys_and_steps(&self) -> (usize, usize) {
        let (mut keys, mut steps) = (0, 0);
        self.0.for_each_key(|key| {
            keys += 1;
            if let DescriptorPublicKey::XPub(key) = key {
                steps += key.derivation_path.len();
            }
            true
        });
        (keys, steps)
    }

    /// Derives each key up to its wildcard, so that an address costs one step for each key.
    pub(super) fn with_short_paths(&self) -> Result<Self, String> {
        let mut paths = ShortPaths(Secp256k1::verification_only());
        let derived = self.0.translate_pk(&mut paths);
        derived.map(Self).map_err(|_| UNDERIVABLE.to_owned())
    }

    /// Derives output scripts, which is too slow for an async task.
    pub(super) fn scripts(
        &self,
        indexes: Range<u32>,
        keys: &DerivedKeys,
    ) -> Result<Vec<Script>, String> {
        let mut deriver = Deriver(Secp256k1::verification_only(), keys);
        let script = |index| {
            let definite = self.0.at_derivation_index(index);
            let definite = definite.map_err(|error| error.to_string())?;
            let derived = definite.translate_pk(&mut deriver);
            let derived = derived.map_err(|_| UNDERIVABLE.to_owned())?;
            Ok(Script::new(derived.script_pubkey().to_bytes()))
        };
        indexes.map(script).collect()
    }
}

struct Deriver<'k>(Secp256k1<VerifyOnly>, &'k DerivedKeys);

impl Translator<DefiniteDescriptorKey, PublicKey, ConversionError> for Deriver<'_> {
    fn pk(&mut self, key: &DefiniteDescriptorKey) -> Result<PublicKey, ConversionError> {
        if let Some(derived) = self.1.get(key) {
            return Ok(derived);
        }
        let derived = key.derive_public_key(&self.0)?;
        self.1.insert(key.clone(), derived);
        Ok(derived)
    }

    translate_hash_clone!(DefiniteDescriptorKey, PublicKey, ConversionError);
}

struct ShortPaths(Secp256k1<VerifyOnly>);

impl Translator<DescriptorPublicKey, DescriptorPublicKey, bip32::Error> for ShortPaths {
    fn pk(&mut self, key: &DescriptorPublicKey) -> Result<DescriptorPublicKey, bip32::Error> {
        let mut key = key.clone();
        if let DescriptorPublicKey::XPub(key) = &mut key {
            key.xkey = key.xkey.derive_pub(&self.0, &key.derivation_path)?;
            key.derivation_path = DerivationPath::master();
        }
        Ok(key)
    }

    translate_hash_clone!(DescriptorPublicKey, DescriptorPublicKey, bip32::Error);
}

impl Snapshot {
    /// Lists the newest transactions of a wallet, unconfirmed ones first.
    pub async fn wallet_txs(
        &mut self,
        addresses: &[WalletAddress],
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let count = limit as usize;
        let keys = Vec::from_iter(addresses.iter().map(|it| script_key(&it.script)));
        let mut pending = BTreeMap::new();
        for key in &keys {
            for entry in self.pool.of_script(key).rev().take(count) {
                pending.insert(Reverse(entry.arrival), entry.clone());
            }
        }
        let mut views: Vec<TxView> = pending
            .values()
            .take(count)
            .map(|entry| Self::pool_view(entry))
            .collect();
        let mut numbers = self.reader.latest_of_scripts(&keys, limit).await?;
        numbers.truncate(count - views.len());
        views.extend(self.txs_at(&numbers).await?);
        Ok(views)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TPUB_TEXT: &str = "tpubDC8msFGeGuwnKG9Upg7DM2b4DaRqg3CUZa5g8v2SRQ6K4NSkxUgd7HsL2XVWbVm39yBA4LAxysQAm397zwQSQoQgewGiYZqrA9DsP4zbQ1M";

    fn first_address(text: &str) -> String {
        let branches = read_wallet(text).expect("a wallet");
        let branch = branches[0].with_short_paths().expect("derived");
        let script = &branch
            .scripts(0..1, &DerivedKeys::default())
            .expect("derived")[0];
        let address = Address::from_script(script.as_bytes()).expect("an address");
        address.format(ADDRESSES)
    }

    #[test]
    fn a_path_is_derived_to_depth_255_and_refused_past_it() {
        // The key has depth 3, and the wildcard is one more level.
        let descriptor = |steps| format!("wpkh({TPUB_TEXT}{}/*)", "/0".repeat(steps));
        assert!(first_address(&descriptor(251)).starts_with("bcrt1q"));
        let multipath = descriptor(251).replace("/*", "/<0;1>/*");
        for text in [descriptor(252), multipath] {
            assert_eq!(read_wallet(&text).err(), Some(WalletError::Depth));
        }
    }

    #[test]
    fn hardened_steps_and_too_many_branches_are_refused() {
        let read = |path: &str| read_wallet(&format!("wpkh({TPUB_TEXT}/{path})"));
        for path in ["0h/*", "0/*h", "<0;1>/*h", "<0;1h>/*"] {
            assert_eq!(read(path).err(), Some(WalletError::Hardened), "{path}");
        }
        let branches = |count: u32| {
            let paths = Vec::from_iter((0..count).map(|it| it.to_string()));
            read(&format!("<{}>/*", paths.join(";")))
        };
        assert_eq!(branches(16).expect("at the limit").len(), 16);
        assert_eq!(branches(17).err(), Some(WalletError::Branches));
    }

    #[test]
    fn descriptors_are_read_with_or_without_a_separator() {
        let plain = [0, 1].map(|branch| format!("sh(wpkh({TPUB_TEXT}/{branch}/*))"));
        let checked = plain
            .each_ref()
            .map(|text| read_wallet(text).expect("valid")[0].0.to_string());
        for separator in ["\n", "\r\n", " ", ""] {
            for pair in [&plain, &checked] {
                let branches = read_wallet(&pair.join(separator)).expect("two descriptors");
                assert_eq!(Vec::from_iter(branches.iter().map(Branch::name)), plain);
            }
        }
        for end in [")", "#", "#abc", "#abcdefgé", " and", "wpkh("] {
            assert!(read_wallet(&format!("{}{end}", plain[0])).is_err(), "{end}");
        }
        assert!(read_wallet(&plain[0].repeat(16)).is_ok());
        assert_eq!(
            read_wallet(&plain[0].repeat(17)).err(),
            Some(WalletError::Branches)
        );
    }

    #[test]
    fn a_key_and_its_descriptor_have_the_same_addresses() {
        // Account 0 of the seed words "abandon … about" by BIP84.
        let address = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
        let descriptor = format!("wpkh([73c5da0a/84h/1h/0h]{TPUB_TEXT}/0/*)");
        assert_eq!(first_address(&descriptor), address);
        assert_eq!(first_address(TPUB_TEXT), address);
        assert_eq!(read_wallet(TPUB_TEXT).expect("all kinds").len(), 8);
        for text in ["wpkh(", "tpubD", "wpkh(x)", ""] {
            assert!(read_wallet(text).is_err(), "{text}");
        }
    }
}
