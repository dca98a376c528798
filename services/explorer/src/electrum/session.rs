//! The state of a session, the table of methods, and the methods of `server`.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use synod_explorer_index::snapshot::Snapshot;

use super::message::{Call, Code, Params, RpcError, RpcResult};
use super::subscriptions::Subscriptions;
use super::version::{Requested, Version};
use crate::state::Explorer;
use crate::state::config::ElectrumConfig;

const SERVER_NAME: &str = concat!("Synod ", env!("CARGO_PKG_VERSION"));

/// One client.
pub(super) struct Session {
    pub(super) explorer: Explorer,
    pub(super) config: Arc<ElectrumConfig>,
    pub(super) subscriptions: Subscriptions,
    /// `None` before `server.version`. Some clients never send it, and are served as 1.4.
    pub(super) version: Option<Version>,
    /// The index has caught up with the node since the current request arrived.
    pub(super) has_waited_for_index: bool,
    /// The connection ends after the current response.
    pub(super) is_closing: bool,
}

impl Session {
    pub(super) fn new(explorer: Explorer, config: Arc<ElectrumConfig>) -> Self {
        Self {
            explorer,
            subscriptions: Subscriptions::new(config.max_history),
            config,
            version: None,
            has_waited_for_index: false,
            is_closing: false,
        }
    }

    /// Runs a method.
    pub(super) fn call<'a>(&'a mut self, call: &'a Call) -> BoxFuture<'a, RpcResult> {
        let Call { method, params } = call;
        Box::pin(async move {
            match method.as_str() {
                "blockchain.block.header" => self.header(params).await,
                "blockchain.block.headers" => self.headers(params).await,
                "blockchain.headers.subscribe" => self.subscribe_headers().await,
                "blockchain.estimatefee" => self.estimate_fee(params).await,
                "blockchain.relayfee" => self.relay_fee().await,
                "blockchain.scripthash.get_balance" => self.balance(params).await,
                "blockchain.scripthash.get_history" => self.history(params).await,
                "blockchain.scripthash.get_mempool" => self.mempool_history(params).await,
                "blockchain.scripthash.listunspent" => self.unspent(params).await,
                "blockchain.scripthash.subscribe" => self.subscribe(params).await,
                "blockchain.scripthash.unsubscribe" => self.unsubscribe(params),
                "blockchain.transaction.broadcast" => self.broadcast(params).await,
                "blockchain.transaction.broadcast_package" => self.broadcast_package(params).await,
                "blockchain.transaction.get" => self.transaction(params).await,
                "blockchain.transaction.get_merkle" => self.merkle_proof(params).await,
                "blockchain.transaction.id_from_pos" => self.txid_at(params).await,
                "mempool.get_fee_histogram" => self.fee_histogram().await,
                "mempool.get_info" => self.mempool_info().await,
                "server.banner" => Ok(json!(SERVER_NAME)),
                "server.donation_address" => Ok(json!("")),
                "server.features" => self.features().await,
                "server.peers.subscribe" => Ok(json!([])),
                "server.ping" => self.ping().await,
                "server.version" => self.negotiate(params),
                _ => {
                    let message = format!("unknown method \"{method:.100}\"");
                    Err(RpcError::new(Code::UnknownMethod, message))
                }
            }
        })
    }

    /// Takes a snapshot that reflects everything that the node acknowledged before the request, and updates the
    /// subscriptions to it.
    pub(super) fn snapshot(&mut self) -> BoxFuture<'_, RpcResult<Snapshot>> {
        Box::pin(async move {
            if !std::mem::replace(&mut self.has_waited_for_index, true) {
                self.explorer.follower.catch_up().await;
            }
            let mut snapshot = self.explorer.snapshots.take().await?;
            self.subscriptions.update(&mut snapshot).await?;
            Ok(snapshot)
        })
    }

    /// Updates the subscriptions after a change. While the tip stays, that needs no database.
    pub(super) async fn follow(&mut self) -> RpcResult<()> {
        let snapshots = &self.explorer.snapshots;
        if self.subscriptions.update_mempool(&snapshots.pool()) {
            return Ok(());
        }
        let mut snapshot = snapshots.take().await?;
        self.subscriptions.update(&mut snapshot).await
    }

    /// Its response follows all notifications that are due, which some clients rely on to poll for them.
    async fn ping(&mut self) -> RpcResult {
        if !self.subscriptions.is_empty() {
            self.snapshot().await?;
        }
        Ok(Value::Null)
    }

    /// Only the first call chooses the version.
    fn negotiate(&mut self, params: &Params) -> RpcResult {
        let requested: Option<Requested> = params.optional(1, "protocol_version")?;
        let chosen = || requested.map_or(Some(Version::MIN), Requested::negotiate);
        self.version = self.version.or_else(chosen);
        let Some(version) = self.version else {
            self.is_closing = true;
            let (min, max) = (Version::MIN, Version::MAX);
            let message = format!("unsupported protocol version (expected {min} to {max})");
            return Err(RpcError::bad(message));
        };
        Ok(json!([SERVER_NAME, version.to_string()]))
    }

    async fn features(&mut self) -> RpcResult {
        let genesis = self.snapshot().await?.reader.block_at(0).await?;
        Ok(json!({
            "genesis_hash": genesis.map(|block| block.hash.to_string()),
            "hash_function": "sha256",
            "hosts": {},
            "protocol_min": Version::MIN.to_string(),
            "protocol_max": Version::MAX.to_string(),
            "pruning": null,
            "server_version": SERVER_NAME,
        }))
    }
}
