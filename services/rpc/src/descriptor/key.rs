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
    Private(Xpriv, Xpub),
    /// An error if the path has a hardened step. Such a descriptor is valid, but has no scripts.
    Public(Result<Xpub, bip32::Error>),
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
            Material::Single(_, Some(_)) | Material::Private(..)
        )
    }

    fn step(&self, index: u32) -> Result<Option<ChildNumber>> {
        let step = match self.wildcard {
            Wildcard::None => return Ok(None),
            Wildcard::Unhardened => ChildNumber::from_normal_idx(index),
            Wildcard::Hardened => ChildNumber::from_hardened_idx(index),
        };
        step.map(Some).map_err(invalid)
    }

    pub(super) fn public_key(&self, index: u32) -> Result<PublicKey> {
        let step = self.step(index)?;
        let child = match &self.material {
            Material::Single(public, _) => return Ok(*public),
            Material::Private(parent, _) if self.wildcard == Wildcard::Hardened => parent
                .derive_priv(&SECP, &step.as_slice())
                .map(|child| Xpub::from_priv(&SECP, &child)),
            Material::Private(_, parent) | Material::Public(Ok(parent)) => {
                parent.derive_pub(&SECP, &step.as_slice())
            }
            Material::Public(Err(error)) => Err(error.clone()),
        };
        match child {
            Ok(child) => Ok(PublicKey::new(child.public_key)),
            Err(bip32::Error::CannotDeriveFromHardenedKey) => {
                Err(Code::INVALID_ADDRESS_OR_KEY.error("Cannot derive script without private keys"))
            }
            Err(error) => Err(invalid(error)),
        }
    }

    pub(super) fn private_key(&self, index: u32) -> Option<PrivateKey> {
        match (&self.material, self.step(index).ok()?) {
            (Material::Single(_, private), _) => *private,
            // Speed: `derive_priv` would compute the parent's public key twice.
            (Material::Private(parent, public), Some(step)) if step.is_normal() => {
                let (tweak, _) = public.ckd_pub_tweak(step).ok()?;
                let secret = parent.private_key.add_tweak(&tweak.into()).ok()?;
                Some(PrivateKey::new(secret, parent.network))
            }
            (Material::Private(parent, _), step) => {
                Some(parent.derive_priv(&SECP, &step.as_slice()).ok()?.to_priv())
            }
            (Material::Public(_), _) => None,
        }
    }

    /// Formats one of its public keys as scripts have it.
    pub(super) fn hex(&self, public: PublicKey) -> String {
        format_key(public, self.is_x_only)
    }

    /// Formats its public key at an index with the origin.
    pub(super) fn with_origin(&self, index: u32, public: PublicKey) -> String {
        let (fingerprint, path) = &self.source;
        let path = path.extend(self.step(index).unwrap_or_default().as_slice());
        let origin = format_path(&fingerprint.to_string(), &path);
        format!("[{origin}]{}", self.hex(public))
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
                    Some(root) => {
                        let parent = root.derive_priv(&SECP, path).map_err(invalid)?;
                        Self::Private(parent, Xpub::from_priv(&SECP, &parent))
                    }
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
