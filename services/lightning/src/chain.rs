//! The node's view of the chain. The library syncs only when it is told to, and sends transactions in the background, so
//! requests that depend on the chain catch up first and look for their transaction afterwards.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use esplora_client::{AsyncClient, Builder};
use ldk_node::Node;
use ldk_node::bitcoin::{OutPoint, Txid};
use lightning::ln::channelmanager::PaymentId;
use synod_api::ExplorerClient;
use synod_api::client::{Method, SERVICE_USER_AGENT};
use synod_api::sync::StateQuery;
use tokio::sync::{Mutex, MutexGuard, watch};
use tokio::time::timeout;

use crate::config::Settings;
use crate::outbox::Outbox;
use crate::poll::within;

/// How long the explorer has to respond.
const EXPLORER_LIMIT: Duration = Duration::from_secs(3);
/// How long a request waits for a sync; then it goes on with what the node knows.
const SYNC_LIMIT: Duration = Duration::from_secs(5);
/// How long a transaction may take to reach the explorer.
const BROADCAST_LIMIT: Duration = Duration::from_secs(10);

/// The node with its explorer. Clones share it.
#[derive(Clone)]
pub(crate) struct Chain {
    node: Arc<Node>,
    pub(crate) explorer: ExplorerClient,
    pub(crate) esplora: AsyncClient,
    outbox: Outbox,
    /// The explorer's state before the last sync. The lock is held during a sync.
    synced: Arc<Mutex<Option<String>>>,
    spending: Arc<Mutex<()>>,
    ticker: watch::Sender<Option<String>>,
}

impl Chain {
    /// Connects a node to the explorer of its settings.
    ///
    /// # Errors
    /// The URL is invalid, or the system's certificates cannot be used.
    pub(crate) fn new(node: Arc<Node>, outbox: Outbox, settings: &Settings) -> Result<Self> {
        let esplora = Builder::new(&settings.esplora())
            .header("user-agent", SERVICE_USER_AGENT)
            .timeout(EXPLORER_LIMIT.as_secs());
        Ok(Self {
            node,
            explorer: ExplorerClient::new(&settings.explorer)?,
            esplora: esplora.build_async()?,
            outbox,
            synced: Arc::default(),
            spending: Arc::default(),
            ticker: watch::Sender::new(None),
        })
    }

    /// Syncs the node, unless it has seen this state of the explorer and `repeats` is false.
    ///
    /// # Errors
    /// The reason why the sync failed.
    pub(crate) async fn sync(&self, state: String, repeats: bool) -> Result<(), String> {
        let mut synced = Arc::clone(&self.synced).lock_owned().await;
        if !repeats && synced.as_ref() == Some(&state) {
            return Ok(());
        }
        let node = Arc::clone(&self.node);
        // Correctness: the thread has the lock, since it goes on if this future is dropped.
        let syncing = move || node.sync_wallets().map(|()| *synced = Some(state));
        let done = tokio::task::spawn_blocking(syncing).await;
        let done = done.map_err(|error| error.to_string())?;
        done.map_err(|error| error.to_string())
    }

    /// Waits for a sync that runs, and lets no other begin while the result is kept.
    pub(crate) async fn pause(&self) -> MutexGuard<'_, Option<String>> {
        self.synced.lock().await
    }

    /// Returns the explorer's state; none if it does not respond.
    pub(crate) async fn state(&self) -> Option<String> {
        let query = StateQuery::default();
        let state = timeout(EXPLORER_LIMIT, self.explorer.state(&query)).await;
        Some(state.ok()?.ok()?.state)
    }

    /// Syncs the node with the explorer's blocks and mempool. Returns the explorer's state; none if it does not respond.
    pub(crate) async fn catch_up(&self) -> Option<String> {
        let state = self.state().await?;
        // The task that follows the chain repeats a sync that fails, and reports it.
        let _ = timeout(SYNC_LIMIT, self.sync(state.clone(), false)).await;
        Some(state)
    }

    /// Syncs the node if the explorer has more blocks. Other nodes refuse a payment whose expiry follows from an old height.
    pub(crate) async fn catch_up_with_blocks(&self) {
        let height = timeout(EXPLORER_LIMIT, self.explorer.height()).await;
        if matches!(height, Ok(Ok(it)) if it > self.node.status().current_best_block.height) {
            self.catch_up().await;
        }
    }

    /// Waits for the turn to spend on-chain coins, and catches up; none if the explorer cannot pass a transaction on. The
    /// wallet learns of its own transactions only from the explorer, so without turns two of them would spend the same coins.
    pub(crate) async fn turn_to_spend(&self) -> Option<MutexGuard<'_, ()>> {
        let turn = self.spending.lock().await;
        // A proxy may hide the route, so only the explorer's own "not ready" counts.
        let is_ready = || async {
            let ready = self.explorer.ready().await;
            !ready.is_err_and(|it| it.status() == Some(503))
        };
        if !within(SYNC_LIMIT, is_ready).await || !self.send_again().await {
            return None;
        }
        self.catch_up().await.map(|_| turn)
    }

    /// Sends the transactions that the explorer has not taken yet; false if it still cannot.
    pub(crate) async fn send_again(&self) -> bool {
        let sent = self.outbox.send(self).await;
        sent.inspect_err(|error| tracing::warn!(%error, "a transaction is not sent yet"))
            .is_ok()
    }

    /// Waits until the explorer has a transaction of the wallet, and catches up; false if it does not arrive in time.
    pub(crate) async fn wait_for_transaction(&self, txid: Txid) -> bool {
        let is_known = || async { matches!(self.esplora.get_tx(&txid).await, Ok(Some(_))) };
        let has_arrived = within(BROADCAST_LIMIT, is_known).await;
        self.catch_up().await;
        has_arrived
    }

    /// Waits until the explorer has a transaction that closes a channel; false if none arrives in time.
    pub(crate) async fn wait_for_close(&self, funding: OutPoint) -> bool {
        let is_spent = || async { matches!(self.spender(funding).await, Ok(Some(_))) };
        within(BROADCAST_LIMIT, is_spent).await
    }

    /// Finds the transaction that spends an output, in a block or in the mempool.
    ///
    /// # Errors
    /// The explorer does not respond.
    pub(crate) async fn spender(
        &self,
        output: OutPoint,
    ) -> Result<Option<Txid>, esplora_client::Error> {
        let (txid, vout) = (&output.txid, output.vout.into());
        let status = self.esplora.get_output_status(txid, vout).await?;
        Ok(status.and_then(|it| it.txid))
    }

    /// Returns whether the on-chain wallet counts a transaction.
    pub(crate) fn is_in_wallet(&self, txid: Txid) -> bool {
        self.node.payment(&PaymentId(*txid.as_ref())).is_some()
    }

    /// Returns the name of the network's coin, if it has its own.
    pub(crate) fn ticker(&self) -> Option<String> {
        self.ticker.borrow().clone()
    }

    /// Reads the name of the coin from the explorer; the last one stays if that fails.
    pub(crate) async fn update_ticker(&self) {
        let about = self
            .explorer
            .call(Method::GET, "/api/v1/backend-info", None, None);
        if let Ok(Ok(about)) = timeout(EXPLORER_LIMIT, about).await {
            let ticker = about["ticker"].as_str().map(str::to_owned);
            self.ticker.send_replace(ticker);
        }
    }
}
