//! What belongs to other descriptors of the same owner, as in a JSON-RPC wallet.
//!
//! This wallet neither counts nor spends it. It only keeps a payment from looking like a deposit, and change like a recipient.

use std::{fmt, str::FromStr};

use bdk_wallet::bitcoin::{OutPoint, ScriptBuf};

use super::Wallet;

/// A coin or a change script of another descriptor. As text it is `TXID:VOUT`, or the script in hex.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sibling {
    /// An output, spent or not.
    Coin(OutPoint),
    /// A script for change.
    Change(ScriptBuf),
}

impl fmt::Display for Sibling {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Coin(coin) => write!(formatter, "{coin}"),
            Self::Change(script) => formatter.write_str(&script.to_hex_string()),
        }
    }
}

impl FromStr for Sibling {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        match text.parse() {
            Ok(coin) => Ok(Self::Coin(coin)),
            Err(_) => ScriptBuf::from_hex(text).map(Self::Change).map_err(drop),
        }
    }
}

impl Wallet {
    /// Adds coins and change scripts of the owner's other descriptors.
    pub fn add_siblings(&mut self, siblings: Vec<Sibling>) {
        self.siblings.extend(siblings);
    }

    /// Returns whether a coin or a change script was added.
    pub fn has_sibling(&self, sibling: &Sibling) -> bool {
        self.siblings.contains(sibling)
    }
}
