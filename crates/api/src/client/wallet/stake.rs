//! Staking over the wallet service.

use super::{WalletClient, once};
use crate::client::ClientError;
use crate::wallet::{
    BondRequest, CreateStakePsbts, DelegateStake, PaymentBody, RedelegateStake, RenewStake,
    StakePsbts, UnbondRequest, WalletStake, WithdrawStake,
};

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Reads `GET /v1/wallets/{name}/stake`.
    pub async fn stake(&self, name: &str) -> Result<WalletStake, ClientError> {
        let path = ["v1", "wallets", name, "stake"];
        self.http.json(self.http.get(&path, &[])).await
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

    /// Registers a validator or candidate by `POST /v1/wallets/{name}/stake/bond`.
    pub async fn bond_stake(
        &self,
        name: &str,
        body: &BondRequest,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        self.post(name, "stake/bond", body, idempotency_key).await
    }

    /// Starts the unbonding period by `POST /v1/wallets/{name}/stake/unbond`.
    pub async fn unbond_stake(
        &self,
        name: &str,
        body: &UnbondRequest,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        self.post(name, "stake/unbond", body, idempotency_key).await
    }

    /// Moves delegations or votes by `POST /v1/wallets/{name}/stake/redelegate`.
    pub async fn redelegate(
        &self,
        name: &str,
        body: &RedelegateStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        self.post(name, "stake/redelegate", body, idempotency_key)
            .await
    }

    /// Registers a key again by `POST /v1/wallets/{name}/stake/renew`.
    pub async fn renew(
        &self,
        name: &str,
        body: &RenewStake,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        self.post(name, "stake/renew", body, idempotency_key).await
    }

    /// Builds the PSBTs of an operation by `POST /v1/wallets/{name}/stake/psbts`.
    pub async fn draft_stake(
        &self,
        name: &str,
        body: &CreateStakePsbts,
        idempotency_key: Option<&str>,
    ) -> Result<StakePsbts, ClientError> {
        self.post(name, "stake/psbts", body, idempotency_key).await
    }
}
