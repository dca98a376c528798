//! The wallet options of `bitcoind`.

use std::str::FromStr;

use bitcoin::Script;

use crate::error::{Code, Result};
use crate::json::{FromJson, Json};

/// The defaults of the wallet's methods. Fee rates are in satoshis per 1000 virtual bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WalletSettings {
    /// The default type of new addresses (`-addresstype`).
    pub address_type: AddressType,
    /// The type of change (`-changetype`).
    pub change_type: Option<AddressType>,
    /// The fee rate of payments that specify none; 0 uses the node's estimate (`-paytxfee`).
    pub pay_fee_sat_kvb: u64,
    /// The rate that replaces a lower estimate (`-fallbackfee`).
    pub fallback_fee_sat_kvb: u64,
    /// The lowest fee rate (`-mintxfee`).
    pub min_fee_sat_kvb: u64,
    /// The highest fee of one transaction, in satoshis (`-maxtxfee`).
    pub max_fee_sat: u64,
    /// The blocks within which a payment should confirm (`-txconfirmtarget`).
    pub confirm_target: u32,
    /// The unused addresses that are watched on each new descriptor (`-keypool`).
    pub keypool: Option<u32>,
    /// Whether payments signal replaceability (`-walletrbf`).
    pub is_replaceable: bool,
    /// Whether a wallet is loaded or not after a restart as it was before, unless `load_on_startup` is given.
    pub keeps_loaded: bool,
}

impl Default for WalletSettings {
    /// Returns Bitcoin Core 28's defaults.
    fn default() -> Self {
        Self {
            address_type: AddressType::Bech32,
            change_type: None,
            pay_fee_sat_kvb: 0,
            fallback_fee_sat_kvb: 0,
            min_fee_sat_kvb: 1000,
            max_fee_sat: 10_000_000,
            confirm_target: 6,
            keypool: None,
            is_replaceable: true,
            keeps_loaded: false,
        }
    }
}

/// An address type of Bitcoin Core.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressType {
    /// P2PKH.
    Legacy,
    /// P2WPKH in P2SH.
    P2shSegwit,
    /// P2WPKH.
    Bech32,
    /// P2TR.
    Bech32m,
}

impl AddressType {
    /// All types, the oldest first.
    pub(super) const ALL: [Self; 4] = [Self::Legacy, Self::P2shSegwit, Self::Bech32, Self::Bech32m];

    /// Returns Core's name of the type.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Legacy => "legacy",
            Self::P2shSegwit => "p2sh-segwit",
            Self::Bech32 => "bech32",
            Self::Bech32m => "bech32m",
        }
    }

    /// Returns the type of a script, assuming that P2SH wraps segwit.
    pub(super) fn guess(script: &Script) -> Option<Self> {
        match script.witness_version() {
            Some(bitcoin::WitnessVersion::V0) => Some(Self::Bech32),
            Some(_) => Some(Self::Bech32m),
            None if script.is_p2sh() => Some(Self::P2shSegwit),
            None => script.is_p2pkh().then_some(Self::Legacy),
        }
    }

    /// Returns the descriptor of the first account of a master key (BIP44, 49, 84, 86).
    pub(super) fn descriptor(self, master_key: &str, internal: bool) -> String {
        let key = |purpose: u32| format!("{master_key}/{purpose}h/1h/0h/{}/*", u8::from(internal));
        match self {
            Self::Legacy => format!("pkh({})", key(44)),
            Self::P2shSegwit => format!("sh(wpkh({}))", key(49)),
            Self::Bech32 => format!("wpkh({})", key(84)),
            Self::Bech32m => format!("tr({})", key(86)),
        }
    }

    /// Returns the wallet service's name of the type.
    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::Legacy => "pkh",
            Self::P2shSegwit => "sh-wpkh",
            Self::Bech32 => "wpkh",
            Self::Bech32m => "tr",
        }
    }
}

impl FromStr for AddressType {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::ALL
            .into_iter()
            .find(|kind| kind.name() == text)
            .ok_or_else(|| format!("Unknown address type '{text}'"))
    }
}

impl FromJson<'_> for AddressType {
    fn from_json(json: Json<'_>) -> Result<Self> {
        Self::from_str(&json.get::<String>()?)
            .map_err(|message| Code::INVALID_ADDRESS_OR_KEY.error(message))
    }
}
