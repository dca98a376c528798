//! Parsing of stake requests.

use synod_api::{
    AmountSat,
    wallet::{
        BondRequest, CreateStakePsbts, DelegateStake, RedelegateStake, RenewStake, UnbondRequest,
        WithdrawStake,
    },
};
use synod_service::ApiError;
use synod_wallet_core::bitcoin::Amount;
use synod_wallet_hot::staking::{
    Renewal, Selection, StakeRequest, StakingError, find_delegate, parse_delegate,
    parse_registration,
};

use crate::{AppState, coins::outpoints, error::of_staking, problems::StakeProblem};

/// A parsed body.
pub(crate) struct Operation {
    pub(crate) request: StakeRequest,
    pub(crate) fee_rate_sat_vb: Option<f64>,
}

/// A body that describes one stake operation.
pub(crate) trait StakeBody {
    fn parse(self) -> Result<Operation, ApiError>;

    /// Returns the fields that select a registered validator, with their names.
    fn validators(&mut self) -> Vec<(&'static str, &mut String)> {
        Vec::new()
    }
}

/// Parses a body in which validators may be given by name.
pub(crate) async fn resolve(
    state: &AppState,
    mut body: impl StakeBody,
) -> Result<Operation, ApiError> {
    for (field, text) in body.validators() {
        let found = Box::pin(find_delegate(state.wallets.explorer(), text)).await;
        let found = found.map_err(|failure| match failure {
            StakingError::Wallet(_) => of_staking(failure),
            _ => of_staking(failure).with("field", field),
        });
        *text = found?.to_string();
    }
    body.parse()
}

impl StakeBody for BondRequest {
    fn parse(self) -> Result<Operation, ApiError> {
        let key = parse_registration(
            &self.delegate,
            &self.anchor,
            self.name.as_deref(),
            self.commission_percent,
            self.proof.as_deref(),
        );
        let request = StakeRequest::Bond(key.map_err(of_staking)?, amount(self.amount_sat));
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for DelegateStake {
    fn validators(&mut self) -> Vec<(&'static str, &mut String)> {
        vec![("delegate", &mut self.delegate)]
    }

    fn parse(self) -> Result<Operation, ApiError> {
        let delegate = parse_delegate(&self.delegate).map_err(of_staking)?;
        let request = StakeRequest::Delegate(delegate, amount(self.amount_sat));
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for RedelegateStake {
    fn validators(&mut self) -> Vec<(&'static str, &mut String)> {
        let mut fields = vec![("delegate", &mut self.delegate)];
        fields.extend(self.from.as_mut().map(|it| ("from", it)));
        fields
    }

    fn parse(self) -> Result<Operation, ApiError> {
        let stake = selection(&self.outputs, self.from.as_deref(), "from")?;
        let request =
            StakeRequest::Redelegate(stake, parse_delegate(&self.delegate).map_err(of_staking)?);
        Ok(Operation {
            request,
            fee_rate_sat_vb: self.fee_rate_sat_vb,
        })
    }
}

impl StakeBody for UnbondRequest {
    fn validators(&mut self) -> Vec<(&'static str, &mut String)> {
        Vec::from_iter(self.delegate.as_mut().map(|it| ("delegate", it)))
    }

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
    fn validators(&mut self) -> Vec<(&'static str, &mut String)> {
        let all = [
            self.delegate.as_mut().map(StakeBody::validators),
            self.redelegate.as_mut().map(StakeBody::validators),
            self.unbond.as_mut().map(StakeBody::validators),
        ];
        all.into_iter().flatten().flatten().collect()
    }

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
            .map_err(|failure| of_staking(failure).with("field", field)),
        (None, false) => Ok(Selection::Outputs(outpoints(outputs)?)),
        _ => Err(StakeProblem::Unselected.error(format!("Give either `outputs` or `{field}`."))),
    }
}

fn amount(sat: AmountSat) -> Amount {
    Amount::from_sat(sat.to_sat())
}
