//! The private keys of a sweep: WIF keys, descriptors, and the `member.key` of a node.

use bdk_wallet::{
    bitcoin::{
        Address, NetworkKind, PrivateKey, PublicKey, ScriptBuf, Weight,
        address::NetworkUnchecked,
        bip32::ChildNumber,
        key::Secp256k1,
        secp256k1::{All, Parity, SecretKey},
    },
    miniscript::{
        DefiniteDescriptorKey, Descriptor, DescriptorPublicKey, ForEachKey as _,
        descriptor::{DescriptorSecretKey, KeyMap, Wildcard, checksum::desc_checksum},
    },
};
use serde_json::Value;
use zeroize::Zeroizing;

use super::SweepError;
use crate::{descriptors::MAX_DESCRIPTOR_BYTES, extended_key::is_too_deep};

/// The longest text with keys that is read, in bytes.
pub const MAX_SWEEP_KEYS_BYTES: usize = 64 * 1024;
/// The most keys and descriptors of one sweep.
pub(super) const MAX_ENTRIES: usize = 100;
/// The most alternatives of a multipath step (BIP389).
const MAX_PATHS: usize = 4;

/// The most addresses of one descriptor that are scanned.
pub const MAX_SWEEP_ADDRESSES: u32 = 100_000;
/// The longest word beside a WIF key that counts as a label; a longer one may be a damaged key.
const MAX_LABEL_WORD: usize = 20;

/// What Bitcoin Core's export says about the addresses of a descriptor.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    /// The number of addresses that were given out.
    revealed: u64,
    /// The number of addresses that were watched.
    watched: u64,
}

/// A key or descriptor.
struct Entry<'t> {
    /// The position of its line or list item among the others, counted from 1.
    number: usize,
    text: &'t str,
    usage: Usage,
}

/// An address of the swept keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyPlace {
    /// The descriptor, counted from 0.
    pub branch: usize,
    /// The address index; 0 for a single key.
    pub index: u32,
}

/// Descriptors with their private keys.
pub struct SweepKeys {
    branches: Vec<(Descriptor<DescriptorPublicKey>, KeyMap)>,
    /// By branch; several entries may describe the same one.
    usages: Vec<(usize, Usage)>,
}

impl SweepKeys {
    /// Reads lines with WIF keys or one private descriptor each, or the output of Bitcoin Core's `listdescriptors true`.
    ///
    /// A WIF key expands to every script type of one key. A descriptor that ends in `/0/*` covers `/1/*` too, where its
    /// wallet keeps change.
    ///
    /// # Errors
    /// When an entry is neither, has no private key, or is of the main network.
    pub fn parse(text: &str) -> Result<Self, SweepError> {
        let document: Value = serde_json::from_str(text).unwrap_or_default();
        let entries = match document["descriptors"].as_array() {
            Some(list) => exported_entries(list)?,
            None => line_entries(text),
        };
        if !(1..=MAX_ENTRIES).contains(&entries.len()) || text.len() > MAX_SWEEP_KEYS_BYTES {
            return Err(SweepError::Count);
        }
        let (secp, mut branches, mut usages) = (Secp256k1::new(), Vec::new(), Vec::new());
        for entry in entries {
            let refused = |reason| SweepError::Key(entry.number, reason);
            for text in descriptor_texts(entry.text).map_err(refused)? {
                let branch = parse_branch(&text, &secp).map_err(refused)?;
                let known = branches.iter().position(|known| *known == branch);
                usages.push((known.unwrap_or(branches.len()), entry.usage));
                if known.is_none() {
                    branches.push(branch);
                }
            }
        }
        Ok(Self { branches, usages })
    }

    /// Returns how many addresses of a ranged descriptor must be scanned even if none of them was paid.
    pub fn min_addresses(&self, branch: usize, gap: u32) -> u32 {
        let usages = self.usages.iter().filter(|(known, _)| *known == branch);
        let ends = usages.map(|(_, usage)| usage.watched.max(usage.revealed + u64::from(gap)));
        let end = u32::try_from(ends.max().unwrap_or(0)).unwrap_or(u32::MAX);
        end.min(MAX_SWEEP_ADDRESSES)
    }

    /// Returns for each descriptor whether it has a range of addresses.
    pub fn ranged(&self) -> Vec<bool> {
        self.branches
            .iter()
            .map(|(it, _)| it.has_wildcard())
            .collect()
    }

    /// Derives the output script of an address.
    ///
    /// # Errors
    /// When there is no such address.
    pub fn script(&self, place: KeyPlace) -> Result<ScriptBuf, SweepError> {
        Ok(self.descriptor(place)?.script_pubkey())
    }

    pub(super) fn descriptor(
        &self,
        place: KeyPlace,
    ) -> Result<Descriptor<DefiniteDescriptorKey>, SweepError> {
        let (descriptor, _) = self.branches.get(place.branch).ok_or(SweepError::Count)?;
        let derived = descriptor.at_derivation_index(place.index);
        derived.map_err(|_| SweepError::Incomplete)
    }

    /// Returns what signing adds to an input, at most.
    pub(super) fn signature_weight(&self, place: KeyPlace) -> Result<Weight, SweepError> {
        let weight = self.descriptor(place)?.max_weight_to_satisfy();
        weight.map_err(|_| SweepError::Incomplete)
    }

    /// Derives the private keys of an address, by their compressed public keys, as a PSBT names them.
    pub(super) fn private_keys(
        &self,
        place: KeyPlace,
        secp: &Secp256k1<All>,
    ) -> Vec<(PublicKey, PrivateKey)> {
        let secrets = self.branches.get(place.branch).into_iter();
        let keys = secrets
            .flat_map(|(_, keys)| keys.values())
            .filter_map(|secret| match secret {
                DescriptorSecretKey::Single(single) => Some(single.key),
                DescriptorSecretKey::XPrv(key) => {
                    let index = ChildNumber::Normal { index: place.index };
                    let last = (key.wildcard != Wildcard::None).then_some(index);
                    let path = key.derivation_path.extend(last.as_slice());
                    Some(key.xkey.derive_priv(secp, &path).ok()?.to_priv())
                }
                DescriptorSecretKey::MultiXPrv(_) => None,
            });
        keys.map(|key| (PublicKey::new(key.inner.public_key(secp)), key))
            .collect()
    }
}

impl std::fmt::Debug for SweepKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SweepKeys(hidden)")
    }
}

/// Reads the list that `listdescriptors` prints.
fn exported_entries(list: &[Value]) -> Result<Vec<Entry<'_>>, SweepError> {
    let entries = (1..).zip(list).map(|(number, item)| {
        let text = item["desc"].as_str().ok_or(SweepError::Key(number, "it has no field \"desc\""))?;
        let usage = Usage {
            revealed: item["next_index"].as_u64().or(item["next"].as_u64()).unwrap_or(0),
            watched: item["range"][1].as_u64().map_or(0, |last| last.saturating_add(1)),
        };
        if usage.revealed > MAX_SWEEP_ADDRESSES.into() {
            let reason = "its next_index is beyond the 100,000 addresses that a sweep scans; lower it to sweep only those";
            return Err(SweepError::Key(number, reason));
        }
        Ok(Entry { number, text, usage })
    });
    entries.collect()
}

/// Reads lines with a descriptor, or with WIF keys among labels, addresses and script types (Electrum's `p2wpkh:KEY`).
fn line_entries(text: &str) -> Vec<Entry<'_>> {
    let lines = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut entries = Vec::new();
    for (number, line) in (1..).zip(lines) {
        let mut texts: Vec<&str> = line
            .split(|c: char| !c.is_ascii_alphanumeric())
            .filter(|word| {
                word.len() > MAX_LABEL_WORD && word.parse::<Address<NetworkUnchecked>>().is_err()
            })
            .collect();
        if texts.is_empty() || line.contains('(') {
            texts = vec![line];
        }
        let usage = Usage::default();
        entries.extend(texts.into_iter().map(|text| Entry {
            number,
            text,
            usage,
        }));
    }
    entries
}

/// Returns the single-path descriptors that an entry expands to.
fn descriptor_texts(entry: &str) -> Result<Vec<Zeroizing<String>>, &'static str> {
    if entry.len() > MAX_DESCRIPTOR_BYTES {
        return Err("it is too long for a descriptor");
    }
    if let Ok(secret) = entry.parse::<SecretKey>() {
        return Ok(vec![member_descriptor(secret)]);
    }
    if !entry.contains('(') {
        let key = PrivateKey::from_wif(entry)
            .map_err(|_| "it has text that is neither a private key (WIF) nor a descriptor")?;
        let all = ["pkh(*)", "pk(*)", "wpkh(*)", "sh(wpkh(*))", "tr(*)"];
        // Segwit takes compressed keys only.
        let kinds = if key.compressed { &all[..] } else { &all[..2] };
        return Ok(kinds
            .iter()
            .map(|it| Zeroizing::new(it.replace('*', entry)))
            .collect());
    }
    let (body, sum) = entry.split_once('#').unwrap_or((entry, ""));
    if !sum.is_empty() && desc_checksum(body).ok().as_deref() != Some(sum) {
        return Err("descriptor checksum mismatch");
    }
    if body.contains("sortedmulti_a(") {
        return Err("sortedmulti_a descriptors are not supported");
    }
    if !body.contains('<') {
        let both = [body.to_owned(), body.replace("/0/*", "/1/*")];
        return Ok(both.map(Zeroizing::new).into());
    }
    // The library derives no public keys from a private multipath key.
    let texts = (0..MAX_PATHS).map_while(|choice| single_path(body, choice));
    let texts: Vec<_> = texts.collect();
    if texts.len() < 2 || single_path(body, MAX_PATHS).is_some() {
        return Err("a multipath step must have 2 to 4 alternatives");
    }
    Ok(texts)
}

/// Returns what the blocks of a member without a payout address pay: P2WPKH of its X-only key, which has an even Y (BIP340).
fn member_descriptor(secret: SecretKey) -> Zeroizing<String> {
    let secret = match secret.x_only_public_key(&Secp256k1::signing_only()).1 {
        Parity::Even => secret,
        Parity::Odd => secret.negate(),
    };
    Zeroizing::new(format!(
        "wpkh({})",
        PrivateKey::new(secret, NetworkKind::Test)
    ))
}

/// Replaces each `<a;b>` by one of its alternatives; `None` if a step has fewer.
fn single_path(descriptor: &str, choice: usize) -> Option<Zeroizing<String>> {
    let mut text = Zeroizing::new(String::with_capacity(descriptor.len()));
    for (place, part) in descriptor.split(['<', '>']).enumerate() {
        let is_step = place % 2 == 1;
        text.push_str(if is_step {
            part.split(';').nth(choice)?
        } else {
            part
        });
    }
    Some(text)
}

fn parse_branch(
    text: &str,
    secp: &Secp256k1<All>,
) -> Result<(Descriptor<DescriptorPublicKey>, KeyMap), &'static str> {
    // Security: the library's messages may repeat a key.
    let parsed = Descriptor::parse_descriptor(secp, text);
    let (descriptor, keys) = parsed.map_err(|_| "it is not a valid descriptor")?;
    if keys.is_empty() {
        return Err("the descriptor has no private key");
    }
    let is_main = |key: &DescriptorSecretKey| match key {
        DescriptorSecretKey::Single(single) => single.key.network == NetworkKind::Main,
        DescriptorSecretKey::XPrv(key) => key.xkey.network == NetworkKind::Main,
        DescriptorSecretKey::MultiXPrv(key) => key.xkey.network == NetworkKind::Main,
    };
    if keys.values().any(is_main) {
        return Err("it is a private key of Bitcoin's main network");
    }
    let is_underivable = |key: &DescriptorPublicKey| {
        let is_hardened =
            matches!(key, DescriptorPublicKey::XPub(it) if it.wildcard == Wildcard::Hardened);
        is_hardened || key.has_hardened_step() || is_too_deep(key)
    };
    if descriptor.for_any_key(is_underivable) {
        return Err("its addresses have hardened indexes, or a path deeper than 255 levels");
    }
    Ok((descriptor, keys))
}
