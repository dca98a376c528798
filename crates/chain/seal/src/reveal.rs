//! Which reveals are valid, and how a key renews its hash chain (ADR 6).
//!
//! Every element of a renewed chain starts with the slot of the renewal in 8 bytes, little-endian. So neither the
//! engine nor the signer stores anything about a renewal.

use synod_primitives::sha256;

use crate::hash_chain::is_next_reveal;
use crate::quantity::Slot;
use crate::seal::Seal;
use crate::signature::Signature;

/// A renewed chain adds no randomness for two epochs and this many slots.
///
/// Security: its key chose it knowing the current mix. The delay also limits how often a key can withhold a reveal
/// without losing its block.
const RENEWAL_DELAY_SLOTS: u64 = 1024;
/// Takes the place of the signature in a proposed seal whose key may renew its chain.
const RENEWAL_OFFER: Signature = [1; 64];

/// The effect of a valid reveal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reveal {
    /// It is mixed into the chain's randomness.
    Mixed,
    /// It belongs to a recently renewed chain, and is not mixed.
    Unmixed,
}

/// The rule for the reveal of one block.
#[derive(Clone, Copy, Debug)]
pub struct RevealRule {
    /// Whether keys may renew their hash chains.
    pub may_renew: bool,
    /// Slots of an epoch or round.
    pub epoch_slots: u32,
}

impl RevealRule {
    /// Validates a seal's reveal against `before`, its key's anchor or last reveal; `None` if it is invalid.
    #[must_use]
    pub fn check(&self, seal: &Seal, before: &[u8; 32]) -> Option<Reveal> {
        let renewed = |element| renewal_slot(element, seal.slot).filter(|_| self.may_renew);
        if renewed(&seal.reveal) == Some(seal.slot) {
            return Some(Reveal::Unmixed);
        }
        let Some(start) = renewed(before) else {
            return is_next_reveal(&seal.reveal, before).then_some(Reveal::Mixed);
        };
        let delay = RENEWAL_DELAY_SLOTS + 2 * u64::from(self.epoch_slots);
        let effect = if seal.slot.0 - start.0 < delay {
            Reveal::Unmixed
        } else {
            Reveal::Mixed
        };
        (renewed_hash(&seal.reveal) == *before).then_some(effect)
    }

    /// Returns the signature field of a proposed seal, which [`Seal::allows_renewal`] reads.
    #[must_use]
    pub fn signature_placeholder(&self) -> Signature {
        if self.may_renew {
            RENEWAL_OFFER
        } else {
            [0; 64]
        }
    }
}

impl Seal {
    /// Returns whether the engine that proposed this unsigned seal accepts a renewed hash chain.
    #[must_use]
    pub fn allows_renewal(&self) -> bool {
        self.signature == RENEWAL_OFFER
    }
}

/// Returns the slot in which an element's chain was renewed; `None` for the element of a registered chain.
pub(crate) fn renewal_slot(element: &[u8; 32], now: Slot) -> Option<Slot> {
    let slot = Slot(u64::from_le_bytes(*element.first_chunk()?));
    (slot <= now).then_some(slot)
}

/// Hashes an element of a renewed chain, keeping its slot.
pub(crate) fn renewed_hash(element: &[u8; 32]) -> [u8; 32] {
    let mut hash = sha256(element);
    hash[..8].copy_from_slice(&element[..8]);
    hash
}
