//! Staking over the wallet service.

use super::{WalletClient, once};
use crate::client::ClientError;
use crate::wallet::{
    BondStake, DelegateStake, PaymentBody, UnbondStake, WalletStake, WalletStakeReport,
    WithdrawStake,
};

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Reads `GET /v1/wallets/{name}/stake`.
    pub async fn stake(&self, name: &str) -> Result<WalletStake, ClientError> {
        Ok(self.stake_report(name).await?.stake)
    }

    /// Reads `GET /v1/wallets/{name}/stake` with the rewards.
    pub async fn stake_report(&self, name: &str) -> Result<WalletStakeReport, ClientError> {
        let path = ["v1", "wallets", name, "stake"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Registers a validator or candidate by `POST /v1/wallets/{name}/stake/bond`; a key makes a repeat harmless.
    pub async fn bond(
        &self,
        name: &str,
        body: &BondStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "stake", "bond"], body);
        self.http.json(once(request, idempotency_key)).await
    }

    /// As [`Self::bond`], and declares the percentage of its delegators' rewards that the validator keeps.
    pub async fn bond_with_commission(
        &self,
        name: &str,
        body: &BondStake,
        commission_percent: u8,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let mut body = serde_json::json!(body);
        body["commission_percent"] = commission_percent.into();
        let request = self
            .http
            .post(&["v1", "wallets", name, "stake", "bond"], &body);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Delegates or votes by `POST /v1/wallets/{name}/stake/delegate`; a key makes a repeat harmless.
    pub async fn delegate(
        &self,
        name: &str,
        body: &DelegateStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "stake", "delegate"], body);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Starts the unbonding period by `POST /v1/wallets/{name}/stake/unbond`; a key makes a repeat harmless.
    pub async fn unbond(
        &self,
        name: &str,
        body: &UnbondStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "stake", "unbond"], body);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Withdraws stake by `POST /v1/wallets/{name}/stake/withdraw`; a key makes a repeat harmless.
    pub async fn withdraw(
        &self,
        name: &str,
        body: &WithdrawStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "stake", "withdraw"], body);
        self.http.json(once(request, idempotency_key)).await
    }
}
