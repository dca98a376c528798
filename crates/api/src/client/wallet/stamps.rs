//! Timestamps over the wallet service.

use super::{WalletClient, once};
use crate::client::ClientError;
use crate::wallet::{CreateStamp, StampBody, StampReceipt, StampVerification};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl WalletClient {
    /// Timestamps documents by `POST /v1/wallets/{name}/stamps`.
    pub async fn stamp(
        &self,
        name: &str,
        stamp: &CreateStamp,
        idempotency_key: Option<&str>,
    ) -> Result<StampBody, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "stamps"], stamp);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Verifies a receipt by `POST /v1/stamps/verify`.
    pub async fn verify_stamp(
        &self,
        receipt: &StampReceipt,
    ) -> Result<StampVerification, ClientError> {
        self.http
            .json(self.http.post(&["v1", "stamps", "verify"], receipt))
            .await
    }
}
