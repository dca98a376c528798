//! The calls that take deprecated bodies.

#![allow(deprecated, reason = "they are deprecated together")]

use super::{WalletClient, once};
use crate::client::ClientError;
use crate::wallet::{BondStake, CreatePayment, CreatePsbt, PaymentBody, PsbtBody, UnbondStake};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Builds an unsigned payment by `POST /v1/wallets/{name}/psbts`.
    #[deprecated(note = "use `draft_payment`")]
    pub async fn create_psbt(
        &self,
        name: &str,
        psbt: &CreatePsbt,
    ) -> Result<PsbtBody, ClientError> {
        self.http
            .json(self.http.post(&["v1", "wallets", name, "psbts"], psbt))
            .await
    }

    /// Pays by `POST /v1/wallets/{name}/payments`; a key makes a repeat harmless.
    #[deprecated(note = "use `send_payment`")]
    pub async fn pay(
        &self,
        name: &str,
        payment: &CreatePayment,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        let request = self
            .http
            .post(&["v1", "wallets", name, "payments"], payment);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Registers a validator or candidate by `POST /v1/wallets/{name}/stake/bond`; a key makes a repeat harmless.
    #[deprecated(note = "use `bond_stake`")]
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
    #[deprecated(note = "use `bond_stake`")]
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

    /// Starts the unbonding period by `POST /v1/wallets/{name}/stake/unbond`; a key makes a repeat harmless.
    #[deprecated(note = "use `unbond_stake`")]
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
}
