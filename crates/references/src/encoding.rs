//! References as an output script, format version 1.

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};

use crate::Reference;

/// The tag and the format version.
const PREFIX: &[u8] = b"SYNF\x01";
/// Security: with 4 bytes, a payee could search for an address that collides with another output of a batch.
const HASH_BYTES: usize = 8;

pub(crate) const OP_RETURN: u8 = 0x6a;
const OP_PUSHDATA1: u8 = 0x4c;
const OP_PUSHDATA2: u8 = 0x4d;
const OP_PUSHDATA4: u8 = 0x4e;

/// What binds a reference to an output: the first bytes of the SHA-256 of its script.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScriptHash([u8; HASH_BYTES]);

impl ScriptHash {
    /// Hashes an output script.
    #[must_use]
    pub fn of(script: &[u8]) -> Self {
        let mut hash = [0; HASH_BYTES];
        hash.copy_from_slice(&Sha256::digest(script)[..HASH_BYTES]);
        Self(hash)
    }
}

impl Reference {
    /// Returns the bytes of its entry.
    #[must_use]
    pub fn entry_bytes(&self) -> usize {
        HASH_BYTES + 1 + self.as_str().len()
    }
}

/// Returns the script of the data output. The entries are sorted by hash, so the same references always give the same bytes.
#[must_use]
pub fn encode(references: &BTreeMap<ScriptHash, Reference>) -> Vec<u8> {
    let mut script = header(references.values().map(Reference::entry_bytes).sum());
    for (hash, reference) in references {
        let text = reference.as_str().as_bytes();
        script.extend(hash.0);
        script.push(text.len().to_le_bytes()[0]);
        script.extend(text);
    }
    script
}

/// Returns the length of the script whose entries have so many bytes. `max_data_bytes` limits this length.
#[must_use]
pub fn script_bytes(entry_bytes: usize) -> usize {
    header(entry_bytes).len() + entry_bytes
}

/// Returns whether a script has this format, whether or not its entries fit any output.
#[must_use]
pub fn is_data_script(script: &[u8]) -> bool {
    entries(script).is_some()
}

/// Returns what precedes the entries in a script.
fn header(entry_bytes: usize) -> Vec<u8> {
    let pushed = PREFIX.len() + entry_bytes;
    let length = pushed.to_le_bytes();
    let push: &[u8] = match pushed {
        0..=75 => &[length[0]],
        76..=0xff => &[OP_PUSHDATA1, length[0]],
        0x100..=0xffff => &[OP_PUSHDATA2, length[0], length[1]],
        _ => &[OP_PUSHDATA4, length[0], length[1], length[2], length[3]],
    };
    [&[OP_RETURN], push, PREFIX].concat()
}

/// Splits a script into hashes and unchecked texts; `None` if it has another format, or its last entry is cut off.
pub(crate) fn entries(script: &[u8]) -> Option<Vec<(ScriptHash, &[u8])>> {
    let (length, pushed) = match script.strip_prefix(&[OP_RETURN])? {
        [length @ 0..=75, pushed @ ..] | [OP_PUSHDATA1, length, pushed @ ..] => {
            ([*length, 0, 0, 0], pushed)
        }
        [OP_PUSHDATA2, a, b, pushed @ ..] => ([*a, *b, 0, 0], pushed),
        [OP_PUSHDATA4, a, b, c, d, pushed @ ..] => ([*a, *b, *c, *d], pushed),
        _ => return None,
    };
    if u32::try_from(pushed.len()) != Ok(u32::from_le_bytes(length)) {
        return None;
    }
    let (mut rest, mut found) = (pushed.strip_prefix(PREFIX)?, Vec::new());
    while !rest.is_empty() {
        let (hash, tail) = rest.split_first_chunk()?;
        let (length, tail) = tail.split_first()?;
        let (text, tail) = tail.split_at_checked(usize::from(*length))?;
        found.push((ScriptHash(*hash), text));
        rest = tail;
    }
    Some(found)
}
