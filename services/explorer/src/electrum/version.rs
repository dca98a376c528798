//! Protocol versions and their negotiation.

use std::fmt;

use serde::Deserialize;

/// A version: major, minor, patch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Version([u32; 3]);

impl Version {
    pub(super) const MIN: Self = Self([1, 4, 0]);
    pub(super) const V1_6: Self = Self([1, 6, 0]);
    pub(super) const MAX: Self = Self::V1_6;
    /// The newest first. There is no version 1.5.
    const SUPPORTED: [Self; 4] = [Self::V1_6, Self([1, 4, 2]), Self([1, 4, 1]), Self::MIN];
}

impl TryFrom<String> for Version {
    type Error = std::num::ParseIntError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut numbers = [0; 3];
        for (number, part) in numbers.iter_mut().zip(text.split('.')) {
            *number = part.parse()?;
        }
        Ok(Self(numbers))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            [major, minor, 0] => write!(f, "{major}.{minor}"),
            [major, minor, patch] => write!(f, "{major}.{minor}.{patch}"),
        }
    }
}

/// The versions that a client speaks.
#[derive(Clone, Copy, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a version such as \"1.4\", or a pair of them"
)]
pub(super) enum Requested {
    Exactly(Version),
    Between(Version, Version),
}

impl Requested {
    /// Returns the newest version that both sides speak.
    pub(super) fn negotiate(self) -> Option<Version> {
        let range = match self {
            Self::Exactly(version) => version..=version,
            Self::Between(min, max) => min..=max,
        };
        Version::SUPPORTED.into_iter().find(|it| range.contains(it))
    }
}
