//! The payout queue of a wallet.

use reqwest::Method;

use super::{WalletClient, once};
use crate::client::ClientError;
use crate::wallet::{
    ConfigurePayouts, CreatePayout, Payout, PayoutBatch, PayoutPage, PayoutQueue, SurplusSweep,
};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Queues a payout, at most once per idempotency key.
    pub async fn create_payout(
        &self,
        name: &str,
        payout: &CreatePayout,
        idempotency_key: Option<&str>,
    ) -> Result<Payout, ClientError> {
        let path = ["v1", "wallets", name, "payouts"];
        self.http
            .json(once(self.http.post(&path, payout), idempotency_key))
            .await
    }

    /// Reads a payout.
    pub async fn payout(&self, name: &str, id: i64) -> Result<Payout, ClientError> {
        let path = ["v1", "wallets", name, "payouts", &id.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of payouts; `query` has `state`, `request_id`, `payment_id`, `limit` and `cursor`.
    pub async fn payouts(
        &self,
        name: &str,
        query: &[(&str, &str)],
    ) -> Result<PayoutPage, ClientError> {
        let path = ["v1", "wallets", name, "payouts"];
        self.http.json(self.http.get(&path, query)).await
    }

    /// Cancels a payout that is queued, or whose batch can no longer confirm.
    pub async fn cancel_payout(&self, name: &str, id: i64) -> Result<Payout, ClientError> {
        let path = ["v1", "wallets", name, "payouts", &id.to_string()];
        self.http
            .json(self.http.request(Method::DELETE, &path, &[]))
            .await
    }

    /// Exempts a payout from its token's limits.
    pub async fn approve_payout(&self, name: &str, id: i64) -> Result<Payout, ClientError> {
        let path = ["v1", "wallets", name, "payouts", &id.to_string(), "approve"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Cancels a held payout.
    pub async fn reject_payout(&self, name: &str, id: i64) -> Result<Payout, ClientError> {
        let path = ["v1", "wallets", name, "payouts", &id.to_string(), "reject"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Sets where the wallet's surplus goes; `None` keeps it.
    pub async fn set_surplus_sweep(
        &self,
        name: &str,
        sweep: Option<&SurplusSweep>,
    ) -> Result<PayoutQueue, ClientError> {
        let path = ["v1", "wallets", name, "payout-queue", "sweep"];
        let request = match sweep {
            Some(sweep) => self.http.request(Method::PUT, &path, &[]).json(sweep),
            None => self.http.request(Method::DELETE, &path, &[]),
        };
        self.http.json(request).await
    }

    /// Makes a new attempt of a failed payout's batch.
    pub async fn retry_payout(&self, name: &str, id: i64) -> Result<PayoutBatch, ClientError> {
        let path = ["v1", "wallets", name, "payouts", &id.to_string(), "retry"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Reads the length and the settings of the queue.
    pub async fn payout_queue(&self, name: &str) -> Result<PayoutQueue, ClientError> {
        let path = ["v1", "wallets", name, "payout-queue"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Changes the given settings of the queue.
    pub async fn configure_payouts(
        &self,
        name: &str,
        settings: &ConfigurePayouts,
    ) -> Result<PayoutQueue, ClientError> {
        let path = ["v1", "wallets", name, "payout-queue"];
        self.http
            .json(self.http.request(Method::PUT, &path, &[]).json(settings))
            .await
    }

    /// Pays one batch now, or creates its PSBT.
    pub async fn flush_payouts(&self, name: &str) -> Result<PayoutBatch, ClientError> {
        let path = ["v1", "wallets", name, "payout-queue", "flush"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Stops the payout queue as the restore of a backup does (`restored=true`).
    pub async fn begin_reconciliation(&self, name: &str) -> Result<PayoutQueue, ClientError> {
        self.mark_queue(name, ("restored", "true")).await
    }

    /// Ends a restore (`reconciled=true`), which is refused while [`Self::reconciliation`] lists another step.
    pub async fn finish_reconciliation(&self, name: &str) -> Result<PayoutQueue, ClientError> {
        self.mark_queue(name, ("reconciled", "true")).await
    }

    /// Declares that one of the queue's `unexplained_spends` has paid no request.
    pub async fn dismiss_spend(
        &self,
        name: &str,
        txid: crate::HashHex,
    ) -> Result<PayoutQueue, ClientError> {
        self.mark_queue(name, ("dismiss", &txid.to_string())).await
    }

    async fn mark_queue(&self, name: &str, mark: (&str, &str)) -> Result<PayoutQueue, ClientError> {
        let path = ["v1", "wallets", name, "payout-queue"];
        self.http
            .json(self.http.request(Method::PUT, &path, &[mark]))
            .await
    }
}
