//! Writing key-value records over the wallet service.

use reqwest::Method;

use super::{WalletClient, once};
use crate::client::{ClientError, SLOW_TIMEOUT};
use crate::records::{
    ChangeWriters, CreateStore, RecordWrite, RecordWriter, SetWriters, WriteRecords,
};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error. A write that was not applied is a
/// problem too, such as `record-conflict`.
impl WalletClient {
    /// Reads the address as which a wallet writes: `GET /v1/wallets/{name}/writer`.
    pub async fn writer(&self, name: &str) -> Result<RecordWriter, ClientError> {
        let path = ["v1", "wallets", name, "writer"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Creates a store by `POST /v1/wallets/{name}/stores`; a key makes a repeat harmless.
    pub async fn create_store(
        &self,
        name: &str,
        body: &CreateStore,
        idempotency_key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let request = self.http.post(&["v1", "wallets", name, "stores"], body);
        let request = once(request.timeout(SLOW_TIMEOUT), idempotency_key);
        self.http.json(request).await
    }

    /// Replaces a store's writers by `POST /v1/wallets/{name}/stores/{store}/writers`; a key makes a repeat harmless.
    pub async fn set_writers(
        &self,
        name: &str,
        store: &str,
        body: &SetWriters,
        idempotency_key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let path = ["v1", "wallets", name, "stores", store, "writers"];
        let request = self.http.post(&path, body).timeout(SLOW_TIMEOUT);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Like [`Self::set_writers`], but it can also add and remove writers, or require a version of the store.
    pub async fn change_writers(
        &self,
        name: &str,
        store: &str,
        body: &ChangeWriters,
        idempotency_key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let path = ["v1", "wallets", name, "stores", store, "writers"];
        let request = self.http.post(&path, body).timeout(SLOW_TIMEOUT);
        self.http.json(once(request, idempotency_key)).await
    }

    /// Like [`Self::write_records`], but the write may share its transaction with concurrent ones.
    pub async fn write_records_merged(
        &self,
        name: &str,
        store: &str,
        body: &WriteRecords,
    ) -> Result<RecordWrite, ClientError> {
        let path = ["v1", "wallets", name, "stores", store, "records"];
        let request = self.http.request(Method::POST, &path, &[("merge", "true")]);
        self.http
            .json(request.json(body).timeout(SLOW_TIMEOUT))
            .await
    }

    /// Puts and deletes keys by `POST /v1/wallets/{name}/stores/{store}/records`; a key makes a repeat harmless.
    pub async fn write_records(
        &self,
        name: &str,
        store: &str,
        body: &WriteRecords,
        idempotency_key: Option<&str>,
    ) -> Result<RecordWrite, ClientError> {
        let path = ["v1", "wallets", name, "stores", store, "records"];
        let request = self.http.post(&path, body).timeout(SLOW_TIMEOUT);
        self.http.json(once(request, idempotency_key)).await
    }
}
