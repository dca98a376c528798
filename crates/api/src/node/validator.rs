//! Validators: `GET /v1/validators`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::{BlockRef, ValidatorDetails};
use crate::{AmountSat, KeyHashHex};

/// The code of the problem document that routes of stake return with 409 under an engine
/// without stake.
pub const NO_STAKE: &str = "engine-without-stake";
/// The code of the problem document that routes of finality return with 409 under an engine
/// whose blocks are never final.
pub const NO_FINALITY_ENGINE: &str = "engine-without-finality";
/// The most validators of one page.
pub const MAX_VALIDATORS_PAGE: u32 = 500;
/// The slots past over which `sealed` and `missed` are counted, at most.
pub const COUNTED_SLOTS: u64 = 1024;
/// The most slots to come that one response names.
pub const MAX_TURNS: usize = 256;

/// The query of `GET /v1/validators`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ValidatorsQuery {
    /// The `next_cursor` of the page before.
    #[serde(default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// The number of results, 50 by default, 500 at most.
    #[serde(default)]
    #[serde(skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 500)]
    pub limit: Option<u32>,
}

/// The validators (candidates under `dpos`) as of a block, the greatest amounts first, of equal
/// ones the smaller delegate hash.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ValidatorPage {
    /// The engine: `pos` or `dpos`.
    pub engine: String,
    /// The tip that all of this is as of.
    pub tip: BlockRef,
    /// The slot that is under way by the node's clock; 0 before the first.
    pub slot: u64,
    /// The epoch (`pos`) or round (`dpos`) of that slot.
    pub epoch: u64,
    /// The time T0 from which slots count, in Unix seconds: slot n begins at
    /// `start_time + n * slot_s`.
    pub start_time: u32,
    /// Seconds of a slot.
    pub slot_s: u32,
    /// Slots of an epoch or round.
    pub epoch_slots: u64,
    /// The most validators of an epoch, or the seats of a round.
    pub seats: u32,
    /// The slots before the tip's, and its own, over which `sealed` and `missed` are counted:
    /// fewer than 1024 while the chain is young.
    pub counted_slots: u64,
    /// Sums over all validators, not only those of this page.
    pub totals: StakeTotals,
    /// The next slots and the validators assigned to them, as far as that is decided; 256 at most.
    pub turns: Vec<Turn>,
    /// The validators of this page.
    pub validators: Vec<ValidatorDetails>,
    /// The `cursor` of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// Sums over all validators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StakeTotals {
    /// Validators that are listed.
    pub validators: u64,
    /// All bonded outputs that count: bonds and, under `dpos`, votes.
    pub bonded_sat: AmountSat,
    /// The weight of those that are active in this epoch or round.
    pub active_sat: AmountSat,
    /// The coins issued so far, including the `burned_sat` of `GET /v1/state`.
    pub supply_sat: AmountSat,
    /// The share of the supply that is bonded, in millionths, rounded down.
    pub turnout_ppm: u32,
}

/// A slot and the validator assigned to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Turn {
    /// The slot.
    pub slot: u64,
    /// When it begins, in Unix seconds.
    pub time: u32,
    /// The validator assigned to it.
    pub delegate: KeyHashHex,
}

/// The current status of a validator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ValidatorStanding)]
pub enum DelegateStatus {
    /// It is registered; its first epoch or round with a seat is decided by a later block.
    Pending,
    /// It has a seat in this epoch or round, or finality still needs its votes.
    Active,
    /// It is registered, but others have more stake.
    Standby,
    /// It is jailed for missing too many slots.
    Benched,
    /// It still has a seat, and its bond has been taken back.
    Unbonding,
    /// Evidence proved it guilty; it never seals again.
    Slashed,
}

impl DelegateStatus {
    /// Returns its name on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Active => "active",
            Self::Standby => "standby",
            Self::Benched => "benched",
            Self::Unbonding => "unbonding",
            Self::Slashed => "slashed",
        }
    }
}
