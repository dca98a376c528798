//! The client of the explorer's own routes and the most used ones of Esplora. For the others, use any Esplora client.

mod records;

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::Method;
use serde::Deserialize;

use super::http::{Http, constructors};
use super::{ClientError, EventStream, LONG_POLL_GRACE, SLOW_TIMEOUT};
use crate::explorer::{
    AddWebhook, Delivery, DeliveryPage, ExplorerEvent, Transaction, TransactionStatus, Utxo,
    Webhook,
};
use crate::faucet::{FaucetPayment, FaucetRequest};
use crate::node::{ValidatorPage, ValidatorsQuery};
use crate::sync::{ExplorerState, StateQuery, SyncAnswer, SyncRequest};
use crate::{AmountSat, HashHex};

/// A client of the explorer's own routes.
#[derive(Clone)]
pub struct ExplorerClient {
    http: Http,
}

constructors!(ExplorerClient, "explorer");

/// What is read of `GET /api/block/{hash}/status`.
#[derive(Deserialize)]
struct BlockStatus {
    in_best_chain: bool,
}

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl ExplorerClient {
    /// Requests coins from the faucet: `POST /faucet`.
    pub async fn faucet(
        &self,
        address: &str,
        amount: AmountSat,
    ) -> Result<FaucetPayment, ClientError> {
        let body = FaucetRequest {
            address: address.to_owned(),
            amount,
        };
        self.http.json(self.http.post(&["faucet"], &body)).await
    }

    /// Reads `GET /api/state`, waiting up to the query's timeout.
    pub async fn state(&self, query: &StateQuery) -> Result<ExplorerState, ClientError> {
        let wait = query.wait_ms.map(|it| it.to_string());
        let mut pairs = Vec::new();
        pairs.extend(query.after.as_deref().map(|it| ("after", it)));
        pairs.extend(wait.as_deref().map(|it| ("wait_ms", it)));
        let mut request = self.http.get(&["api", "state"], &pairs);
        if let Some(wait_ms) = query.wait_ms {
            request = request.timeout(Duration::from_millis(wait_ms) + LONG_POLL_GRACE);
        }
        self.http.json(request).await
    }

    /// Requests what is new on scripts: `POST /api/scripthashes/sync`.
    pub async fn sync(&self, request: &SyncRequest) -> Result<SyncAnswer, ClientError> {
        let request = self
            .http
            .post(&["api", "scripthashes", "sync"], request)
            .timeout(SLOW_TIMEOUT);
        self.http.json(request).await
    }

    /// Returns whether the explorer shows a block on the active chain: `GET /api/block/{hash}/status`.
    pub async fn has_block(&self, hash: HashHex) -> Result<bool, ClientError> {
        let path = ["api", "block", &hash.to_string(), "status"];
        let status: BlockStatus = self.http.json(self.http.get(&path, &[])).await?;
        Ok(status.in_best_chain)
    }

    /// Returns whether the explorer shows a transaction in a block: `GET /api/tx/{txid}/status`.
    pub async fn is_confirmed(&self, txid: HashHex) -> Result<bool, ClientError> {
        let path = ["api", "tx", &txid.to_string(), "status"];
        let status: TransactionStatus = self.http.json(self.http.get(&path, &[])).await?;
        Ok(status.confirmed)
    }

    /// Reads `GET /api/blocks/tip/height`.
    pub async fn height(&self) -> Result<u32, ClientError> {
        let path = ["api", "blocks", "tip", "height"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /api/tx/{txid}`.
    pub async fn transaction(&self, txid: HashHex) -> Result<Transaction, ClientError> {
        let path = ["api", "tx", &txid.to_string()];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /api/address/{address}/utxo`.
    pub async fn utxos(&self, address: &str) -> Result<Vec<Utxo>, ClientError> {
        let path = ["api", "address", address, "utxo"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads `GET /api/fee-estimates`: fee rates in sat/vB, by confirmation target in blocks.
    pub async fn fee_estimates(&self) -> Result<BTreeMap<u16, f64>, ClientError> {
        let path = ["api", "fee-estimates"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Reads a page of `GET /v1/validators`, with each validator's totals over the whole chain.
    pub async fn validators(&self, query: &ValidatorsQuery) -> Result<ValidatorPage, ClientError> {
        let limit = query.limit.map(|it| it.to_string());
        let mut pairs = Vec::new();
        pairs.extend(query.cursor.as_deref().map(|it| ("cursor", it)));
        pairs.extend(limit.as_deref().map(|it| ("limit", it)));
        self.http
            .json(self.http.get(&["v1", "validators"], &pairs))
            .await
    }

    /// Follows `GET /v1/events`. Events that occur while it is not connected are lost.
    #[must_use]
    pub fn events(&self) -> EventStream<ExplorerEvent> {
        EventStream::at(self.http.clone(), &["v1", "events"], None)
    }

    /// Adds a webhook: `POST /v1/webhooks`.
    pub async fn add_webhook(&self, webhook: &AddWebhook) -> Result<Webhook, ClientError> {
        self.http
            .json(self.http.post(&["v1", "webhooks"], webhook))
            .await
    }

    /// Reads `GET /v1/webhooks`.
    pub async fn webhooks(&self) -> Result<Vec<Webhook>, ClientError> {
        self.http
            .json(self.http.get(&["v1", "webhooks"], &[]))
            .await
    }

    /// Reads a page of `GET /v1/webhooks/{id}/deliveries`.
    pub async fn deliveries(
        &self,
        id: i64,
        cursor: Option<&str>,
    ) -> Result<DeliveryPage, ClientError> {
        let path = ["v1", "webhooks", &id.to_string(), "deliveries"];
        let query = Vec::from_iter(cursor.map(|it| ("cursor", it)));
        self.http.json(self.http.get(&path, &query)).await
    }

    /// Sends a message of a webhook again.
    pub async fn resend_delivery(&self, id: i64, sequence: u64) -> Result<Delivery, ClientError> {
        let (id, sequence) = (id.to_string(), sequence.to_string());
        let path = ["v1", "webhooks", &id, "deliveries", &sequence, "resend"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Gives up a pending message, so that the later ones are sent.
    pub async fn skip_delivery(&self, id: i64, sequence: u64) -> Result<Delivery, ClientError> {
        let (id, sequence) = (id.to_string(), sequence.to_string());
        let path = ["v1", "webhooks", &id, "deliveries", &sequence, "skip"];
        self.http
            .json(self.http.request(Method::POST, &path, &[]))
            .await
    }

    /// Removes a webhook: `DELETE /v1/webhooks/{id}`.
    pub async fn remove_webhook(&self, id: i64) -> Result<(), ClientError> {
        let path = ["v1", "webhooks", &id.to_string()];
        self.http
            .empty(self.http.request(Method::DELETE, &path, &[]))
            .await
    }

    /// Calls `GET /health/ready`.
    pub async fn ready(&self) -> Result<(), ClientError> {
        self.http
            .empty(self.http.get(&["health", "ready"], &[]))
            .await
    }
}
