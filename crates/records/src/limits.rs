//! The limits of the format. A payload that exceeds one is neither written nor read.

use std::collections::BTreeSet;

use crate::Payload;

/// The longest name of a store, in characters.
pub const MAX_NAME_LENGTH: usize = 64;
/// The longest key, in bytes.
pub const MAX_KEY_BYTES: usize = 256;
/// The longest value, in bytes.
pub const MAX_VALUE_BYTES: usize = 65_536;
/// The most changes of a batch, and the most conditions.
pub const MAX_CHANGES: usize = 1000;
/// The most writers of a store, besides its owner.
pub const MAX_WRITERS: usize = 100;
/// The longest output script of a writer, in bytes: that of the longest witness program.
pub const MAX_WRITER_BYTES: usize = 42;
/// The longest payload, in bytes. It leaves room for inputs in a transaction that nodes relay (100,000 vB).
pub const MAX_PAYLOAD_BYTES: usize = 90_000;

/// Why a payload cannot be written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LimitError {
    /// The name of the store is not allowed.
    #[error(
        "a store's name has 1 to {MAX_NAME_LENGTH} characters from a-z, 0-9, `-` and `_`, and begins with a letter or digit"
    )]
    Name,
    /// A key has this many bytes.
    #[error("a key has 1 to {MAX_KEY_BYTES} bytes of UTF-8, not {0}")]
    Key(usize),
    /// A value has this many bytes.
    #[error("a value has at most {MAX_VALUE_BYTES} bytes, not {0}")]
    Value(usize),
    /// A batch has no change, or too many changes or conditions.
    #[error("a batch has 1 to {MAX_CHANGES} changes and at most {MAX_CHANGES} conditions")]
    Changes,
    /// A batch changes this key twice.
    #[error("the batch changes the key {0:?} twice")]
    RepeatedKey(String),
    /// There are too many writers, or a script is no address.
    #[error("a store has at most {MAX_WRITERS} writers, each of them an address")]
    Writers,
    /// The payload has this many bytes.
    #[error("the batch has {0} bytes, and at most {MAX_PAYLOAD_BYTES} fit a transaction; split it")]
    Size(usize),
}

/// Checks the name of a store.
///
/// # Errors
/// [`LimitError::Name`].
pub fn check_name(name: &str) -> Result<(), LimitError> {
    let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    let is_valid = (1..=MAX_NAME_LENGTH).contains(&name.len())
        && name.bytes().all(is_allowed)
        && !name.starts_with(['-', '_']);
    is_valid.then_some(()).ok_or(LimitError::Name)
}

/// Checks the length of a key.
///
/// # Errors
/// [`LimitError::Key`].
pub fn check_key(key: &str) -> Result<(), LimitError> {
    let is_valid = (1..=MAX_KEY_BYTES).contains(&key.len());
    is_valid.then_some(()).ok_or(LimitError::Key(key.len()))
}

impl Payload {
    /// Checks every limit but the size of the whole.
    pub(crate) fn check(&self) -> Result<(), LimitError> {
        self.store().map_or(Ok(()), check_name)?;
        match self {
            Self::Marker => Ok(()),
            Self::Create { writers, .. } | Self::SetWriters { writers, .. } => {
                let fits = |script: &Vec<u8>| (1..=MAX_WRITER_BYTES).contains(&script.len());
                let is_valid = writers.len() <= MAX_WRITERS && writers.iter().all(fits);
                is_valid.then_some(()).ok_or(LimitError::Writers)
            }
            Self::Batch {
                conditions,
                changes,
                ..
            } => {
                if !(1..=MAX_CHANGES).contains(&changes.len()) || conditions.len() > MAX_CHANGES {
                    return Err(LimitError::Changes);
                }
                let mut keys = BTreeSet::new();
                for change in changes {
                    check_key(&change.key)?;
                    let bytes = change.value.as_ref().map_or(0, String::len);
                    if bytes > MAX_VALUE_BYTES {
                        return Err(LimitError::Value(bytes));
                    }
                    if !keys.insert(&change.key) {
                        return Err(LimitError::RepeatedKey(change.key.clone()));
                    }
                }
                conditions.iter().try_for_each(|it| check_key(&it.key))
            }
        }
    }
}
