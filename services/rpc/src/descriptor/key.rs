//! The key expressions of descriptors (BIP380).

use bitcoin::bip32::{self, ChildNumber, DerivationPath, KeySource, Xpriv, Xpub};
use bitcoin::{NetworkKind, PrivateKey, PublicKey};
use miniscript::descriptor::{DescriptorSecretKey, SinglePubKey, Wildcard};
use miniscript::{DescriptorPublicKey, ToPublicKey};

use super::{SECP, invalid};
use crate::error::{Code, Result};

/// The longest encoding of a key: an uncompressed one in hex. Decoding Base58 takes quadratic time.
const MAX_KEY_BYTES: usize = 130;

/// A key with its origin and its derivation path.
#[derive(Clone)]
pub(super) struct Key {
    pub(super) written: String,
    pub(super) public: String,
    pub(super) normalized: String,
    /// The master key's fingerprint, and the path from it up to the wildcard.
    source: KeySource,
    material: Material,
    wildcard: Wildcard,
    is_x_only: bool,
}

/// The key before the wildcard.
#[derive(Clone)]
enum Material {
    Single(PublicKey, Option<PrivateKey>),
    Private(Xpriv),
    /// An error if the path has a hardened step. Such a descriptor is valid, but has no scripts.
    Public(Result<Xpub, bip32::Error>),
}

/// A key at one index.
pub(super) struct DerivedKey {
    pub(super) public: PublicKey,
    pub(super) private: Option<PrivateKey>,
    /// The public key as scripts have it.
    pub(super) hex: String,
    source: KeySource,
}

/// Parses a private key of the test networks in wallet import format.
pub(crate) fn parse_private_key(text: &str) -> Option<PrivateKey> {
    if text.len() > MAX_KEY_BYTES {
        return None;
    }
    PrivateKey::from_wif(text)
        .ok()
        .filter(|key| key.network == NetworkKind::Test)
}

/// Formats a path after a prefix, such as `m/84h/1h`.
pub(crate) fn format_path(prefix: &str, path: &DerivationPath) -> String {
    let steps = path.into_iter().map(|step| format!("/{step:#}"));
    std::iter::once(prefix.to_owned()).chain(steps).collect()
}

fn format_key(key: PublicKey, is_x_only: bool) -> String {
    if is_x_only && key.compressed {
        key.to_x_only_pubkey().to_string()
    } else {
        key.to_string()
    }
}

impl Key {
    pub(super) fn parse(text: &str, is_x_only: bool) -> Result<Self> {
        let after_origin = text.split_once(']').map_or(text, |(_, rest)| rest);
        let encoded = after_origin
            .split_once('/')
            .map_or(after_origin, |(key, _)| key);
        if encoded.len() > MAX_KEY_BYTES || text.contains('<') {
            return Err(invalid("a key is too long, or has multiple paths"));
        }
        let (single, extended) = (parse_private_key(encoded), encoded.parse::<Xpriv>().ok());
        let public = match (single, extended) {
            (Some(key), _) => text.replace(encoded, &format_key(key.public_key(&SECP), is_x_only)),
            (_, Some(key)) => text.replace(encoded, &Xpub::from_priv(&SECP, &key).to_string()),
            _ => text.to_owned(),
        };
        let parsed: DescriptorPublicKey = public
            .parse()
            .map_err(|error| invalid(format!("a key is not valid: {error}")))?;
        let (material, wildcard) = Material::read(&parsed, single, extended)?;
        let normalized = match extended {
            Some(_) if wildcard != Wildcard::Hardened => {
                let secret: DescriptorSecretKey = text.parse().map_err(invalid)?;
                secret.to_public(&SECP).map_err(invalid)?.to_string()
            }
            _ => parsed.to_string(),
        };
        Ok(Self {
            written: text.to_owned(),
            public,
            normalized: normalized.replace('\'', "h"),
            source: (
                parsed.master_fingerprint(),
                parsed.full_derivation_path().unwrap_or_default(),
            ),
            material,
            wildcard,
            is_x_only,
        })
    }

    pub(super) fn is_ranged(&self) -> bool {
        self.wildcard != Wildcard::None
    }

    pub(super) fn is_private(&self) -> bool {
        matches!(
            self.material,
            Material::Single(_, Some(_)) | Material::Private(_)
        )
    }

    pub(super) fn derive(&self, index: u32) -> Result<DerivedKey> {
        let steps = match self.wildcard {
            Wildcard::None => Vec::new(),
            Wildcard::Unhardened => vec![ChildNumber::from_normal_idx(index).map_err(invalid)?],
            Wildcard::Hardened => vec![ChildNumber::from_hardened_idx(index).map_err(invalid)?],
        };
        let (public, private) = match &self.material {
            Material::Single(public, private) => (*public, *private),
            Material::Private(parent) => {
                let private = parent
                    .derive_priv(&SECP, &steps)
                    .map_err(invalid)?
                    .to_priv();
                (private.public_key(&SECP), Some(private))
            }
            Material::Public(parent) => match parent
                .clone()
                .and_then(|parent| parent.derive_pub(&SECP, &steps))
            {
                Ok(child) => (PublicKey::new(child.public_key), None),
                Err(bip32::Error::CannotDeriveFromHardenedKey) => {
                    return Err(Code::INVALID_ADDRESS_OR_KEY
                        .error("Cannot derive script without private keys"));
                }
                Err(error) => return Err(invalid(error)),
            },
        };
        Ok(DerivedKey {
            public,
            private,
            hex: format_key(public, self.is_x_only),
            source: (self.source.0, self.source.1.extend(steps)),
        })
    }
}

impl Material {
    /// Combines the public form of a key with the private key that it was written with, if any.
    fn read(
        key: &DescriptorPublicKey,
        single: Option<PrivateKey>,
        extended: Option<Xpriv>,
    ) -> Result<(Self, Wildcard)> {
        match key {
            DescriptorPublicKey::Single(key) => {
                let public = match key.key {
                    SinglePubKey::FullKey(public) => public,
                    SinglePubKey::XOnly(public) => public.to_public_key(),
                };
                Ok((Self::Single(public, single), Wildcard::None))
            }
            DescriptorPublicKey::XPub(key) if key.xkey.network == NetworkKind::Test => {
                let path = &key.derivation_path;
                let material = match extended {
                    Some(root) => Self::Private(root.derive_priv(&SECP, path).map_err(invalid)?),
                    None => Self::Public(key.xkey.derive_pub(&SECP, path)),
                };
                Ok((material, key.wildcard))
            }
            _ => Err(invalid(
                "a key is not valid on regtest; use a tpub or a tprv",
            )),
        }
    }
}

impl DerivedKey {
    /// Returns the key with its origin.
    pub(super) fn text(&self) -> String {
        let (fingerprint, path) = &self.source;
        format!(
            "[{}]{}",
            format_path(&fingerprint.to_string(), path),
            self.hex
        )
    }
}
