//! The node's routes for tools that need Bitcoin Core's level of detail.

use bytes::Bytes;

use super::NodeClient;
use crate::client::{SLOW_TIMEOUT, Unparsed};
use crate::node::admission::{Admit, Admitted};
use crate::node::coins::{CoinScan, ScanCoins, SpentCoins, UtxoSetStats};
use crate::node::dev_block::{DevBlock, DevBlockMined};
use crate::node::mempool_lookup::{FoundEntries, LookUpEntries, MempoolTxids, Priorities};
use crate::node::status::NodeStatus;
use crate::node::{BlockBody, HeaderBody, Prioritise, Priority, TransactionContext};
use crate::{ClientError, HashHex};

/// # Errors
/// Each request fails with the service's problem document, or with a transport error.
impl NodeClient {
    /// Reads `GET /v1/node`.
    pub async fn node_status(&self) -> Result<NodeStatus, ClientError> {
        self.http.json(self.http.get(&["v1", "node"], &[])).await
    }

    /// Reads `GET /v1/node?chain=true`.
    pub async fn node_status_with_chain(&self) -> Result<NodeStatus, ClientError> {
        let request = self.http.get(&["v1", "node"], &[("chain", "true")]);
        self.http.json(request).await
    }

    /// Reads `GET /v1/chain/headers?from=&limit=` in raw form: 80 bytes for each header.
    pub async fn headers_raw(&self, from: u32, limit: u32) -> Result<Bytes, ClientError> {
        let (from, limit) = (from.to_string(), limit.to_string());
        let query = [("from", from.as_str()), ("limit", limit.as_str())];
        let request = self.http.get(&["v1", "chain", "headers"], &query);
        self.http.bytes(request).await
    }

    /// Reads `GET /v1/blocks/{hash}/header`.
    pub async fn header(&self, hash: HashHex) -> Result<HeaderBody, ClientError> {
        let path = ["v1", "blocks", &hash.to_string(), "header"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Like [`Self::block`], but leaves the parsing to the caller.
    pub async fn block_unparsed(&self, hash: HashHex) -> Result<Unparsed<BlockBody>, ClientError> {
        let request = self.http.get(&["v1", "blocks", &hash.to_string()], &[]);
        self.http.read_json(request).await.map(Unparsed::new)
    }

    /// Reads `GET /v1/transactions/{txid}/context?spent=`.
    pub async fn transaction_context(
        &self,
        txid: HashHex,
        has_spent: bool,
    ) -> Result<TransactionContext, ClientError> {
        let path = ["v1", "transactions", &txid.to_string(), "context"];
        let query = Vec::from_iter(has_spent.then_some(("spent", "true")));
        self.http.json(self.http.get(&path, &query)).await
    }

    /// Reads `GET /v1/blocks/{hash}/spent`.
    pub async fn spent_coins(&self, hash: HashHex) -> Result<SpentCoins, ClientError> {
        let path = ["v1", "blocks", &hash.to_string(), "spent"];
        self.http.json(self.http.get(&path, &[])).await
    }

    /// Searches the UTXO set by `POST /v1/outputs/scan` (token).
    pub async fn scan_coins(&self, scan: &ScanCoins) -> Result<CoinScan, ClientError> {
        let request = self.http.post(&["v1", "outputs", "scan"], scan);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Reads `GET /v1/outputs/stats` (token).
    pub async fn utxo_set_stats(&self, uses_muhash: bool) -> Result<UtxoSetStats, ClientError> {
        let query = [("muhash", if uses_muhash { "true" } else { "false" })];
        let request = self.http.get(&["v1", "outputs", "stats"], &query);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Reads `GET /v1/mempool/priorities` (token).
    pub async fn priorities(&self) -> Result<Vec<Priority>, ClientError> {
        let request = self.http.get(&["v1", "mempool", "priorities"], &[]);
        let body: Priorities = self.http.json(request).await?;
        Ok(body.items)
    }

    /// Reads `GET /v1/mempool/txids`.
    pub async fn mempool_txids(&self) -> Result<MempoolTxids, ClientError> {
        self.mempool_txids_unparsed().await?.parse()
    }

    /// Like [`Self::mempool_txids`], but leaves the parsing to the caller.
    pub async fn mempool_txids_unparsed(&self) -> Result<Unparsed<MempoolTxids>, ClientError> {
        let request = self.http.get(&["v1", "mempool", "txids"], &[]);
        self.http.read_json(request).await.map(Unparsed::new)
    }

    /// Looks up entries by `POST /v1/mempool/lookup`.
    pub async fn look_up_entries(&self, txids: &[HashHex]) -> Result<FoundEntries, ClientError> {
        let txids = txids.to_vec();
        let path = ["v1", "mempool", "lookup"];
        let request = self.http.post(&path, &LookUpEntries { txids });
        self.http.json(request).await
    }

    /// Reads raw transactions by `POST /v1/mempool/raw`, each after its length in 4 bytes, little-endian. The length is 0
    /// for one that is not in the mempool, and a large response covers only the first ids.
    pub async fn mempool_raw(&self, txids: &[HashHex]) -> Result<Bytes, ClientError> {
        let txids = txids.to_vec();
        let path = ["v1", "mempool", "raw"];
        let request = self.http.post(&path, &LookUpEntries { txids });
        self.http.bytes(request).await
    }

    /// Reads `GET /v1/mempool/recent/{txid}`.
    pub async fn recent_transaction(&self, txid: HashHex) -> Result<Bytes, ClientError> {
        let path = ["v1", "mempool", "recent", &txid.to_string()];
        self.http.bytes(self.http.get(&path, &[])).await
    }

    /// Tests or submits transactions by `POST /v1/mempool/admit`.
    pub async fn admit(&self, admit: &Admit) -> Result<Admitted, ClientError> {
        let request = self.http.post(&["v1", "mempool", "admit"], admit);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }

    /// Adds to a transaction's fee delta by `POST /v1/mempool/{txid}/priority` (token).
    pub async fn add_fee_delta(
        &self,
        txid: HashHex,
        fee_delta_sat: i64,
    ) -> Result<Priority, ClientError> {
        let path = ["v1", "mempool", &txid.to_string(), "priority"];
        let request = self.http.post(&path, &Prioritise { fee_delta_sat });
        self.http.json(request).await
    }

    /// Mines one block by `POST /dev/v1/blocks`.
    pub async fn dev_block(&self, block: &DevBlock) -> Result<DevBlockMined, ClientError> {
        let request = self.http.post(&["dev", "v1", "blocks"], block);
        self.http.json(request.timeout(SLOW_TIMEOUT)).await
    }
}
