//! Derives the addresses of a descriptor or an extended public key.
//!
//! They are never written to the index.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};

use miniscript::bitcoin::base58;
use miniscript::bitcoin::secp256k1::{Secp256k1, VerifyOnly};
use miniscript::descriptor::Wildcard;
use miniscript::{Descriptor, DescriptorPublicKey, ForEachKey as _};
use synod_primitives::Script;
use synod_script::Address;

use super::{ExploreError, ScriptUse, TxView};
use crate::ADDRESSES;
use crate::pool::script_key;
use crate::snapshot::Snapshot;

/// The gap limit (BIP44).
const GAP: u32 = 20;
/// The first hardened index. Only the gap ends a scan: a partial one would report a wrong balance.
const MAX_INDEX: u32 = 1 << 31;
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
const INVALID_KEY: &str = "This is not a valid extended public key.";
const ALL_KINDS: &[&str] = &["wpkh(KEY)", "tr(KEY)", "sh(wpkh(KEY))", "pkh(KEY)"];

/// A branch of a wallet: receiving addresses, or those for change.
#[derive(Debug)]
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
        let secp = Secp256k1::verification_only();
        let (mut branches, mut addresses) = (Vec::new(), HashSet::new());
        for descriptor in descriptors {
            branches.extend(read_wallet(descriptor)?);
        }
        for branch in &branches {
            for index in 0..NAMED_ADDRESSES {
                let script = branch.script(index, &secp)?;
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

/// Reads a descriptor, or an extended key, perhaps with its origin before it. Where a key does not say its kind of
/// address, all common ones are meant.
///
/// # Errors
/// It is neither; the text says what is wrong.
pub fn read_wallet(text: &str) -> Result<Vec<Branch>, String> {
    let text = text.trim();
    let descriptors = match text.contains('(') {
        true => vec![text.to_owned()],
        false => of_key(text)?,
    };
    let mut branches = Vec::new();
    for descriptor in descriptors {
        let whole: Result<Descriptor<DescriptorPublicKey>, _> = descriptor.parse();
        let whole = whole.map_err(|error| error.to_string())?;
        let single = whole.into_single_descriptors();
        branches.extend(
            single
                .map_err(|error| error.to_string())?
                .into_iter()
                .map(Branch),
        );
    }
    if branches
        .iter()
        .any(|it: &Branch| it.0.for_any_key(is_too_deep))
    {
        return Err(
            "A derivation path is deeper than the 255 levels that BIP32 allows.".to_owned(),
        );
    }
    Ok(branches)
}

/// Returns whether a key would be derived past BIP32's depth of 255, at which miniscript panics.
fn is_too_deep(key: &DescriptorPublicKey) -> bool {
    let DescriptorPublicKey::XPub(key) = key else {
        return false;
    };
    let steps = key.derivation_path.len() + usize::from(key.wildcard != Wildcard::None);
    usize::from(key.xkey.depth) + steps > usize::from(u8::MAX)
}

fn of_key(text: &str) -> Result<Vec<String>, String> {
    let (origin, key) = text.rsplit_once(']').unwrap_or(("", text));
    let origin = if origin.is_empty() {
        String::new()
    } else {
        format!("{origin}]")
    };
    let key = key.split('/').next().unwrap_or_default();
    let mut bytes = base58::decode_check(key).map_err(|_| INVALID_KEY)?;
    let known = VERSIONS
        .iter()
        .find(|(version, _)| bytes.starts_with(version));
    let (_, kinds) = known.ok_or(INVALID_KEY)?;
    bytes[..4].copy_from_slice(&TPUB);
    let key = format!("{origin}{}/<0;1>/*", base58::encode_check(&bytes));
    Ok(kinds.iter().map(|kind| kind.replace("KEY", &key)).collect())
}

impl Branch {
    fn script(&self, index: u32, secp: &Secp256k1<VerifyOnly>) -> Result<Script, String> {
        let derived = self.0.derived_descriptor(secp, index);
        let derived = derived.map_err(|error| error.to_string())?;
        Ok(Script::new(derived.script_pubkey().to_bytes()))
    }
}

impl Snapshot {
    /// Lists the newest transactions of a wallet, unconfirmed ones first.
    pub async fn wallet_txs(
        &mut self,
        addresses: &[WalletAddress],
        limit: u32,
    ) -> Result<Vec<TxView>, ExploreError> {
        let count = limit as usize;
        let (mut pending, mut confirmed) = (BTreeMap::new(), BTreeSet::new());
        for address in addresses {
            let key = script_key(&address.script);
            for entry in self.pool.of_script(&key).rev().take(count) {
                pending.insert(Reverse(entry.arrival), entry.clone());
            }
            let history = self.script_history(&key, None, limit).await?;
            confirmed.extend(history.iter().map(|row| row.number));
        }
        let mut views: Vec<TxView> = pending
            .values()
            .take(count)
            .map(|entry| Self::pool_view(entry))
            .collect();
        let numbers: Vec<_> = confirmed
            .into_iter()
            .rev()
            .take(count - views.len())
            .collect();
        views.extend(self.txs_at(&numbers).await?);
        Ok(views)
    }

    /// Lists the used addresses of each branch, and after them its next one.
    pub async fn wallet(
        &mut self,
        branches: &[Branch],
    ) -> Result<Vec<WalletAddress>, ExploreError> {
        let secp = Secp256k1::verification_only();
        let mut found = Vec::new();
        for branch in branches {
            let name = branch.0.to_string();
            let name = name.split('#').next().unwrap_or_default();
            let most = if branch.0.has_wildcard() {
                MAX_INDEX
            } else {
                1
            };
            let (mut next, mut unused) = (None, 0);
            for index in 0..most {
                // Numbers of this size derive always.
                let Ok(script) = branch.script(index, &secp) else {
                    break;
                };
                let sums = self.script_use(&script_key(&script)).await?;
                let address = WalletAddress {
                    branch: name.to_owned(),
                    index,
                    script,
                    sums,
                };
                if address.is_used() {
                    found.push(address);
                    (next, unused) = (None, 0);
                    continue;
                }
                next.get_or_insert(address);
                unused += 1;
                if unused == GAP {
                    break;
                }
            }
            found.extend(next);
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TPUB_TEXT: &str = "tpubDC8msFGeGuwnKG9Upg7DM2b4DaRqg3CUZa5g8v2SRQ6K4NSkxUgd7HsL2XVWbVm39yBA4LAxysQAm397zwQSQoQgewGiYZqrA9DsP4zbQ1M";

    fn first_address(text: &str) -> String {
        let branches = read_wallet(text).expect("a wallet");
        let script = branches[0].script(0, &Secp256k1::verification_only());
        let script = script.expect("derived");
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
            assert!(read_wallet(&text).is_err_and(|error| error.contains("255")));
        }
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
