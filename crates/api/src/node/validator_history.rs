//! What validators did in the past: `GET /v1/missed-slots`, and the totals of an explorer.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{BlockRef, Turn};

/// The recent slots without a block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct MissedSlots {
    /// The block whose chain lacks them.
    pub tip: BlockRef,
    /// The slots with their validators, oldest first.
    pub items: Vec<Turn>,
}

impl MissedSlots {
    /// Lists the missed slots below a block.
    #[must_use]
    pub fn new(tip: BlockRef, items: Vec<Turn>) -> Self {
        Self { tip, items }
    }
}

/// A validator's totals over the whole chain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ValidatorHistory {
    /// Whether it performs its duties; null if it has none, or has had none yet.
    pub is_online: Option<bool>,
    /// Its blocks.
    pub blocks: u64,
    /// Its slots without a block.
    pub missed_slots: u64,
    /// Those since its last block.
    pub missed_in_a_row: u64,
    /// The slot of its last block.
    pub last_slot: Option<u64>,
    /// The last slot that it missed.
    pub last_missed_slot: Option<u64>,
    /// What its blocks paid, with fees.
    pub rewards_sat: u64,
    /// The part of that which went to delegators.
    pub shared_sat: u64,
    /// What its blocks paid in the 24 hours up to the tip, with fees and the delegators' shares.
    #[serde(default)]
    pub income_1d_sat: u64,
    /// The same for 7 days.
    #[serde(default)]
    pub income_7d_sat: u64,
    /// The same for 31 days.
    #[serde(default)]
    pub income_31d_sat: u64,
}
