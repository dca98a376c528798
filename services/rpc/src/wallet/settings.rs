//! The wallet options of `bitcoind`.

use std::str::FromStr;

/// The defaults of the wallet's methods. Fee rates are in satoshis per 1000 virtual bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WalletSettings {
    /// The addresses of new wallets (`-addresstype`).
    pub address_type: AddressType,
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
            pay_fee_sat_kvb: 0,
            fallback_fee_sat_kvb: 0,
            min_fee_sat_kvb: 1000,
            max_fee_sat: 10_000_000,
            confirm_target: 6,
            is_replaceable: true,
            keeps_loaded: false,
        }
    }
}

/// An address type of Bitcoin Core. A wallet has addresses of one type.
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
        match text {
            "legacy" => Ok(Self::Legacy),
            "p2sh-segwit" => Ok(Self::P2shSegwit),
            "bech32" => Ok(Self::Bech32),
            "bech32m" => Ok(Self::Bech32m),
            _ => Err(format!("Unknown address type '{text}'")),
        }
    }
}
