//! Payments, events and pages of any list over the wallet service.

use reqwest::Method;
use serde::de::DeserializeOwned;

use super::{WalletClient, once};
use crate::HashHex;
use crate::client::{ClientError, EventStream};
use crate::wallet::{
    FeeBumpKind, FullWalletPayment, HistoryPage, MendPayment, PaymentBody, PaymentRequest,
    PsbtBody, WalletEvent, WalletPaymentPage,
};

/// # Errors
/// Each request fails with the service's problem document, or with what broke on the way.
impl WalletClient {
    /// Reads `GET /v1/wallets/{name}/payments/{txid}`.
    pub async fn payment(
        &self,
        name: &str,
        txid: HashHex,
    ) -> Result<FullWalletPayment, ClientError> {
        let path = ["v1", "wallets", name, "payments", &txid.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of `GET /v1/wallets/{name}/payments`; `query` has its filters, `limit` and `cursor`.
    pub async fn payments(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<WalletPaymentPage, ClientError> {
        let path = ["v1", "wallets", name, "payments"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// Reads a page of `GET /v1/wallets/{name}/history`; `query` has its filters, `limit` and `cursor`.
    pub async fn history(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<HistoryPage, ClientError> {
        let path = ["v1", "wallets", name, "history"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// As [`WalletClient::mend`], with an `Idempotency-Key`: sent again, the request gets the same transaction.
    pub async fn mend_once(
        &self,
        name: &str,
        (txid, kind): (HashHex, FeeBumpKind),
        how: &MendPayment,
        idempotency_key: &str,
    ) -> Result<PaymentBody, ClientError> {
        let (txid, kind) = (txid.to_string(), kind.to_string());
        let path = ["v1", "wallets", name, "payments", &txid, &kind];
        let request = once(self.http.post(&path, how), Some(idempotency_key));
        self.http.json(request).await
    }

    /// Follows `GET /v1/wallets/{name}/events`, after an event or from the current state on.
    #[must_use]
    pub fn events(&self, name: &str, last_event_id: Option<u64>) -> EventStream<WalletEvent> {
        let path = ["v1", "wallets", name, "events"];
        EventStream::at(self.http.clone(), &path, last_event_id)
    }

    /// Reads at most `limit` items of the list at a path below `/v1`, such as `["wallets", "shop", "coins"]`. Returns the
    /// response and the cursor of the next page.
    pub async fn page<T: DeserializeOwned>(
        &self,
        path: &[&str],
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<(T, Option<String>), ClientError> {
        let (path, limit) = ([&["v1"], path].concat(), limit.to_string());
        let mut query = vec![("limit", limit.as_str())];
        query.extend(cursor.map(|it| ("cursor", it)));
        let body: serde_json::Value = self.http.json(self.http.get(&path, &query)).await?;
        let next = body["next_cursor"].as_str().map(str::to_owned);
        let page = serde_json::from_value(body).map_err(|it| ClientError::Body(it.to_string()))?;
        Ok((page, next))
    }

    /// Pays by `POST /v1/wallets/{name}/payments`.
    pub async fn send_payment(
        &self,
        name: &str,
        body: &PaymentRequest,
        idempotency_key: Option<&str>,
    ) -> Result<PaymentBody, ClientError> {
        self.post(name, "payments", body, idempotency_key).await
    }

    /// Builds an unsigned payment by `POST /v1/wallets/{name}/psbts`.
    pub async fn draft_payment(
        &self,
        name: &str,
        body: &PaymentRequest,
        idempotency_key: Option<&str>,
    ) -> Result<PsbtBody, ClientError> {
        self.post(name, "psbts", body, idempotency_key).await
    }

    /// Repeats a payment that a restored wallet may have lost (`restored=true`). It pays only if no spend since the backup matches.
    pub async fn recover_payment(
        &self,
        name: &str,
        body: &PaymentRequest,
        idempotency_key: &str,
    ) -> Result<PaymentBody, ClientError> {
        let path = ["v1", "wallets", name, "payments"];
        let request = self
            .http
            .request(Method::POST, &path, &[("restored", "true")]);
        self.http
            .json(once(request.json(body), Some(idempotency_key)))
            .await
    }
}
