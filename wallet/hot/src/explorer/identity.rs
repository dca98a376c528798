//! Which network an explorer serves (ADR 29).

use std::sync::{MutexGuard, PoisonError};

use serde::Deserialize;
use synod_api::node::Allocation;
use synod_wallet_core::amount::Ticker;
use synod_wallet_core::bitcoin::{
    BlockHash,
    hashes::{Hash as _, sha256},
};

use super::{Explorer, ExplorerError, http::Response};

pub(super) const BACKEND_INFO: &str = "/v1/backend-info";

/// What distinguishes networks. All have the same genesis block, and those with the same rules have the same chain id.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct NetworkIdentity {
    /// `None` before the explorer has reached a node.
    pub(crate) chain_id: Option<String>,
    #[serde(rename = "first_block_hash")]
    pub(crate) first_block: Option<String>,
    pub(crate) instance: Option<Instance>,
    /// The name of its coin, which distinguishes nothing.
    pub(crate) ticker: Option<String>,
    /// Its first balances, which follow from the chain id and the first block.
    pub(crate) allocation: Option<Allocation>,
    /// The minimum fee rate of its chain spec, which distinguishes nothing.
    pub(crate) min_fee_sat_kvb: Option<u32>,
}

/// What the explorer last reported about the network's coin.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ReportedCoin {
    ticker: Option<Ticker>,
    allocation: Option<Allocation>,
    min_fee: Option<u32>,
    /// Whether another request would add nothing. An explorer may not have reached its node, or block 1, yet.
    is_complete: bool,
}

/// A data directory of `synod up`. Two of them can have identical blocks.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Instance {
    pub(crate) id: String,
    pub(crate) reverts: u32,
}

/// The network that an explorer must serve. The port of a stopped network may be another's by now.
#[derive(Debug, Clone)]
pub enum ExpectedNetwork {
    /// That of a data directory; those of earlier releases have no instance.
    Instance(Option<Instance>),
    /// One with this chain id.
    Chain(String),
    /// The selected network does not exist, for this reason, and no explorer is contacted.
    Missing(String),
}

impl ExpectedNetwork {
    pub(super) fn matches(&self, reported: Option<&NetworkIdentity>) -> bool {
        match self {
            Self::Instance(own) => {
                reported.and_then(NetworkIdentity::instance_id) == own.as_ref().map(|it| &*it.id)
            }
            Self::Chain(own) => reported
                .and_then(|it| it.chain_id.as_ref())
                .is_none_or(|id| id == own),
            Self::Missing(_) => false,
        }
    }
}

#[derive(Deserialize)]
struct Backend {
    backend: String,
    #[serde(flatten)]
    identity: NetworkIdentity,
}

impl NetworkIdentity {
    /// Identifies a network by the files of its data directory.
    pub fn of_instance(chain_id: String, instance: Instance) -> Self {
        Self {
            chain_id: Some(chain_id),
            first_block: None,
            instance: Some(instance),
            ticker: None,
            allocation: None,
            min_fee_sat_kvb: None,
        }
    }

    pub(super) fn read(response: &Response) -> Result<Option<Self>, ExplorerError> {
        if matches!(response.status, 404 | 405) {
            return Ok(None);
        }
        let body = serde_json::from_slice::<Backend>(response.success()?).ok();
        Ok(body
            .filter(|it| it.backend == "synod-explorer")
            .map(|it| it.identity))
    }

    /// Returns how many of the optional parts both identities have; `None` if they are of different networks.
    pub(crate) fn agreement(&self, other: &Self) -> Option<usize> {
        let pairs = [
            self.first_block
                .as_deref()
                .zip(other.first_block.as_deref()),
            self.instance_id().zip(other.instance_id()),
        ];
        let known = Vec::from_iter(pairs.into_iter().flatten());
        let is_same = known.iter().all(|(ours, theirs)| ours == theirs)
            && (!known.is_empty() || self.chain_id == other.chain_id);
        is_same.then_some(known.len())
    }

    pub(crate) fn instance_id(&self) -> Option<&str> {
        Some(&self.instance.as_ref()?.id)
    }

    /// Returns the part of a file name that stands for the network.
    pub(crate) fn key(&self) -> String {
        let parts = serde_json::json!([self.chain_id, self.first_block, self.instance_id()]);
        short_hash(&parts.to_string())
    }
}

impl Explorer {
    /// Makes all requests fail until the explorer has identified itself as that of a network.
    #[must_use]
    pub fn expecting(self, network: Option<ExpectedNetwork>) -> Self {
        if let Some(network) = network {
            let mut all = self.http.0.all().to_vec();
            for http in &mut all {
                http.expected = Some((network.clone(), tokio::sync::OnceCell::new()).into());
            }
            self.http.0.replace(&all);
        }
        self
    }

    /// Returns the identity of the network; `None` from a plain Esplora server.
    pub(crate) async fn identity(&self) -> Result<Option<NetworkIdentity>, ExplorerError> {
        let identity = NetworkIdentity::read(&self.http.send(BACKEND_INFO, None).await?)?;
        let network = identity.as_ref();
        *self.reported_coin() = ReportedCoin {
            ticker: network.and_then(|it| it.ticker.as_ref()?.parse().ok()),
            allocation: network.and_then(|it| it.allocation),
            min_fee: network.and_then(|it| it.min_fee_sat_kvb),
            is_complete: network.is_none_or(|it| it.chain_id.is_some() && it.allocation.is_some()),
        };
        Ok(identity)
    }

    fn reported_coin(&self) -> MutexGuard<'_, ReportedCoin> {
        self.coin.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the network's first balances, with a request unless they are known; `None` also if that fails.
    pub(crate) async fn allocation(&self) -> Option<Allocation> {
        let coin = *self.reported_coin();
        if coin.is_complete {
            return coin.allocation;
        }
        self.identity().await.ok()??.allocation
    }

    /// Returns the name of the network's coin without a request. It is known once a wallet has synced.
    pub fn last_ticker(&self) -> Option<Ticker> {
        self.reported_coin().ticker
    }

    /// Returns the minimum fee rate of the chain spec without a request. It is known once a wallet has synced.
    pub(crate) fn last_min_fee(&self) -> Option<u32> {
        self.reported_coin().min_fee
    }

    /// Returns the name of the network's coin; `None` also if the explorer does not respond.
    pub async fn ticker(&self) -> Option<Ticker> {
        self.identity().await.ok()??.ticker?.parse().ok()
    }

    /// Returns the longest `OP_RETURN` script that nodes relay; `None` if the explorer does not report that, or does not respond.
    ///
    /// It is requested each time, because operators can change it while a wallet service runs.
    pub(crate) async fn max_data_bytes(&self) -> Option<usize> {
        #[derive(Deserialize)]
        struct Policy {
            max_data_bytes: usize,
        }
        let response = self.http.send(BACKEND_INFO, None).await.ok()?;
        Some(response.json::<Policy>().ok()?.max_data_bytes)
    }

    /// Returns the time of the network's clock; `None` if the explorer does not report it, or does not respond.
    ///
    /// Security: it serves only the checks of a contract's timelocks. No limit of a wallet depends on it.
    pub(super) async fn network_time(&self) -> Option<u64> {
        #[derive(Deserialize)]
        struct Reading {
            time: u32,
        }
        let path = format!("{BACKEND_INFO}?time=true");
        let response = self.http.send(&path, None).await.ok()?;
        Some(response.json::<Reading>().ok()?.time.into())
    }

    /// Returns whether a block is on the active chain.
    pub(crate) async fn has_block(
        &self,
        height: u32,
        hash: BlockHash,
    ) -> Result<bool, ExplorerError> {
        Ok(self.block_hash(height).await? == Some(hash))
    }

    /// Returns the hash of the active chain's block at a height, if the chain is that long.
    pub(crate) async fn block_hash(&self, height: u32) -> Result<Option<BlockHash>, ExplorerError> {
        let response = self.http.get(&format!("/block-height/{height}")).await?;
        (response.status != 404)
            .then(|| response.parse())
            .transpose()
    }

    /// Returns a hash of the first URL, which is not stored because it may hold a password.
    pub fn url_hash(&self) -> String {
        short_hash(&self.http.0.all()[0].url)
    }
}

fn short_hash(text: &str) -> String {
    let mut hash = sha256::Hash::hash(text.as_bytes()).to_string();
    hash.truncate(synod_wallet_offline::home::NETWORK_KEY_CHARS);
    hash
}
