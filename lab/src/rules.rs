//! The stake rules of a simulated network.

use std::fmt;

use synod_chainspec::{ChainSpec, Rewards, StakeSettings};
use synod_testkit::SealedSpec;

/// The stake rules of a run, oldest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Rules {
    /// A rules version without any terms.
    Version(u32),
    /// Those of a new network of `synod up`: the latest version, and every term that protects it.
    Current,
}

impl Rules {
    /// Reads `current`, or the number of a version.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(version @ 1..=StakeSettings::LATEST_RULES) => Ok(Self::Version(version)),
            _ if text == "current" => Ok(Self::Current),
            _ => Err("expected current, 1, 2 or 3".to_owned()),
        }
    }

    /// Returns the chain spec with these rules.
    pub(crate) fn spec(self, mut sealed: SealedSpec) -> ChainSpec {
        let version = match self {
            Self::Version(version) => version,
            Self::Current => StakeSettings::LATEST_RULES,
        };
        sealed.settings = format!("rules_version = {version}\n{}", sealed.settings);
        match self {
            Self::Version(_) => sealed.spec(),
            Self::Current => sealed
                .spec()
                .founded(&[], Rewards::EachBlock)
                .expect("the latest rules take all recommended terms"),
        }
    }
}

impl fmt::Display for Rules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Version(version) => write!(f, "{version}"),
            Self::Current => write!(f, "current"),
        }
    }
}
