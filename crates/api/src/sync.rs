//! Wallet synchronization: `GET /api/state`, `POST /api/scripthashes/sync` of the explorer.
//!
//! One request names the scripts of a wallet and the blocks that it knows, and the response has what is new.
//! Its cost follows from the wallet's own transactions, not from the length of the chain.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::node::BlockRef;
use crate::{HashHex, HexBytes};

/// The most scripts of one request.
pub const MAX_SCRIPTS: usize = 20_000;
/// The most blocks and the most transactions that a request names as known.
pub const MAX_KNOWN: usize = 10_000;
/// The longest time in milliseconds that a request for the state waits for another one.
pub const MAX_STATE_WAIT_MS: u64 = 60_000;

/// Whether `GET /api/state` waits for another state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct StateQuery {
    /// The state that the caller has: the response is sent as soon as there is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// How long to wait for that in milliseconds, 60000 at most; then the same state is returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(maximum = 60_000)]
    pub wait_ms: Option<u64>,
}

/// The explorer's current state: `GET /api/state`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ExplorerState {
    /// An opaque token that changes whenever the chain or the mempool does.
    #[schema(max_length = 200)]
    pub state: String,
}

/// Requests what is new on the scripts of a wallet: `POST /api/scripthashes/sync`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"scripthashes": ["0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"]})))]
pub struct SyncRequest {
    /// SHA-256 of each script, as in `/scripthash/{hash}`.
    #[schema(max_items = 20000)]
    pub scripthashes: Vec<HashHex>,
    /// Blocks that the caller knows, in any order; the last ones and some further back are enough. Without any,
    /// the response begins at the first block.
    #[serde(default)]
    #[schema(max_items = 10000)]
    pub known_blocks: Vec<BlockRef>,
    /// Unconfirmed transactions whose bytes the caller has.
    #[serde(default)]
    #[schema(max_items = 10000)]
    pub known_txids: Vec<HashHex>,
}

/// A block as a wallet needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncBlock {
    /// Its height.
    pub height: u32,
    /// Its hash.
    pub hash: HashHex,
    /// Its time in Unix seconds.
    pub time: u32,
}

/// A confirmed transaction that touches one of the scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfirmedTransaction {
    /// The block that contains it.
    pub block: SyncBlock,
    /// Its bytes.
    pub raw: HexBytes,
}

/// An unconfirmed transaction that touches one of the scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PendingTransaction {
    /// Its id.
    pub txid: HashHex,
    /// Its bytes; absent when the caller has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raw: Option<HexBytes>,
}

/// New activity on the requested scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SyncAnswer {
    /// The state that this response shows, as in `GET /api/state`.
    pub state: String,
    /// The highest of the known blocks that is on the chain; what the caller knows above it is no longer true.
    /// Absent when none is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub common: Option<BlockRef>,
    /// All confirmed transactions of the scripts above `common` up to `covered`, in the order of the chain.
    pub confirmed: Vec<ConfirmedTransaction>,
    /// The last block that this response covers. Below the tip the caller sends another request and
    /// names this block as known.
    pub covered: SyncBlock,
    /// The tip of the chain.
    pub tip: SyncBlock,
    /// Confirmations that a coinbase output needs before the next block may spend it; absent while the explorer waits for
    /// its node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coinbase_maturity: Option<u32>,
    /// All transactions of the mempool that touch the scripts, parents before children; empty below the tip.
    pub pending: Vec<PendingTransaction>,
}
