//! A wallet's descriptors, and the scripts that it watches.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::ops::Range;

use bitcoin::{PrivateKey, PublicKey, Script, ScriptBuf};
use miniscript::descriptor::DescriptorType;

use super::entry::Import;
use super::{AddressType, WALLET_ERROR};
use crate::descriptor::{Derived, Descriptor};
use crate::error::Result;

/// The first index that a wildcard cannot have.
pub(super) const INDEX_END: u32 = 1 << 31;
/// The most scripts of a wallet, far above what imports allow. It bounds the work that a damaged journal or backup causes.
const MAX_SCRIPTS: usize = 4_000_000;

pub(super) struct Keychain {
    pub(super) descriptor: Descriptor,
    /// The normalized public form, which identifies it.
    pub(super) public: String,
    pub(super) address_type: Option<AddressType>,
    pub(super) role: Import,
    /// The weight that signatures add to an input, for each script of an index.
    satisfactions: Vec<Option<Satisfaction>>,
    /// The indexes that it has issued, or has seen paid, while it was an active receiving descriptor.
    receiving: Vec<Range<u32>>,
    /// The public keys at each watched index. Private keys are derived for each signature.
    keys: HashMap<u32, Box<[PublicKey]>>,
}

/// What signing adds to an input.
#[derive(Clone, Copy)]
pub(super) struct Satisfaction {
    pub(super) weight: u64,
    pub(super) is_segwit: bool,
}

impl Satisfaction {
    pub(super) fn estimate(derived: &Derived) -> Option<Self> {
        if derived.signs_key_path {
            // A length byte and a Schnorr signature with its hash type.
            return Some(Self {
                weight: 66,
                is_segwit: true,
            });
        }
        derived.with_solution(|solution| {
            // Our own signatures have a low R, and so one byte less than the estimate.
            let saved = match solution.desc_type() {
                _ if !derived.has_private_keys => 0,
                DescriptorType::Wpkh | DescriptorType::ShWpkh => 1,
                DescriptorType::Pkh => 4,
                _ => 0,
            };
            Some(Self {
                weight: solution.max_weight_to_satisfy().ok()?.to_wu() - saved,
                is_segwit: solution.desc_type().segwit_version().is_some(),
            })
        })?
    }
}

impl Keychain {
    /// Returns the scripts at an index.
    pub(super) fn scripts(&self, index: u32) -> Result<Vec<ScriptBuf>> {
        match self.keys.get(&index) {
            Some(keys) => self.descriptor.scripts(keys),
            None => self
                .descriptor
                .scripts(&self.descriptor.public_keys(index)?),
        }
    }
}

/// Where a script comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) keychain: usize,
    pub(super) index: u32,
    /// Its position among the scripts of `combo`.
    variant: usize,
}

#[derive(Default)]
pub(super) struct Keychains {
    pub(super) all: Vec<Keychain>,
    scripts: HashMap<ScriptBuf, Vec<Origin>>,
}

/// Returns the type of the addresses of a descriptor, from its scripts at one index.
pub(super) fn address_type(scripts: &[Derived]) -> Option<AddressType> {
    let [derived] = scripts else { return None };
    let is_segwit = Satisfaction::estimate(derived).is_some_and(|size| size.is_segwit);
    match AddressType::guess(&derived.script) {
        Some(AddressType::P2shSegwit) if !is_segwit => Some(AddressType::Legacy),
        guessed => guessed,
    }
}

impl Keychains {
    /// Adds or updates a descriptor. An active one replaces the active one of its kind.
    pub(super) fn insert(&mut self, role: Import) -> Result<()> {
        let descriptor = Descriptor::parse(&role.text)?;
        let first = descriptor.derive(role.range.start)?;
        let (range, next) = (role.range.clone(), role.next);
        let mut new = Keychain {
            public: descriptor.to_normalized(),
            address_type: address_type(&first),
            satisfactions: first.iter().map(Satisfaction::estimate).collect(),
            receiving: Vec::new(),
            keys: HashMap::new(),
            descriptor,
            role,
        };
        if new.role.active
            && let Some(old) = new
                .address_type
                .and_then(|kind| self.active(kind, new.role.internal))
        {
            self.all[old].role.active = false;
        }
        let number = self
            .all
            .iter()
            .position(|old| old.public == new.public)
            .unwrap_or(self.all.len());
        match self.all.get_mut(number) {
            Some(old) => {
                new.receiving = std::mem::take(&mut old.receiving);
                new.keys = std::mem::take(&mut old.keys);
                *old = new;
            }
            None => self.all.push(new),
        }
        self.watch(number, range)?;
        self.advance(number, next)
    }

    /// Raises the next index of a descriptor, and watches the scripts that come into its lookahead.
    pub(super) fn advance(&mut self, number: usize, next: u32) -> Result<()> {
        let Keychain {
            role, receiving, ..
        } = self
            .all
            .get_mut(number)
            .ok_or_else(|| WALLET_ERROR.error("Unknown descriptor"))?;
        if role.active && !role.internal && next > role.next {
            match receiving.last_mut().filter(|last| last.end == role.next) {
                Some(last) => last.end = next,
                None => receiving.push(role.next..next),
            }
        }
        role.next = role.next.max(next);
        let added = role.range.end..role.next.saturating_add(role.lookahead).min(INDEX_END);
        role.range.end = role.range.end.max(added.end);
        self.watch(number, added)
    }

    fn watch(&mut self, keychain: usize, indexes: Range<u32>) -> Result<()> {
        if self.scripts.len() + indexes.len() > MAX_SCRIPTS {
            return Err(
                WALLET_ERROR.error(format!("A wallet watches at most {MAX_SCRIPTS} scripts"))
            );
        }
        let Keychain {
            descriptor, keys, ..
        } = &mut self.all[keychain];
        for index in indexes {
            let Entry::Vacant(unwatched) = keys.entry(index) else {
                continue;
            };
            let derived = descriptor.public_keys(index)?;
            for (variant, script) in descriptor.scripts(&derived)?.into_iter().enumerate() {
                let origin = Origin {
                    keychain,
                    index,
                    variant,
                };
                self.scripts.entry(script).or_default().push(origin);
            }
            unwatched.insert(derived.into());
        }
        Ok(())
    }

    pub(super) fn active(&self, kind: AddressType, internal: bool) -> Option<usize> {
        self.all.iter().position(|keychain| {
            keychain.role.active
                && keychain.role.internal == internal
                && keychain.address_type == Some(kind)
        })
    }

    pub(super) fn origins(&self, script: &Script) -> &[Origin] {
        self.scripts
            .get(script)
            .map(Vec::as_slice)
            .unwrap_or_default()
    }

    pub(super) fn contains(&self, script: &Script) -> bool {
        self.scripts.contains_key(script)
    }

    /// Returns whether Core's address book has a script even without a label. Its other scripts count as change.
    pub(super) fn is_receiving(&self, script: &Script) -> bool {
        self.origins(script).iter().any(|origin| {
            let keychain = &self.all[origin.keychain];
            let mut ranges = keychain.receiving.iter();
            ranges.any(|range| range.contains(&origin.index))
                || !(keychain.role.internal || keychain.descriptor.is_ranged())
        })
    }

    pub(super) fn receiving(&self) -> impl Iterator<Item = &ScriptBuf> {
        self.scripts
            .keys()
            .filter(|script| self.is_receiving(script))
    }

    /// Returns the descriptors that have a script.
    pub(super) fn parents(&self, script: &Script) -> impl Iterator<Item = &Keychain> {
        self.origins(script)
            .iter()
            .map(|origin| &self.all[origin.keychain])
    }

    pub(super) fn parent_texts(&self, script: &Script) -> Vec<&str> {
        self.parents(script)
            .map(|parent| parent.public.as_str())
            .collect()
    }

    pub(super) fn satisfaction(&self, script: &Script) -> Option<Satisfaction> {
        self.origins(script)
            .iter()
            .find_map(|origin| self.all[origin.keychain].satisfactions[origin.variant])
    }

    /// Returns how a script is spent; `None` unless it is solvable.
    pub(super) fn solve(&self, script: &Script) -> Option<Derived> {
        self.origins(script).iter().find_map(|origin| {
            let Keychain {
                descriptor, keys, ..
            } = &self.all[origin.keychain];
            let keys = keys
                .get(&origin.index)
                .filter(|_| descriptor.is_solvable())?;
            Some(descriptor.describe(origin.index, keys, origin.variant, script.to_owned()))
        })
    }

    /// Derives the private keys of all descriptors that have a script.
    pub(super) fn private_keys(&self, script: &Script) -> impl Iterator<Item = PrivateKey> {
        self.origins(script).iter().flat_map(|origin| {
            let descriptor = &self.all[origin.keychain].descriptor;
            descriptor.private_keys(origin.index)
        })
    }
}
