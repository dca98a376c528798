//! The payout address of a miner or validator.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// An address, and another one that takes its place from a height on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payout {
    /// The address; empty while there is none.
    pub address: String,
    /// The address that takes its place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub later: Option<LaterPayout>,
}

/// An address that is paid from a height on; written `HEIGHT=ADDRESS`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LaterPayout {
    /// The first block that pays it.
    pub height: u32,
    /// The address.
    pub address: String,
}

impl Payout {
    /// Pays one address for ever.
    #[must_use]
    pub fn to(address: &str) -> Self {
        Self {
            address: address.to_owned(),
            later: None,
        }
    }

    /// Returns the address that the block of a height pays; empty where there is none.
    #[must_use]
    pub fn at(&self, height: u32) -> &str {
        match &self.later {
            Some(later) if height >= later.height => &later.address,
            _ => &self.address,
        }
    }

    /// Returns whether there is no address at all.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.address.is_empty() && self.later.is_none()
    }
}

impl fmt::Display for LaterPayout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.height, self.address)
    }
}

impl FromStr for LaterPayout {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let bad =
            || format!("invalid payout {text:?} (expected HEIGHT=ADDRESS, such as 1000=bcrt1q...)");
        let (height, address) = text.split_once('=').ok_or_else(bad)?;
        let height = height.parse().map_err(|_| bad())?;
        if address.is_empty() {
            return Err(bad());
        }
        Ok(Self {
            height,
            address: address.to_owned(),
        })
    }
}

impl TryFrom<String> for LaterPayout {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<LaterPayout> for String {
    fn from(later: LaterPayout) -> Self {
        later.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_later_address_is_paid_from_its_height_on() {
        let payout = Payout {
            later: Some("1501=b".parse().expect("valid")),
            ..Payout::to("a")
        };
        assert_eq!((payout.at(0), payout.at(1500)), ("a", "a"));
        assert_eq!((payout.at(1501), payout.at(u32::MAX)), ("b", "b"));
        assert_eq!(Payout::to("a").at(u32::MAX), "a");
        assert!(Payout::default().is_empty() && !payout.is_empty());
    }

    #[test]
    fn a_later_payout_is_text_with_both_parts() {
        let text = "1501=bcrt1q";
        let later: LaterPayout = text.parse().expect("valid");
        assert_eq!(later.to_string(), text);
        for bad in ["", "1501", "1501=", "=bcrt1q", "-1=bcrt1q", "1.5=bcrt1q"] {
            assert!(bad.parse::<LaterPayout>().is_err(), "{bad}");
        }
    }
}
