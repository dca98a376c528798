//! Parameters of the chain spec: `GET /v1/chain/parameters`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Parameters of the chain spec.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ChainParameters {
    /// The difficulty adjustment schedule; null where the difficulty is constant.
    pub retarget: Option<Retarget>,
    /// The name of the coin, which is 100,000,000 satoshis; absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ticker: Option<String>,
    /// The lowest fee rate that nodes relay and put into blocks, in satoshis per 1000 virtual bytes; absent if the chain spec
    /// sets none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_fee_sat_kvb: Option<u32>,
    /// The first height with the stake amendment: 0 under stake rules version 3, absent if it is not adopted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amendment_height: Option<u32>,
    /// The amended terms, past and pending, ordered by height; absent without any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub amendments: Vec<super::AmendedTerm>,
    /// The first block whose reward accrues in the pool; absent if each block pays its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reward_pool_height: Option<u32>,
    /// Whether blocks pay delegators, which they do from stake rules version 2 on; absent without stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shares_rewards: Option<bool>,
    /// The height of the last block before the first slot; absent without stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap_height: Option<u32>,
    /// The height that seals state as signed since a recovery from lost `dpos` blocks; absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signed_height: Option<u32>,
    /// The hardest target of a development network, whose miners keep the block time by waiting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hardest_bits: Option<crate::hex::BitsHex>,
    /// The first balances, allocation and emission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuance: Option<super::Issuance>,
    /// The longest `OP_RETURN` script that this node relays, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_data_bytes: Option<u32>,
    /// Whether the network accepts only members and listed followers as peers, and no foreign web origin; absent if it is open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_closed: bool,
    /// Whether blocks are made only on request, as under `synod up --mine manual`; absent if they come by themselves.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_manual: bool,
}

/// A difficulty adjustment schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Retarget {
    /// Blocks between two adjustments.
    pub interval: u32,
    /// The target time between two blocks, in seconds.
    pub spacing_s: u32,
}
