//! A validator in `GET /v1/validators`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DelegateStatus, OutputRef, ValidatorHistory};
use crate::{AmountSat, HashHex, KeyHashHex};

/// A validator or candidate, with its state and rewards.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ValidatorDetails {
    /// HASH160 of `02 || X-only sealing key`.
    pub delegate: KeyHashHex,
    /// The X-only sealing key; null until it has signed something.
    pub key: Option<HashHex>,
    /// The candidate's name, if it has registered one.
    pub name: Option<String>,
    /// Superseded by `state`: a jailed validator is `benched` here, and an excluded one `standby`.
    pub status: DelegateStatus,
    /// Its rank by amount, from 1.
    pub rank: u32,
    /// Its seat in this epoch or round, from 0; null without a seat.
    pub seat: Option<u32>,
    /// HASH160 of the key that can take the registering bond back; null when that is gone.
    pub owner: Option<KeyHashHex>,
    /// The bond that registers it; null when that is gone.
    pub bond: Option<OutputRef>,
    /// The amount of that bond.
    pub bond_sat: AmountSat,
    /// Other bonded outputs for the same key.
    pub delegated_sat: AmountSat,
    /// Its weight: in this epoch's votes under `pos`, the votes for it as of the tip under `dpos`;
    /// 0 without a seat.
    pub active_sat: AmountSat,
    /// The height of the block with the registering bond.
    pub since_height: Option<u32>,
    /// Its blocks among the counted slots.
    pub sealed: u64,
    /// Its counted slots that stayed empty.
    pub missed: u64,
    /// The slot of its last block on this chain that the node remembers.
    pub last_slot: Option<u64>,
    /// The target epoch of its last vote that the node has seen; only under `pos`.
    pub last_vote_epoch: Option<u64>,
    /// Its next slot among `turns` and the rest of what is decided.
    pub next_slot: Option<u64>,
    /// Its state.
    pub state: KeyState,
    /// The name that the chain spec or `synod up` has given it. Unlike `name`, it cannot be registered or changed, so it selects this key in stake requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founder_name: Option<String>,
    /// Whether finality counts on its votes, whatever its state. If so, its validator must keep running.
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
    /// The last block of the round after which it was last jailed, also once it is free again; absent if it never was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_jailed_height: Option<u32>,
    /// Whether it is active, but about to lose its seat to keys with more stake; absent if it is not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outvoted: bool,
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
    /// What `yield_percent` would be if it missed no slot; absent unless it is active and keeps its seat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_yield_percent: Option<f64>,
    /// Its totals over the whole chain; only explorers report them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<ValidatorHistory>,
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
