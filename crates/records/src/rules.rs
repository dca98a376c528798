//! Whether a payload takes effect.

use crate::{Payload, Version};

/// Who may change a store, as output scripts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Access {
    /// The author of its creation.
    pub owner: Vec<u8>,
    /// Those who may write besides the owner.
    pub writers: Vec<Vec<u8>>,
}

impl Access {
    /// Returns whether an author may change keys.
    #[must_use]
    pub fn may_write(&self, author: &[u8]) -> bool {
        self.owner == author || self.writers.iter().any(|writer| writer == author)
    }
}

/// What became of a payload. Only an applied one changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// It took effect.
    Applied,
    /// A condition did not hold.
    Conflict,
    /// Its author is not a writer, or for a change of writers not the owner.
    Unauthorized,
    /// Its store does not exist.
    NoStore,
    /// The store that it creates exists.
    StoreExists,
}

impl Payload {
    /// Decides on the payload, given the state before its transaction: its store, if that exists, and the version of each
    /// key in [`Payload::conditions`], which is `None` for an absent key.
    pub fn outcome(
        &self,
        author: &[u8],
        store: Option<&Access>,
        mut version_of: impl FnMut(&str) -> Option<Version>,
    ) -> Outcome {
        match (self, store) {
            (Self::Marker, _) | (Self::Create { .. }, None) => Outcome::Applied,
            (Self::Create { .. }, Some(_)) => Outcome::StoreExists,
            (_, None) => Outcome::NoStore,
            (Self::SetWriters { .. }, Some(store)) if store.owner == author => Outcome::Applied,
            (Self::Batch { conditions, .. }, Some(store)) if store.may_write(author) => {
                if conditions
                    .iter()
                    .all(|it| version_of(&it.key) == it.version)
                {
                    Outcome::Applied
                } else {
                    Outcome::Conflict
                }
            }
            (_, Some(_)) => Outcome::Unauthorized,
        }
    }
}
