//! Tokens for one wallet.

use reqwest::Method;

use super::{ClientError, WalletClient};
use crate::wallet::{CreateWalletToken, WalletToken, WalletTokenList};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Creates a token by `POST /v1/wallets/{name}/tokens`.
    pub async fn create_token(
        &self,
        name: &str,
        token: &CreateWalletToken,
    ) -> Result<WalletToken, ClientError> {
        let path = ["v1", "wallets", name, "tokens"];
        self.http.json(self.http.post(&path, token)).await
    }

    /// Reads `GET /v1/wallets/{name}/tokens`.
    pub async fn tokens(&self, name: &str) -> Result<WalletTokenList, ClientError> {
        let path = ["v1", "wallets", name, "tokens"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Revokes a token by `DELETE /v1/wallets/{name}/tokens/{token_id}`. Its queued payouts are held for approval.
    pub async fn revoke_token(&self, name: &str, id: &str) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "tokens", id];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &[]))
            .await
    }

    /// As [`Self::revoke_token`] with `keep_payouts=true`, so that its queued payouts are still paid.
    pub async fn revoke_token_and_keep_payouts(
        &self,
        name: &str,
        id: &str,
    ) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "tokens", id];
        let query = [("keep_payouts", "true")];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &query))
            .await
    }
}
