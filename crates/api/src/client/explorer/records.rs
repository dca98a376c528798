//! Reading key-value records and proofs.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::ExplorerClient;
use crate::HashHex;
use crate::client::{ClientError, LONG_POLL_GRACE};
use crate::proof::PaymentProof;
use crate::records::{
    FullRecord, MAX_WAIT_MS, RecordChanges, RecordHistoryQuery, RecordListQuery, RecordListing,
    RecordPage, RecordQuery, RecordStore, RecordStorePage, RecordWatchQuery, RecordWrite,
    StoreQuery, WriteQuery,
};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl ExplorerClient {
    /// Reads a page of `GET /v1/stores`.
    pub async fn stores(&self, cursor: Option<&str>) -> Result<RecordStorePage, ClientError> {
        let query = Vec::from_iter(cursor.map(|cursor| ("cursor", cursor)));
        let request = self.http.get(&["v1", "stores"], &query);
        self.http.json(request).await
    }

    /// Reads `GET /v1/stores/{store}`.
    pub async fn store(&self, store: &str, query: &StoreQuery) -> Result<RecordStore, ClientError> {
        self.read(&["v1", "stores", store], query, None).await
    }

    /// Reads a key: `GET /v1/stores/{store}/record`. An absent key is the problem `record-not-found`.
    pub async fn record(
        &self,
        store: &str,
        query: &RecordQuery,
    ) -> Result<FullRecord, ClientError> {
        self.read(&["v1", "stores", store, "record"], query, None)
            .await
    }

    /// Reads `GET /v1/transactions/{txid}/proof`.
    pub async fn payment_proof(&self, txid: HashHex) -> Result<PaymentProof, ClientError> {
        let path = ["v1", "transactions", &txid.to_string(), "proof"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of keys, with the position to watch from: `GET /v1/stores/{store}/records`.
    pub async fn records(
        &self,
        store: &str,
        query: &RecordListQuery,
    ) -> Result<RecordListing, ClientError> {
        self.read(&["v1", "stores", store, "records"], query, None)
            .await
    }

    /// Reads a page of a key's versions: `GET /v1/stores/{store}/history`.
    pub async fn record_history(
        &self,
        store: &str,
        query: &RecordHistoryQuery,
    ) -> Result<RecordPage, ClientError> {
        let path = ["v1", "stores", store, "history"];
        self.read(&path, query, None).await
    }

    /// Waits for changes: `GET /v1/stores/{store}/watch`.
    pub async fn watch_records(
        &self,
        store: &str,
        query: &RecordWatchQuery,
    ) -> Result<RecordChanges, ClientError> {
        let wait_ms = query.wait_ms.unwrap_or(MAX_WAIT_MS);
        let path = ["v1", "stores", store, "watch"];
        self.read(&path, query, Some(wait_ms)).await
    }

    /// Reads or waits for the outcome of a write: `GET /v1/writes/{txid}`.
    pub async fn record_write(
        &self,
        txid: HashHex,
        query: &WriteQuery,
    ) -> Result<RecordWrite, ClientError> {
        let wait_ms = query.wait.map(|_| query.wait_ms.unwrap_or(MAX_WAIT_MS));
        let path = ["v1", "writes", &txid.to_string()];
        self.read(&path, query, wait_ms).await
    }

    /// Reads a path, with the fields of `query` that are set as its parameters.
    async fn read<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &impl Serialize,
        wait_ms: Option<u64>,
    ) -> Result<T, ClientError> {
        let query = serde_json::to_value(query).unwrap_or_default();
        let fields = query.as_object().into_iter().flatten();
        let texts = Vec::from_iter(fields.filter_map(|(name, value)| match value {
            Value::Null => None,
            Value::String(text) => Some((name, text.clone())),
            other => Some((name, other.to_string())),
        }));
        let pairs = Vec::from_iter(texts.iter().map(|it| (it.0.as_str(), it.1.as_str())));
        let mut request = self.http.get(path, &pairs);
        if let Some(wait_ms) = wait_ms {
            let wait = Duration::from_millis(wait_ms.min(MAX_WAIT_MS));
            request = request.timeout(wait + LONG_POLL_GRACE);
        }
        self.http.json(request).await
    }
}
