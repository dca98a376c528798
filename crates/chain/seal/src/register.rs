//! Registrations: `OP_RETURN` outputs beside a bond with what its sealing key needs.
//!
//! | output | meaning |
//! |---|---|
//! | `OP_RETURN <"SYNA" \|\| delegate hash \|\| anchor>` | an [`Anchor`] |
//! | `OP_RETURN <"SYNR" \|\| delegate hash \|\| anchor \|\| name>` | a [`Candidacy`] |
//! | `OP_RETURN <"SYC" \|\| percent \|\| delegate hash \|\| anchor \|\| optional name>` | either, with a commission of 1 to 100 percent |
//!
//! Each is one direct push (75 bytes at most), within what nodes relay.

use synod_primitives::Script;

use crate::quantity::DelegateHash;

const OP_RETURN: u8 = 0x6a;
const ANCHOR_TAG: [u8; 4] = *b"SYNA";
const CANDIDACY_TAG: [u8; 4] = *b"SYNR";
const COMMISSION_TAG: [u8; 3] = *b"SYC";
const FIXED_SIZE: usize = 4 + 20 + 32;

/// The longest name of a candidate in bytes.
pub const MAX_CANDIDATE_NAME: usize = 75 - FIXED_SIZE;

/// The start of a sealing key's hash chain.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Anchor {
    /// Whose.
    pub delegate: DelegateHash,
    /// What the first reveal hashes to.
    pub anchor: [u8; 32],
}

impl Anchor {
    /// Returns the output script.
    #[must_use]
    pub fn script(&self) -> Script {
        self.registration_script("", 0)
    }

    /// Returns the output script with a name, which may be empty, and a commission. It is a valid registration only
    /// with a name that [`Candidacy::new`] accepts and at most 100 percent.
    #[must_use]
    pub fn registration_script(&self, name: &str, commission_percent: u8) -> Script {
        let length = u8::try_from(FIXED_SIZE + name.len()).unwrap_or(u8::MAX);
        let mut script = vec![OP_RETURN, length];
        script.extend_from_slice(&tag(name.as_bytes(), commission_percent));
        script.extend_from_slice(&self.delegate.0);
        script.extend_from_slice(&self.anchor);
        script.extend_from_slice(name.as_bytes());
        Script::new(script)
    }

    /// Reads an output script of any form; `None` when it is none.
    #[must_use]
    pub fn of_script(script: &[u8]) -> Option<Self> {
        read(script).map(|(anchor, ..)| anchor)
    }
}

/// A candidate's registration.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Candidacy {
    /// Key and hash chain.
    pub anchor: Anchor,
    /// What voters call the candidate: lower-case letters, digits, dots and dashes.
    pub name: String,
}

impl Candidacy {
    /// Makes a candidacy; `None` for a name that is empty, too long or of other characters.
    #[must_use]
    pub fn new(anchor: Anchor, name: &str) -> Option<Self> {
        is_name(name.as_bytes()).then(|| Self {
            anchor,
            name: name.to_owned(),
        })
    }

    /// Returns the output script.
    #[must_use]
    pub fn script(&self) -> Script {
        self.anchor.registration_script(&self.name, 0)
    }

    /// Reads an output script; `None` when it is no candidacy.
    #[must_use]
    pub fn of_script(script: &[u8]) -> Option<Self> {
        let (anchor, name, _) = read(script)?;
        Self::new(anchor, std::str::from_utf8(name).ok()?)
    }
}

fn is_name(name: &[u8]) -> bool {
    let is_allowed = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-');
    (1..=MAX_CANDIDATE_NAME).contains(&name.len()) && name.iter().all(is_allowed)
}

/// Returns the commission that a registration's output script declares; 0 for any other script.
#[must_use]
pub fn commission_percent(script: &[u8]) -> u8 {
    read(script).map_or(0, |(.., percent)| percent)
}

fn tag(name: &[u8], commission_percent: u8) -> [u8; 4] {
    let [first, second, third] = COMMISSION_TAG;
    match commission_percent {
        0 if name.is_empty() => ANCHOR_TAG,
        0 => CANDIDACY_TAG,
        percent => [first, second, third, percent],
    }
}

/// Splits a registration into anchor, name and commission.
fn read(script: &[u8]) -> Option<(Anchor, &[u8], u8)> {
    let [OP_RETURN, length, data @ ..] = script else {
        return None;
    };
    if usize::from(*length) != data.len() || data.len() > FIXED_SIZE + MAX_CANDIDATE_NAME {
        return None;
    }
    let (found, data) = data.split_first_chunk::<4>()?;
    let percent = if found.starts_with(&COMMISSION_TAG) {
        found[3]
    } else {
        0
    };
    let (delegate, data) = data.split_first_chunk::<20>()?;
    let (anchor, name) = data.split_first_chunk::<32>()?;
    let anchor = Anchor {
        delegate: DelegateHash(*delegate),
        anchor: *anchor,
    };
    let is_valid =
        percent <= 100 && *found == tag(name, percent) && (name.is_empty() || is_name(name));
    is_valid.then_some((anchor, name, percent))
}
