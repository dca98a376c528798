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

    /// Revokes a token by `DELETE /v1/wallets/{name}/tokens/{token_id}`.
    pub async fn revoke_token(&self, name: &str, id: &str) -> Result<(), ClientError> {
        let path = ["v1", "wallets", name, "tokens", id];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &[]))
            .await
    }
}
