//! Contracts over REST: parsing contract files, funding and spending.

mod spend;

use synod_api::wallet::ContractFileBody;
use synod_service::ApiError;
use synod_wallet_core::{bitcoin::Transaction, contract::ContractFile};
use synod_wallet_hot::{
    contract::{FundingCheck, Publication},
    request::{Caller, ParsedPayment},
    store::NewPayout,
};

pub(crate) use self::spend::{SpendRequest, Spent};
use super::{
    AppState, OpenWallet,
    error::{of_contract, of_spend},
};

/// The override of the checks on timelocks.
#[derive(Debug, Clone, Copy, serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct TimelockQuery {
    /// Accepts a timelock that is already open, or opens much sooner than it seems to (else 422 `weak-timelock`).
    allow_weak_timelock: Option<bool>,
}

impl TimelockQuery {
    pub(crate) fn is_allowed(self) -> bool {
        self.allow_weak_timelock == Some(true)
    }

    /// Checks the contracts that a payment funds.
    pub(crate) async fn check_funding(
        self,
        state: &AppState,
        wallet: &OpenWallet,
        payment: &ParsedPayment,
    ) -> Result<(), ApiError> {
        if self.is_allowed() {
            return Ok(());
        }
        let check = funding_check(state, wallet);
        let checked = Box::pin(check.check_recipients(payment));
        checked.await.map_err(of_spend)
    }

    /// Checks the contracts that a signed transaction funds.
    pub(crate) async fn check_broadcast(
        self,
        state: &AppState,
        wallet: &OpenWallet,
        transaction: &Transaction,
    ) -> Result<(), ApiError> {
        if self.is_allowed() {
            return Ok(());
        }
        let check = funding_check(state, wallet);
        let checked = Box::pin(check.check_broadcast(transaction));
        checked.await.map_err(of_spend)
    }

    /// Checks the contract that a payout would fund.
    pub(crate) async fn check_payout(
        self,
        state: &AppState,
        wallet: &OpenWallet,
        payout: &NewPayout,
        caller: &Caller,
    ) -> Result<(), ApiError> {
        if self.is_allowed() {
            return Ok(());
        }
        let check = funding_check(state, wallet);
        let checked = Box::pin(check.check_payouts(std::slice::from_ref(payout), caller));
        checked.await.map_err(of_spend)
    }
}

fn funding_check<'a>(state: &'a AppState, wallet: &'a OpenWallet) -> FundingCheck<'a> {
    FundingCheck {
        wallet: wallet.hot(),
        explorer: Some(state.wallets.explorer()),
        home: &state.wallets.home,
        unpublished: state.wallets.home.unpublished(),
    }
}

/// Returns the guard of unpublished secrets.
pub(crate) fn publication(state: &AppState) -> Publication<'_> {
    Publication {
        unpublished: state.wallets.home.unpublished(),
        explorer: state.wallets.explorer(),
        now: state.wallets.clock.now(),
    }
}

/// Reads a contract file as the command line does.
pub(crate) fn read_contract(body: &ContractFileBody) -> Result<ContractFile, ApiError> {
    let text = serde_json::to_string(body).map_err(ApiError::internal)?;
    ContractFile::parse(&text).map_err(of_contract)
}
