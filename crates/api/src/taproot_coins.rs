//! The explorer's list of unspent taproot outputs: `GET /api/taproot-coins`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{AmountSat, HashHex};

/// A page of the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TaprootCoinPage {
    /// The coins. A page may be empty although more follow.
    pub items: Vec<TaprootCoin>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A confirmed, unspent taproot output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TaprootCoin {
    /// Its transaction.
    pub txid: HashHex,
    /// Its index.
    pub vout: u32,
    /// Its output key (BIP341) in hex. Consensus does not require it to be a point on the curve.
    #[schema(pattern = "^[0-9a-f]{64}$")]
    pub key: String,
    /// Its amount.
    pub amount_sat: AmountSat,
    /// The height of its block.
    pub height: u32,
}
