//! SHA-256 and double SHA-256 of many messages, two at a time where the processor has SHA extensions.
//!
//! Each round instruction depends on the previous one, and its latency leaves the execution unit idle half of
//! the time. Interleaving two messages fills those cycles. Each of the two lanes starts the next message as
//! soon as it finishes one, so their lengths may differ.
//!
//! Without SHA extensions, and for single messages, `sha2` does the work.

#[cfg(target_arch = "x86_64")]
mod lanes;
#[cfg(target_arch = "x86_64")]
mod rounds;
#[cfg(test)]
mod tests;

use sha2::{Digest as _, Sha256};

use crate::hash::{Sha256d, sha256};

/// A message in pieces, which are hashed as if concatenated.
pub type Message<'a> = [&'a [u8]; 3];

/// Hashes each message twice with SHA-256 and hands its index and hash to `sink`, in any order.
pub fn sha256d_each<'a>(
    messages: impl Iterator<Item = Message<'a>>,
    mut sink: impl FnMut(usize, [u8; 32]),
) {
    #[cfg(target_arch = "x86_64")]
    if rounds::is_available() {
        return lanes::hash_each(messages, true, sink);
    }
    portable_each(messages, true, &mut sink);
}

/// Hashes each message once with SHA-256 and hands its index and hash to `sink`, in any order.
pub fn sha256_each<'a>(
    messages: impl Iterator<Item = Message<'a>>,
    mut sink: impl FnMut(usize, [u8; 32]),
) {
    #[cfg(target_arch = "x86_64")]
    if rounds::is_available() {
        return lanes::hash_each(messages, false, sink);
    }
    portable_each(messages, false, &mut sink);
}

fn portable_each<'a>(
    messages: impl Iterator<Item = Message<'a>>,
    is_double: bool,
    sink: &mut impl FnMut(usize, [u8; 32]),
) {
    for (index, pieces) in messages.enumerate() {
        let mut hasher = Sha256::new();
        pieces.iter().for_each(|piece| hasher.update(piece));
        let hash: [u8; 32] = hasher.finalize().into();
        sink(index, if is_double { sha256(&hash) } else { hash });
    }
}

/// Hashes the two halves of each pair together, twice with SHA-256: a row of a Merkle tree.
///
/// The hash of the pair at `2i` is written to index `i`. An odd last node is paired with itself. Returns the
/// number of hashes, which are at the start of the row.
pub fn sha256d_pairs(row: &mut [[u8; 32]]) -> usize {
    let is_paired = row.len().is_multiple_of(2);
    let pairs = row.len() / 2;
    #[cfg(target_arch = "x86_64")]
    let done = if rounds::is_available() {
        rounds::sha256d_pairs(row)
    } else {
        0
    };
    #[cfg(not(target_arch = "x86_64"))]
    let done = 0;
    for index in done..pairs {
        row[index] = pair(&row[2 * index], &row[2 * index + 1]);
    }
    if !is_paired {
        row[pairs] = pair(&row[2 * pairs], &row[2 * pairs]);
    }
    pairs + usize::from(!is_paired)
}

fn pair(left: &[u8; 32], right: &[u8; 32]) -> [u8; 32] {
    let mut hasher = Sha256d::new();
    hasher.update(left);
    hasher.update(right);
    hasher.finalize()
}
