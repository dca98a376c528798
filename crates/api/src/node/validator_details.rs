//! The state and rewards of a validator in `GET /v1/validators`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DelegateStatus, ValidatorBody, ValidatorHistory};
use crate::AmountSat;

/// A validator or candidate, with its state and rewards.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ValidatorDetails {
    /// Its key, stake and blocks.
    #[serde(flatten)]
    pub body: ValidatorBody,
    /// Its state; nodes of earlier releases leave it out.
    state: Option<KeyState>,
    /// The name that the chain spec or `synod up` has given it. Unlike `name`, it cannot be registered or changed, so it selects this key in stake requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founder_name: Option<String>,
    /// Whether finality counts on its votes, whatever its state. If so, its validator must keep running. Absent from nodes up to 0.8.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_voter: Option<bool>,
    /// Whether it performs its duties; absent if it has none, or if the node has seen no recent sign of either.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_online: Option<bool>,
    /// Under `dpos`, the height above which its blocks count as votes again; absent unless that is above the tip, as after a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub votes_above_height: Option<u32>,
    /// The first round in which it may be elected again; only for jailed delegates.
    pub jailed_until: Option<u64>,
    /// Whether its owner has renewed it since it was jailed; only for jailed delegates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_renewed: Option<bool>,
    /// The percentage of its delegators' rewards that it keeps; 100 under stake rules version 1.
    pub commission_percent: Option<u8>,
    /// The higher commission that it has announced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_commission_percent: Option<u8>,
    /// The first block with that commission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_commission_height: Option<u32>,
    /// Whether the key or the chain spec has named its owner; absent before the stake amendment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner_proven: Option<bool>,
    /// The subsidy of its blocks among the counted slots, at the present subsidy and without fees.
    pub rewards_sat: Option<AmountSat>,
    /// What delegated stake is expected to earn in a year, in percent: from emission, stake, commission and uptime, without fees.
    pub yield_percent: Option<f64>,
    /// Its totals over the whole chain; only explorers report them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<ValidatorHistory>,
}

impl ValidatorDetails {
    /// Describes a validator without its rewards.
    #[must_use]
    pub fn new(body: ValidatorBody, state: KeyState) -> Self {
        Self {
            jailed_until: body.benched_until,
            body,
            state: Some(state),
            founder_name: None,
            is_voter: None,
            is_online: None,
            votes_above_height: None,
            is_renewed: None,
            commission_percent: None,
            next_commission_percent: None,
            next_commission_height: None,
            owner_proven: None,
            rewards_sat: None,
            yield_percent: None,
            history: None,
        }
    }

    /// Returns its state, also if an earlier release has reported it.
    #[must_use]
    pub fn state(&self) -> KeyState {
        self.state.unwrap_or(self.body.status.into())
    }
}

/// Whether a sealing key validates, and if not, why. The states that are closest to sealing come first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum KeyState {
    /// It has a seat in this epoch or round. Under `pos`, an outvoted key stays active without one while finality needs its votes.
    Active,
    /// It still has duties, although its bond is unbonded.
    Unbonding,
    /// It is about to get a seat.
    Pending,
    /// It is registered, but others have more stake.
    Standby,
    /// It has missed too many slots.
    Jailed,
    /// A disaster recovery has removed it.
    Excluded,
    /// It has equivocated.
    Slashed,
    /// It has no secret left to reveal; only its validator service reports this.
    Exhausted,
    /// No bond registers it; only its validator service reports this.
    Unregistered,
}

impl KeyState {
    /// Returns its name on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Unbonding => "unbonding",
            Self::Pending => "pending",
            Self::Standby => "standby",
            Self::Jailed => "jailed",
            Self::Excluded => "excluded",
            Self::Slashed => "slashed",
            Self::Exhausted => "exhausted",
            Self::Unregistered => "unregistered",
        }
    }
}

impl From<DelegateStatus> for KeyState {
    fn from(status: DelegateStatus) -> Self {
        match status {
            DelegateStatus::Pending => Self::Pending,
            DelegateStatus::Active => Self::Active,
            DelegateStatus::Standby => Self::Standby,
            DelegateStatus::Benched => Self::Jailed,
            DelegateStatus::Unbonding => Self::Unbonding,
            DelegateStatus::Slashed => Self::Slashed,
        }
    }
}
