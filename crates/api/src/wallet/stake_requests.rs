//! Requests for stake operations.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DelegateStake, PsbtBody, WithdrawStake};
use crate::AmountSat;

/// Registers a validator or candidate.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BondStake)]
pub struct BondRequest {
    /// The amount, at least the network's `min_bond_sat`.
    pub amount_sat: AmountSat,
    /// The sealing key (64 hex digits) or its hash (40), as `synod-validator key new` prints them.
    pub delegate: String,
    /// The anchor of the key's hash chain (64 hex digits), as `synod-validator key new` prints it.
    pub anchor: String,
    /// The candidate's name, under `dpos`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The percentage of its delegators' rewards that the validator keeps; requires stake rules version 2.
    #[schema(maximum = 100)]
    #[serde(default)]
    pub commission_percent: u8,
    /// The proof that the key accepts this wallet as its owner (192 hex digits), from `synod-validator key prove`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

impl BondRequest {
    /// Bonds an amount to a key, without a commission.
    #[must_use]
    pub fn new(delegate: &str, anchor: &str, amount_sat: AmountSat) -> Self {
        Self {
            delegate: delegate.to_owned(),
            anchor: anchor.to_owned(),
            amount_sat,
            ..Self::default()
        }
    }
}

/// Starts the unbonding period. Exactly one of `outputs` and `delegate` is required.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UnbondStake)]
pub struct UnbondRequest {
    /// Stake outputs as `TXID:VOUT`, all of one delegate.
    #[schema(max_items = 100)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outputs: Vec<String>,
    /// Selects all of the wallet's stake with this sealing key or hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<String>,
    /// How much of it is unbonded; all, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_sat: Option<AmountSat>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Moves delegations or votes. Exactly one of `outputs` and `from` is required.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RedelegateStake {
    /// Delegations or votes as `TXID:VOUT`.
    #[schema(max_items = 100)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outputs: Vec<String>,
    /// Selects all of the wallet's delegations to this sealing key or hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The new sealing key or its hash.
    pub delegate: String,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Registers a key again; what is absent stays as it was.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RenewStake {
    /// The registration as `TXID:1`; the wallet's only one, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registration: Option<String>,
    /// The new anchor of the key's hash chain (64 hex digits).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anchor: Option<String>,
    /// The new name, under `dpos`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The new commission.
    #[schema(maximum = 100)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commission_percent: Option<u8>,
    /// The proof that the key accepts this wallet as its owner (192 hex digits), from `synod-validator key prove`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fee_rate_sat_vb: Option<f64>,
}

/// Exactly one operation, with the body of its own route.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CreateStakePsbts {
    /// Registers a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bond: Option<BondRequest>,
    /// Delegates coins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<DelegateStake>,
    /// Moves delegations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redelegate: Option<RedelegateStake>,
    /// Unbonds stake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unbond: Option<UnbondRequest>,
    /// Registers a key again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renew: Option<RenewStake>,
    /// Withdraws stake and rewards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withdraw: Option<WithdrawStake>,
}

/// The PSBTs of a stake operation.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct StakePsbts {
    /// One PSBT, or for a withdrawal as many as it takes.
    pub psbts: Vec<PsbtBody>,
}

impl StakePsbts {
    /// Lists PSBTs.
    #[must_use]
    pub fn new(psbts: Vec<PsbtBody>) -> Self {
        Self { psbts }
    }
}
