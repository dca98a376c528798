//! Coins: those that a block spent, and a scan of the UTXO set.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::BlockRef;
use crate::{AmountSat, HashHex, HexBytes};

/// The most coins that one scan returns.
pub const MAX_SCANNED_COINS: usize = 100_000;

/// An output as the UTXO set has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UtxoBody {
    /// Its value.
    pub value_sat: AmountSat,
    /// The script that locks it.
    pub script_pubkey: HexBytes,
    /// The height of the block that created it.
    pub height: u32,
    /// True when a coinbase transaction created it.
    pub is_coinbase: bool,
}

/// The coins that a block spent: `GET /v1/blocks/{hash}/spent`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SpentCoins {
    /// One for each input of the block, in order, without the coinbase transaction's.
    pub coins: Vec<UtxoBody>,
}

/// What to search the UTXO set for: `POST /v1/outputs/scan`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"scripts": ["0014751e76e8199196d454941c45d1b3a323f1433bd6"]}))]
pub struct ScanCoins {
    /// Locking scripts.
    pub scripts: Vec<HexBytes>,
}

/// The result of a scan of the UTXO set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CoinScan {
    /// The tip whose UTXO set was scanned.
    pub tip: BlockRef,
    /// The number of coins in that set.
    pub scanned: u64,
    /// The coins with one of the scripts.
    pub coins: Vec<ScannedCoin>,
}

/// A coin that a scan found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScannedCoin {
    /// The transaction that created it.
    pub txid: HashHex,
    /// Its index there.
    pub vout: u32,
    /// The block of that transaction.
    pub block_hash: HashHex,
    /// The coin.
    pub coin: UtxoBody,
}

/// The size and hash of the UTXO set: `GET /v1/outputs/stats`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct UtxoSetStats {
    /// The tip whose UTXO set was measured.
    pub tip: BlockRef,
    /// Bitcoin Core's `hash_serialized_3` of the coins, or on request their MuHash3072.
    pub hash: HashHex,
    /// The sum of the coins.
    pub total_sat: AmountSat,
    /// The number of coins.
    pub coins: u64,
    /// The number of transactions with an unspent output.
    pub transactions: u64,
    /// The total length of the coins' scripts.
    pub script_bytes: u64,
    /// The total length of the stored keys and values, without the database's overhead.
    pub stored_bytes: u64,
}

impl UtxoSetStats {
    /// Returns statistics whose counts are zero.
    #[must_use]
    pub fn new(tip: BlockRef, hash: HashHex, total_sat: AmountSat) -> Self {
        Self {
            tip,
            hash,
            total_sat,
            coins: 0,
            transactions: 0,
            script_bytes: 0,
            stored_bytes: 0,
        }
    }
}
