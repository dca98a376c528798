//! The texts that can be references.

use std::{fmt, str::FromStr};

/// The longest reference in bytes of UTF-8, as that of a SEPA transfer has 35 characters.
pub const MAX_REFERENCE_BYTES: usize = 35;

/// A valid reference. It can be printed as it is: it has one line, and no escapes or direction overrides.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference(String);

/// Why a text is not a reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ReferenceError {
    /// It has this many bytes.
    #[error("a reference must have 1 to {MAX_REFERENCE_BYTES} bytes of UTF-8, not {0}")]
    Length(usize),
    /// It has this character.
    #[error("a reference must not contain the control or invisible character U+{:04X}", u32::from(*.0))]
    Character(char),
    /// It begins or ends with a space.
    #[error("a reference must not begin or end with a space")]
    Padding,
}

impl Reference {
    /// Returns its text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Reference {
    type Err = ReferenceError;

    fn from_str(text: &str) -> Result<Self, ReferenceError> {
        if !(1..=MAX_REFERENCE_BYTES).contains(&text.len()) {
            return Err(ReferenceError::Length(text.len()));
        }
        if let Some(character) = text.chars().find(|it| is_excluded(*it)) {
            return Err(ReferenceError::Character(character));
        }
        if text.starts_with(' ') || text.ends_with(' ') {
            return Err(ReferenceError::Padding);
        }
        Ok(Self(text.to_owned()))
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns whether a character is a control, white space other than U+0020, default ignorable, or an annotation mark.
///
/// Correctness: the list is part of format version 1, so it must not follow later versions of Unicode.
fn is_excluded(character: char) -> bool {
    matches!(u32::from(character),
        0..=0x1F | 0x7F..=0xA0 | 0xAD | 0x34F | 0x61C | 0x115F..=0x1160 | 0x1680 | 0x17B4..=0x17B5 | 0x180B..=0x180F
        | 0x2000..=0x200F | 0x2028..=0x202F | 0x205F..=0x206F | 0x3000 | 0x3164 | 0xFE00..=0xFE0F | 0xFEFF | 0xFFA0
        | 0xFFF0..=0xFFFB | 0x1_BCA0..=0x1_BCA3 | 0x1_D173..=0x1_D17A | 0xE_0000..=0xE_0FFF)
}
