//! The steps of a wallet's restore.

use reqwest::Method;

use super::WalletClient;
use crate::client::ClientError;
use crate::wallet::{Reconcile, Reconciliation};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Lists the open steps of a restore.
    pub async fn reconciliation(&self, name: &str) -> Result<Reconciliation, ClientError> {
        let path = ["v1", "wallets", name, "reconciliation"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Settles some steps of a restore, and lists those that remain.
    pub async fn reconcile(
        &self,
        name: &str,
        answers: &Reconcile,
    ) -> Result<Reconciliation, ClientError> {
        let path = ["v1", "wallets", name, "reconciliation"];
        self.http
            .json(self.http.request(Method::PUT, &path, &[]).json(answers))
            .await
    }
}
