//! An explorer's view of a network's stake: `GET /api/stake`, `GET /v1/rewards/{owner}`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::AmountSat;
use crate::node::{OutputRef, StakeTerms};

/// The engine and its terms of stake, as wallets need them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StakeStatus {
    /// The engine: `pow`, `pos` or `dpos`.
    pub engine: String,
    /// The height of the last final block; null where none is known to be.
    pub final_height: Option<u32>,
    /// The terms; null under an engine without stake.
    pub terms: Option<StakeTerms>,
}

/// What a stake owner has received as a delegator, together with the remainders of its slashed stake.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct OwnerRewards {
    /// The sum of all outputs.
    pub received_sat: AmountSat,
    /// The part that is not withdrawn yet.
    pub unspent_sat: AmountSat,
    /// What it has earned beyond that, on a network whose rewards accrue; absent if the node does not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accrued_sat: Option<AmountSat>,
    /// The first block that can pay some of the accrued rewards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accrued_due_height: Option<u32>,
    /// The oldest 100 confirmed outputs that are not withdrawn yet.
    pub oldest: Vec<RewardOutput>,
}

/// An output that pays a delegator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RewardOutput {
    /// The output.
    pub output: OutputRef,
    /// The height of its block.
    pub height: u32,
}

impl RewardOutput {
    /// Describes a confirmed output.
    #[must_use]
    pub fn new(output: OutputRef, height: u32) -> Self {
        Self { output, height }
    }
}
