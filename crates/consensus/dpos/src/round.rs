//! Rounds: the elected delegates and the order in which they seal.

use std::sync::Arc;

use synod_primitives::{Reader, sha256, tagged_hash};
use synod_seal::{DelegateHash, Epoch, Slot, put_count};

use crate::fields::read_delegate;
use crate::settings::Settings;

/// The maximum number of elected delegates.
pub const MAX_SEATS: u32 = 101;

/// The tag of the hash that computes a round's seed.
const SEED_TAG: &str = "synod/dpos/seed/1";

/// A delegate with a seat in a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ElectedDelegate {
    /// The delegate.
    pub delegate: DelegateHash,
    /// The hash chain commitment that the delegate had registered at the time of the election.
    pub anchor: [u8; 32],
}

/// One round's seats and their order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Round {
    number: Epoch,
    first_slot: Slot,
    seats: Arc<[ElectedDelegate]>,
    /// The leader of each slot of the round, as an index into `seats`.
    order: Vec<u8>,
}

impl Round {
    /// Creates a round whose slot order is a shuffle of `seats` by `seed`. The seats are sorted by
    /// votes.
    pub(crate) fn new(
        settings: &Settings,
        number: Epoch,
        seats: Arc<[ElectedDelegate]>,
        seed: &[u8; 32],
    ) -> Self {
        let order = shuffle(seed, seats.len());
        Self {
            number,
            first_slot: settings.first_slot(number),
            seats,
            order,
        }
    }

    /// Creates a round that has fewer slots than seats. The slots then form cycles that span
    /// rounds, and each cycle has one turn for every delegate (ADR 36).
    pub(crate) fn rotating(
        settings: &Settings,
        number: Epoch,
        seats: Arc<[ElectedDelegate]>,
    ) -> Self {
        // The ranking may change within a cycle, so it must not decide the order.
        let mut by_hash: Vec<(DelegateHash, u8)> = seats
            .iter()
            .map(|seat| seat.delegate)
            .zip(0..u8::MAX)
            .collect();
        by_hash.sort_unstable();
        let (first_slot, length) = (settings.first_slot(number), by_hash.len() as u64);
        let order = (first_slot.0 / length..)
            .flat_map(|cycle| shuffle(&seed(settings, Epoch(cycle), None), by_hash.len()))
            .skip(usize::try_from(first_slot.0 % length).unwrap_or(0))
            .take(settings.round_slots as usize)
            .map(|index| by_hash[usize::from(index)].1)
            .collect();
        Self {
            number,
            first_slot,
            seats,
            order,
        }
    }

    /// Appends number, seats and order.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.number.0.to_le_bytes());
        put_count(out, self.seats.len());
        for seat in self.seats.iter() {
            out.extend_from_slice(&seat.delegate.0);
            out.extend_from_slice(&seat.anchor);
        }
        put_count(out, self.order.len());
        out.extend_from_slice(&self.order);
    }

    /// Reads what [`Round::encode`] wrote.
    pub(crate) fn decode(settings: &Settings, reader: &mut Reader<'_>) -> Option<Self> {
        let number = Epoch(reader.read_u64().ok()?);
        let mut seats = Vec::new();
        for _ in 0..reader.read_u32().ok()? {
            seats.push(ElectedDelegate {
                delegate: read_delegate(reader)?,
                anchor: reader.read_array().ok()?,
            });
        }
        let count = usize::try_from(reader.read_u32().ok()?).ok()?;
        Some(Self {
            number,
            first_slot: settings.first_slot(number),
            seats: seats.into(),
            order: reader.read_bytes(count).ok()?.to_vec(),
        })
    }

    /// Returns the round's number.
    #[must_use]
    pub fn number(&self) -> Epoch {
        self.number
    }

    /// Returns the seats, with the elected delegates first in order of votes.
    #[must_use]
    pub fn seats(&self) -> &Arc<[ElectedDelegate]> {
        &self.seats
    }

    /// Returns the leader of one of this round's slots; `None` if no delegate has a seat. With
    /// fewer delegates than slots the order repeats; with more, the last ones in the order get no
    /// slot.
    #[must_use]
    pub fn leader(&self, slot: Slot) -> Option<&ElectedDelegate> {
        let turns = u64::try_from(self.order.len()).ok()?;
        let turn = slot
            .0
            .checked_sub(self.first_slot.0)?
            .checked_rem(turns.max(1))?;
        let index = self.order.get(usize::try_from(turn).ok()?)?;
        self.seats.get(usize::from(*index))
    }

    /// Returns whether a delegate has a seat.
    #[must_use]
    pub fn has_seat(&self, delegate: &DelegateHash) -> bool {
        self.seats.iter().any(|seat| seat.delegate == *delegate)
    }

    /// Returns the round's quorum: more than two thirds of its seats.
    #[must_use]
    pub fn quorum(&self) -> u32 {
        quorum(u32::try_from(self.seats.len()).unwrap_or(u32::MAX))
    }
}

/// Returns the least number that is more than two thirds of `delegates` (LIP-0014).
#[must_use]
pub fn quorum(delegates: u32) -> u32 {
    let thirds = u64::from(delegates) * 2 / 3 + 1;
    u32::try_from(thirds).unwrap_or(u32::MAX)
}

/// Computes the shuffle seed of round r. `mix` is the hash of the reveals up to the end of round r
/// - 2; the first two rounds and rotating cycles have none.
pub(crate) fn seed(settings: &Settings, round: Epoch, mix: Option<&[u8; 32]>) -> [u8; 32] {
    let number = round.0.to_le_bytes();
    match mix {
        Some(mix) => tagged_hash(SEED_TAG, &[&settings.chain_id, &number, mix]),
        None => tagged_hash(SEED_TAG, &[&settings.chain_id, &number]),
    }
}

/// Hashes a reveal into the randomness accumulator.
pub(crate) fn mix(before: &[u8; 32], reveal: &[u8; 32]) -> [u8; 32] {
    let mut both = [0; 64];
    both[..32].copy_from_slice(before);
    both[32..].copy_from_slice(reveal);
    sha256(&both)
}

/// Shuffles `count` indices (Fisher and Yates, Durstenfeld 1964). For i from the last index down to
/// 1, it swaps the elements i and j, where j is the first 8 bytes of `SHA256(seed || i)` modulo i +
/// 1. Both numbers are little-endian, and i has 4 bytes.
///
/// With at most 255 indices, the modulo bias is below 2^-56.
pub(crate) fn shuffle(seed: &[u8; 32], count: usize) -> Vec<u8> {
    let last = u8::try_from(count).unwrap_or(u8::MAX);
    let mut order: Vec<u8> = (0..last).collect();
    for i in (1..last).rev() {
        let mut input = [0; 36];
        input[..32].copy_from_slice(seed);
        input[32..].copy_from_slice(&u32::from(i).to_le_bytes());
        let digest = sha256(&input);
        let drawn = u64::from_le_bytes(std::array::from_fn(|at| digest[at]));
        let j = u8::try_from(drawn % (u64::from(i) + 1)).unwrap_or(0);
        order.swap(usize::from(i), usize::from(j));
    }
    order
}

#[cfg(test)]
mod tests;
