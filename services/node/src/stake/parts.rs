//! Splitting and reassembly of long consensus messages, such as proposals of whole blocks.
//!
//! A part is the first 8 bytes of the message's SHA-256, its number and how many there are, 2 bytes each,
//! little-endian, and its bytes. The connection to a peer keeps their order.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use synod_engine::MAX_ENGINE_MESSAGE_BYTES;
use synod_primitives::{PeerId, sha256};

/// The bytes of a message in one part.
const PART_BYTES: usize = 60 << 10;
/// The most parts of a message.
const MAX_PARTS: usize = MAX_ENGINE_MESSAGE_BYTES.div_ceil(PART_BYTES);
/// The most messages that are incomplete at a time, one for each peer.
const MAX_INCOMPLETE: usize = 16;

/// Splits a message.
pub(super) fn split(message: &[u8]) -> Vec<Vec<u8>> {
    let digest = sha256(message);
    let chunks = message.chunks(PART_BYTES);
    let count = u16::try_from(chunks.len()).unwrap_or(u16::MAX);
    let part = |(number, chunk): (u16, &[u8])| {
        [
            &digest[..8],
            &number.to_le_bytes(),
            &count.to_le_bytes(),
            chunk,
        ]
        .concat()
    };
    (0..).zip(chunks).map(part).collect()
}

#[derive(Debug)]
struct Incomplete {
    id: [u8; 8],
    parts: u16,
    bytes: Vec<u8>,
    age: u64,
}

/// Puts messages together.
#[derive(Debug, Default)]
pub(super) struct Reassembly(Mutex<(BTreeMap<PeerId, Incomplete>, u64)>);

impl Reassembly {
    /// Adds a part; returns the message when it is complete. A part that does not follow the one before
    /// ends its message: the sender repeats it whole.
    ///
    /// Security: only a few messages are held for all untrusted peers together; the oldest are evicted first.
    pub(super) fn add(&self, from: PeerId, part: &Bytes) -> Option<Bytes> {
        let (id, rest) = part.split_first_chunk::<8>()?;
        let (number, rest) = rest.split_first_chunk::<2>()?;
        let (count, chunk) = rest.split_first_chunk::<2>()?;
        let (number, count) = (u16::from_le_bytes(*number), u16::from_le_bytes(*count));
        if usize::from(count) > MAX_PARTS || number >= count || chunk.len() > PART_BYTES {
            return None;
        }
        let mut inner = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (messages, clock) = &mut *inner;
        *clock += 1;
        let age = *clock;
        if number == 0 {
            messages.remove(&from);
            if messages.len() >= MAX_INCOMPLETE {
                let oldest = messages.iter().min_by_key(|(_, it)| it.age);
                let oldest = oldest.map(|(peer, _)| *peer);
                oldest.and_then(|peer| messages.remove(&peer));
            }
            let (parts, bytes) = (0, Vec::new());
            let new = Incomplete {
                id: *id,
                parts,
                bytes,
                age,
            };
            messages.insert(from, new);
        }
        let message = messages.get_mut(&from)?;
        if message.id != *id || message.parts != number {
            messages.remove(&from);
            return None;
        }
        message.bytes.extend_from_slice(chunk);
        message.parts += 1;
        if message.parts < count {
            return None;
        }
        let bytes = messages.remove(&from)?.bytes;
        (sha256(&bytes)[..8] == *id).then(|| bytes.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts_of(message: &[u8]) -> Vec<Bytes> {
        split(message).into_iter().map(Bytes::from).collect()
    }

    #[test]
    fn a_long_message_arrives_whole_from_each_peer() {
        let message: Vec<u8> = (0..200_000_u32).map(|it| (it % 251) as u8).collect();
        let parts = parts_of(&message);
        assert_eq!(parts.len(), 4);
        let messages = Reassembly::default();
        let mut complete = Vec::new();
        for part in &parts {
            for peer in 1..=3 {
                complete.extend(messages.add(PeerId(peer), part));
            }
        }
        assert_eq!(complete, vec![Bytes::from(message); 3]);
        assert!(messages.0.lock().expect("no panic").0.is_empty());
    }

    #[test]
    fn two_full_blocks_fit_in_a_message_and_three_do_not() {
        for (blocks, arrives) in [(2, true), (3, false)] {
            let messages = Reassembly::default();
            let parts = parts_of(&vec![7; blocks * 4_000_000 + 1_000]);
            let complete = parts.iter().find_map(|part| messages.add(PeerId(1), part));
            assert_eq!(complete.is_some(), arrives, "{blocks} blocks");
        }
    }

    #[test]
    fn a_message_with_a_missing_foreign_or_modified_part_is_not_reassembled() {
        let parts = parts_of(&[7; 200_000]);
        let other = parts_of(&[8; 200_000]);
        let changed: Bytes = [&parts[3][..], &[0]].concat().into();
        for bad in [
            vec![&parts[0], &parts[2], &parts[3]],
            vec![&parts[0], &parts[1], &other[2], &parts[3]],
            vec![&parts[1], &parts[2], &parts[3]],
            vec![&parts[0], &parts[1], &parts[2], &changed],
        ] {
            let messages = Reassembly::default();
            assert!(
                bad.iter()
                    .all(|part| messages.add(PeerId(1), part).is_none())
            );
        }
    }

    #[test]
    fn the_number_of_incomplete_messages_is_bounded_across_peers() {
        let parts = parts_of(&[7; 200_000]);
        let messages = Reassembly::default();
        for peer in 0..1000 {
            assert_eq!(messages.add(PeerId(peer), &parts[0]), None);
        }
        let held = messages.0.lock().expect("no panic").0.len();
        assert_eq!(held, MAX_INCOMPLETE);
        assert_eq!(messages.add(PeerId(1), &Bytes::from_static(b"short")), None);
    }
}
