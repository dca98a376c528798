//! Routes that exist with `--dev` only.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::HashHex;

/// The most blocks of one `POST /dev/v1/mine`.
pub const MAX_DEV_BLOCKS: u32 = 10_000;

/// Mines at once: `POST /dev/v1/mine`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"blocks": 1, "payout": "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"})))]
pub struct DevMine {
    /// How many blocks, 1 to 10000.
    #[schema(minimum = 1, maximum = 10_000)]
    pub blocks: u32,
    /// The address that they pay.
    pub payout: String,
}

/// The blocks mined.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DevMined {
    /// Their hashes by ascending height.
    pub blocks: Vec<HashHex>,
}

/// Sets the node's clock: `POST /dev/v1/time`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"unix": null})))]
pub struct DevTime {
    /// The time in Unix seconds from now on; null for the real clock.
    pub unix: Option<u32>,
}

/// The node's clock: `GET /dev/v1/time`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DevClock {
    /// Its time in Unix seconds.
    pub unix: u32,
    /// True while it is stopped at a set time.
    pub is_fixed: bool,
}

/// The end of a slot: `POST /dev/v1/slot`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DevSlot {
    /// The time of the node's clock in Unix seconds.
    pub unix: u32,
    /// True while the clock is stopped at a set time.
    pub is_fixed: bool,
    /// The height of the node's chain.
    pub height: u32,
}

/// Names a block: `POST /dev/v1/chain/invalidate` and `/reconsider`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DevHash {
    /// The block's hash.
    pub hash: HashHex,
}

/// A time to move the clock forward to: `POST /dev/v1/time/forward` and `/dev/v1/slot`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"unix": 1_767_225_600})))]
pub struct DevForward {
    /// The time in Unix seconds.
    pub unix: u32,
}

/// The height up to which members decide on blocks: `POST /dev/v1/decide`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"height": 145})))]
pub struct DevDecide {
    /// The height of the last block.
    pub height: u32,
}
