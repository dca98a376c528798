//! Hash chains: secrets that are committed to before they are revealed.
//!
//! A validator draws a secret, registers the anchor `H^n(secret)` and reveals `H^(n-1)(secret)`,
//! `H^(n-2)(secret)`, ... in its blocks. Each reveal hashes to the one before, so it can only
//! be shown or withheld, never chosen (hash onions, LIP-0022).

use std::sync::{Arc, Mutex, PoisonError};

use synod_primitives::{sha256, tagged_hash};

use crate::quantity::Slot;
use crate::reveal::{renewal_slot, renewed_hash};
use crate::seal::Seal;

/// The most reveals of one chain.
pub const MAX_CHAIN_LENGTH: u32 = 1 << 20;

/// Returns whether `reveal` is the one that follows `before`, the anchor or the last reveal.
#[must_use]
pub fn is_next_reveal(reveal: &[u8; 32], before: &[u8; 32]) -> bool {
    sha256(reveal) == *before
}

/// The secrets of one validator.
#[derive(Clone)]
pub struct HashChain {
    length: u32,
    /// The distance between kept elements: the square root of the length, which balances memory and hashing.
    stride: u32,
    /// Elements 0 (the secret), `stride`, 2 `stride`, ...
    kept: Vec<[u8; 32]>,
    /// The kept elements and the anchor in the order of their bytes, with their indices: from any
    /// element the next one of them is at most `stride` hashes up.
    marks: Vec<([u8; 32], u32)>,
    anchor: [u8; 32],
    hash: fn(&[u8; 32]) -> [u8; 32],
    /// Caches the renewed chain that was used last.
    renewed: Arc<Mutex<Option<HashChain>>>,
}

impl std::fmt::Debug for HashChain {
    /// Shows the length only.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HashChain")
            .field("length", &self.length)
            .finish_non_exhaustive()
    }
}

impl HashChain {
    /// Computes a chain of `length` reveals; `None` for no reveal or more than
    /// [`MAX_CHAIN_LENGTH`].
    #[must_use]
    pub fn new(secret: [u8; 32], length: u32) -> Option<Self> {
        (1..=MAX_CHAIN_LENGTH)
            .contains(&length)
            .then(|| Self::compute(secret, length, |element| sha256(element)))
    }

    fn compute(secret: [u8; 32], length: u32, hash: fn(&[u8; 32]) -> [u8; 32]) -> Self {
        let (mut kept, mut marks) = (Vec::new(), Vec::new());
        let stride = length.isqrt();
        let mut element = secret;
        for index in 0..length {
            if index.is_multiple_of(stride) {
                kept.push(element);
                marks.push((element, index));
            }
            element = hash(&element);
        }
        marks.push((element, length));
        marks.sort_unstable();
        Self {
            length,
            stride,
            kept,
            marks,
            anchor: element,
            hash,
            renewed: Arc::default(),
        }
    }

    /// Returns the number of reveals.
    #[must_use]
    pub fn length(&self) -> u32 {
        self.length
    }

    /// Returns what is registered before the first reveal.
    #[must_use]
    pub fn anchor(&self) -> [u8; 32] {
        self.anchor
    }

    /// Returns the reveal after `used` others; `None` when all are used.
    #[must_use]
    pub fn reveal(&self, used: u32) -> Option<[u8; 32]> {
        (used < self.length).then(|| self.element(self.length - 1 - used))
    }

    /// Returns the reveal that follows `before`, the anchor or the last reveal; `None` when
    /// `before` is not of this chain, or the secret itself.
    #[must_use]
    pub fn reveal_after(&self, before: &[u8; 32]) -> Option<[u8; 32]> {
        let index = self.index_of(before)?;
        Some(self.element(index.checked_sub(1)?))
    }

    /// Returns the reveal for a proposed seal, whose own reveal is the previous one. If the chain has no successor
    /// for that, it is renewed; `None` if the seal does not allow a renewal.
    ///
    /// Security: renewed chains derive from the key's signing secret, because the last reveal publishes the secret of
    /// the first chain. Pass the same one in every call.
    #[must_use]
    pub fn reveal_for(&self, proposed: &Seal, signing_secret: &[u8]) -> Option<[u8; 32]> {
        let before = &proposed.reveal;
        if !proposed.allows_renewal() {
            return self.reveal_after(before);
        }
        let next = match renewal_slot(before, proposed.slot) {
            Some(start) => {
                self.with_renewed(start, signing_secret, |chain| chain.reveal_after(before))
            }
            None => self.reveal_after(before),
        };
        next.or_else(|| Some(self.with_renewed(proposed.slot, signing_secret, Self::anchor)))
    }

    /// Reads the chain that a renewal in slot `start` begins.
    fn with_renewed<T>(
        &self,
        start: Slot,
        signing_secret: &[u8],
        read: impl FnOnce(&Self) -> T,
    ) -> T {
        let mut cached = self.renewed.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = start.0.to_le_bytes();
        let mut secret = tagged_hash("synod/renewal/1", &[signing_secret, &slot]);
        secret[..8].copy_from_slice(&slot);
        cached.take_if(|chain| chain.kept[0] != secret);
        read(cached.get_or_insert_with(|| Self::compute(secret, self.length, renewed_hash)))
    }

    /// Finds the place of an element by the first mark above it.
    fn index_of(&self, element: &[u8; 32]) -> Option<u32> {
        let mut above = *element;
        for steps in 0..=self.stride {
            let found = self.marks.binary_search_by(|(mark, _)| mark.cmp(&above));
            if let Ok(at) = found {
                return self.marks[at].1.checked_sub(steps);
            }
            above = (self.hash)(&above);
        }
        None
    }

    fn element(&self, index: u32) -> [u8; 32] {
        let stretch = (index / self.stride).min(u32::try_from(self.kept.len() - 1).unwrap_or(0));
        let start = self.kept[stretch as usize];
        (stretch * self.stride..index).fold(start, |element, _| (self.hash)(&element))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reveal_is_the_preimage_of_the_previous_one_down_to_the_secret() {
        for length in [1, 2, 1024, 2055] {
            let chain = HashChain::new([7; 32], length).expect("in range");
            let mut before = chain.anchor();
            for used in 0..length {
                let reveal = chain.reveal_after(&before).expect("there are more");
                assert!(is_next_reveal(&reveal, &before));
                if used.is_multiple_of(97) {
                    assert_eq!(chain.reveal(used), Some(reveal));
                }
                before = reveal;
            }
            assert_eq!(before, [7; 32]);
            assert_eq!(chain.reveal_after(&before), None);
            assert_eq!(chain.reveal_after(&[8; 32]), None);
        }
    }

    /// With a walk along the whole chain for each reveal this would take minutes.
    #[test]
    fn a_reveal_costs_the_same_on_the_longest_chain() {
        let chain = HashChain::new([7; 32], MAX_CHAIN_LENGTH).expect("in range");
        let mut before = chain.anchor();
        for _ in 0..2000 {
            before = chain.reveal_after(&before).expect("there are more");
        }
        assert_eq!(chain.reveal(1999), Some(before));
    }
}
