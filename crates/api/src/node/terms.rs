//! Amended terms and accrued rewards: `GET /v1/amendments` and `GET /v1/reward-pool`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::{AmountSat, KeyHashHex};

/// The change of one term.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
#[non_exhaustive]
pub struct AmendedTerm {
    /// The first block with the new value.
    pub height: u32,
    /// The term as `synod-node amend --terms` takes it.
    #[schema(example = "seats=7")]
    pub term: String,
}

impl AmendedTerm {
    /// The term that `amendment_height` sets.
    pub const STAKE_HISTORY: &'static str = "stake_history=true";

    /// Describes a term that changes at `height`.
    #[must_use]
    pub fn new(height: u32, term: String) -> Self {
        Self { height, term }
    }
}

/// An amendment that this node or one of its peers has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AmendmentStatus {
    /// The height and the term.
    #[serde(flatten)]
    pub amendment: AmendedTerm,
    /// Whether the tip is below its height.
    pub is_pending: bool,
    /// Whether this node's chain spec has it.
    pub is_adopted: bool,
    /// The URLs of the connected outbound peers whose chain specs lack it.
    pub lacking_peers: Vec<String>,
}

/// The amendments that a node knows of.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct Amendments {
    /// The height of the tip.
    pub height: u32,
    /// How many peers were compared. Those that only connect to this node do not state their amendments.
    pub compared_peers: u64,
    /// The amendments, ordered by height.
    pub amendments: Vec<AmendmentStatus>,
}

/// Selects the accounts that match any of the parameters.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
#[non_exhaustive]
pub struct RewardPoolQuery {
    /// The hash of a stake owner's key: what it has earned as a delegator.
    pub owner: Option<KeyHashHex>,
    /// The hash of a validator's key: its own share and commission.
    pub delegate: Option<KeyHashHex>,
    /// The hash of a validator's key: what each of its delegators has earned with it.
    pub delegators_of: Option<KeyHashHex>,
}

/// Rewards that one validator's blocks have credited to one address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct AccruedReward {
    /// The validator.
    pub delegate: KeyHashHex,
    /// Where they will be paid.
    pub address: String,
    /// The amount so far.
    pub amount_sat: AmountSat,
    /// The first block that can pay them.
    pub due_height: u32,
}

impl AccruedReward {
    /// Describes an account.
    #[must_use]
    pub fn new(
        delegate: KeyHashHex,
        address: String,
        amount_sat: AmountSat,
        due_height: u32,
    ) -> Self {
        Self {
            delegate,
            address,
            amount_sat,
            due_height,
        }
    }
}

/// Rewards that are earned and not yet paid.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct RewardPool {
    /// The height of the tip.
    pub height: u32,
    /// The blocks after which a reward is paid; null while each block pays its own.
    pub interval_blocks: Option<u32>,
    /// All accrued rewards. They are part of the supply, but not of the UTXO set.
    pub balance_sat: AmountSat,
    /// The total of `accounts`.
    pub accrued_sat: AmountSat,
    /// The selected accounts, the next to be paid first.
    pub accounts: Vec<AccruedReward>,
}
