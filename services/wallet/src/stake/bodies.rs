//! The bodies of stake requests. `BondStake` and `UnbondStake` of `synod_api` are exhaustive, and so cannot gain fields.

use serde::Deserialize;
use synod_api::{
    AmountSat,
    wallet::{DelegateStake, WithdrawStake},
};
use synod_service::ApiError;
use synod_wallet_core::bitcoin::Amount;
use synod_wallet_hot::staking::{
    Renewal, Selection, StakeRequest, parse_delegate, parse_registration,
};
use utoipa::ToSchema;

use super::refusal;
use crate::{coins::outpoints, problems::StakeProblem};

/// A parsed body.
pub(crate) struct Operation {
    pub(crate) request: StakeRequest,
    pub(crate) fee_rate_sat_vb: Option<f64>,
}

/// A body that describes one stake operation.
pub(crate) trait StakeBody {
    fn parse(self) -> Result<Operation, ApiError>;
}

/// Registers a validator or candidate.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BondStake {
    /// The amount, at least the network's `min_bond_sat`.
    amount_sat: AmountSat,
    /// The sealing key (64 hex digits) or its hash (40), as `synod-validator key new` prints them.
    delegate: String,
    /// The anchor of the key's hash chain (64 hex digits), as `synod-validator key new` prints it.
    anchor: String,
    /// The candidate's name, under `dpos`.
    name: Option<String>,
    /// The percentage of its delegators' rewards that the validator keeps; requires stake rules version 2.
    #[serde(default)]
    #[schema(maximum = 100)]
    commission_percent: u8,
    /// The proof that the key accepts this wallet as its owner (192 hex digits), from `synod-validator key prove`.
    proof: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    fee_rate_sat_vb: Option<f64>,
}

/// Starts the unbonding period. Exactly one of `outputs` and `delegate` is required.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnbondStake {
    /// Stake outputs as `TXID:VOUT`, all of one delegate.
    #[serde(default)]
    #[schema(max_items = 100)]
    outputs: Vec<String>,
    /// Selects all of the wallet's stake with this sealing key or hash.
    delegate: Option<String>,
    /// How much of it is unbonded; all, when absent.
    amount_sat: Option<AmountSat>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    fee_rate_sat_vb: Option<f64>,
}

/// Moves delegations or votes. Exactly one of `outputs` and `from` is required.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RedelegateStake {
    /// Delegations or votes as `TXID:VOUT`.
    #[serde(default)]
    #[schema(max_items = 100)]
    outputs: Vec<String>,
    /// Selects all of the wallet's delegations to this sealing key or hash.
    from: Option<String>,
    /// The new sealing key or its hash.
    delegate: String,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    fee_rate_sat_vb: Option<f64>,
}

/// Registers a key again; what is absent stays as it was.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RenewStake {
    /// The registration as `TXID:1`; the wallet's only one, when absent.
    registration: Option<String>,
    /// The new anchor of the key's hash chain (64 hex digits).
    anchor: Option<String>,
    /// The new name, under `dpos`.
    name: Option<String>,
    /// The new commission.
    #[schema(maximum = 100)]
    commission_percent: Option<u8>,
    /// The proof that the key accepts this wallet as its owner (192 hex digits), from `synod-validator key prove`.
    proof: Option<String>,
    /// The fee rate in sat/vB; the network's estimate, when absent.
    fee_rate_sat_vb: Option<f64>,
}

/// Exactly one operation, with the body of its own route.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreateStakePsbts {
    /// Registers a key.
    bond: Option<BondStake>,
    /// Delegates coins.
    delegate: Option<DelegateStake>,
    /// Moves delegations.
    redelegate: Option<RedelegateStake>,
    /// Unbonds stake.
    unbond: Option<UnbondStake>,
    /// Registers a key again.
    renew: Option<RenewStake>,
    /// Withdraws stake and rewards.
    withdraw: Option<WithdrawStake>,
}

impl StakeBody for BondStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let key = parse_registration(
            &self.delegate,
            &self.anchor,
            self.name.as_deref(),
            self.commission_percent,
            self.proof.as_deref(),
        );
        let request = StakeRequest::Bond(key.map_err(refusal)?, amount(self.amount_sat));
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for DelegateStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let delegate = parse_delegate(&self.delegate).map_err(refusal)?;
        let request = StakeRequest::Delegate(delegate, amount(self.amount_sat));
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for RedelegateStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let stake = selection(&self.outputs, self.from.as_deref(), "from")?;
        let request =
            StakeRequest::Redelegate(stake, parse_delegate(&self.delegate).map_err(refusal)?);
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for UnbondStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let stake = selection(&self.outputs, self.delegate.as_deref(), "delegate")?;
        let request = StakeRequest::Unbond(stake, self.amount_sat.map(amount));
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for RenewStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let request = StakeRequest::Renew(Renewal {
            registration: outpoints(self.registration.as_slice())?.pop(),
            anchor: self.anchor,
            name: self.name,
            commission: self.commission_percent,
            proof: self.proof,
        });
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for WithdrawStake {
    fn parse(self) -> Result<Operation, ApiError> {
        let request = StakeRequest::Withdraw(outpoints(&self.outputs)?);
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for CreateStakePsbts {
    fn parse(self) -> Result<Operation, ApiError> {
        let all = [
            self.bond.map(StakeBody::parse),
            self.delegate.map(StakeBody::parse),
            self.redelegate.map(StakeBody::parse),
            self.unbond.map(StakeBody::parse),
            self.renew.map(StakeBody::parse),
            self.withdraw.map(StakeBody::parse),
        ];
        let mut given = all.into_iter().flatten();
        let detail = "Give exactly one of `bond`, `delegate`, `redelegate`, `unbond`, `renew` and `withdraw`.";
        match (given.next(), given.next()) {
            (Some(operation), None) => operation,
            _ => Err(StakeProblem::Unselected.error(detail)),
        }
    }
}

fn selection(outputs: &[String], key: Option<&str>, field: &str) -> Result<Selection, ApiError> {
    match (key, outputs.is_empty()) {
        (Some(key), true) => parse_delegate(key)
            .map(Selection::Delegate)
            .map_err(|failure| refusal(failure).with("field", field)),
        (None, false) => Ok(Selection::Outputs(outpoints(outputs)?)),
        _ => Err(StakeProblem::Unselected.error(format!("Give either `outputs` or `{field}`."))),
    }
}

fn amount(sat: AmountSat) -> Amount {
    Amount::from_sat(sat.to_sat())
}
