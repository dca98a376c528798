//! The node's progress and settings: `GET /v1/node`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ChainStatus;

/// The node's progress and settings.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeStatus {
    /// How many blocks the valid headers with the most work are ahead of the tip.
    pub headers_ahead: u32,
    /// How many blocks the transaction index is behind the tip.
    pub transaction_index_behind: u32,
    /// The size of the database with its write-ahead log, in bytes.
    pub database_bytes: u64,
    /// The lowest fee rate that the mempool ever accepts, in satoshis per 1000 virtual bytes.
    pub min_relay_fee_sat_kvb: u64,
    /// True when transactions that do not signal BIP125 can be replaced too.
    pub has_full_rbf: bool,
    /// The first blocks that soft forks apply to.
    pub activations: ActivationHeights,
    /// The response of `GET /v1/chain`, with `?chain=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chain: Option<ChainStatus>,
}

/// The heights from which soft forks apply. Taproot always applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ActivationHeights {
    /// The height in the coinbase.
    pub bip34: u32,
    /// `OP_CHECKLOCKTIMEVERIFY`.
    pub bip65: u32,
    /// Strict DER signatures.
    pub bip66: u32,
    /// Relative lock times.
    pub csv: u32,
    /// Segregated witness.
    pub segwit: u32,
}
