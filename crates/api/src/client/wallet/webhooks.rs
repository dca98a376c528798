//! The webhooks of a wallet.

use reqwest::Method;

use super::WalletClient;
use crate::client::ClientError;
use crate::explorer::{Delivery, DeliveryPage};
use crate::wallet::{AddWalletWebhook, WalletWebhook, WalletWebhookPage};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Has a wallet's events of some topics posted to a URL. Only this response contains the signing secret.
    pub async fn add_webhook(
        &self,
        name: &str,
        url: &str,
        topics: &[&str],
        confirmations: Option<u32>,
    ) -> Result<WalletWebhook, ClientError> {
        let body = AddWalletWebhook {
            confirmations,
            ..AddWalletWebhook::new(url, topics)
        };
        self.create_webhook(name, &body, None).await
    }

    /// Lists a wallet's webhooks.
    pub async fn webhooks(&self, name: &str) -> Result<WalletWebhookPage, ClientError> {
        let path = ["v1", "wallets", name, "webhooks"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of a webhook's delivery log, newest first.
    pub async fn deliveries(
        &self,
        name: &str,
        id: i64,
        cursor: Option<&str>,
    ) -> Result<DeliveryPage, ClientError> {
        let path = [
            "v1",
            "wallets",
            name,
            "webhooks",
            &id.to_string(),
            "deliveries",
        ];
        let query = Vec::from_iter(cursor.map(|cursor| ("cursor", cursor)));
        self.http.json(self.http.get(&path, &query)).await
    }

    /// Posts a test message to a webhook, and returns the result.
    pub async fn test_webhook(&self, name: &str, id: i64) -> Result<Delivery, ClientError> {
        let path = ["v1", "wallets", name, "webhooks", &id.to_string(), "test"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Sends a message of a webhook again.
    pub async fn resend_delivery(
        &self,
        name: &str,
        id: i64,
        sequence: u64,
    ) -> Result<Delivery, ClientError> {
        self.change_delivery(name, id, sequence, "resend").await
    }

    /// Gives up a pending message, so that the later ones are sent.
    pub async fn skip_delivery(
        &self,
        name: &str,
        id: i64,
        sequence: u64,
    ) -> Result<Delivery, ClientError> {
        self.change_delivery(name, id, sequence, "skip").await
    }

    async fn change_delivery(
        &self,
        name: &str,
        id: i64,
        sequence: u64,
        action: &str,
    ) -> Result<Delivery, ClientError> {
        let (id, sequence) = (id.to_string(), sequence.to_string());
        let path = [
            "v1",
            "wallets",
            name,
            "webhooks",
            &id,
            "deliveries",
            &sequence,
            action,
        ];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Removes a webhook and discards its pending messages.
    pub async fn remove_webhook(&self, name: &str, id: i64) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "webhooks", &id.to_string()];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &[]))
            .await
    }

    /// Adds a webhook with any options by `POST /v1/wallets/{name}/webhooks`.
    pub async fn create_webhook(
        &self,
        name: &str,
        body: &AddWalletWebhook,
        idempotency_key: Option<&str>,
    ) -> Result<WalletWebhook, ClientError> {
        self.post(name, "webhooks", body, idempotency_key).await
    }
}
