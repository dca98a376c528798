//! Client for the explorer's Esplora API.
//!
//! A wallet is synced with one batch request where the explorer supports that (`batch_sync`), else address by address (`scan`).
//! Every request has a timeout and a limit on the size of its response (`http`).

mod batch_sync;
mod contract;
mod feed;
mod http;
pub mod identity;
mod notice;
mod pool;
mod records;
mod scan;
mod scripts;
pub mod stamp;
pub(crate) mod taproot_coins;
mod transactions;
pub(crate) mod unspent;
pub mod validators;

use std::{
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use bdk_esplora::esplora_client::{self, Tx, TxStatus};
use synod_api::stake::StakeStatus;
use synod_service::redact_passwords;
use synod_wallet_core::{
    ErrorKind,
    bitcoin::{
        FeeRate, Script, ScriptBuf, Transaction, Txid,
        consensus::encode::serialize_hex,
        hashes::{Hash as _, sha256},
    },
    stake::StakeTerms,
    wallet::TransactionCost,
};

pub use self::contract::{ContractSpend, ContractState, MAX_CONTRACT_TRANSACTIONS};
pub use self::feed::FeedPage;
pub use self::records::{ProblemKind, ReadError};
pub use self::transactions::Fee;
use crate::finality::Finality;

/// Requests that run at a time in one sync.
const PARALLEL_REQUESTS: usize = 4;
/// Confirmation target of the default fee rate, in blocks.
const FEE_TARGET_BLOCKS: usize = 6;
/// Confirmed transactions that the explorer gives at once; fewer are the last.
const CHAIN_PAGE: usize = 25;
/// How often the history of a script is read again because of a reorganization.
const MAX_HISTORY_RESTARTS: u32 = 3;
/// Where the explorer is unless another is named.
pub const DEFAULT_URL: &str = "http://127.0.0.1:9332/api";

/// Why a request to the explorer failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExplorerError {
    /// The explorer is unreachable, or returned a server error.
    #[error("the explorer at {shown} cannot be reached: {reason}", shown = redact_passwords(.url))]
    Unreachable {
        /// Its address.
        url: String,
        /// What happened.
        reason: String,
        /// The HTTP status, if it responded with an error.
        status: Option<u16>,
    },
    /// The request timed out.
    #[error("the request to the explorer at {shown} timed out", shown = redact_passwords(.0))]
    Timeout(String),
    /// The network refused a transaction.
    #[error("the transaction was rejected: {0}{advice}", advice = transactions::advice(.0))]
    Rejected(String),
    /// The network does not accept a stored transaction now, and may do so later.
    #[error("the network does not accept the transaction yet: {0}")]
    Deferred(String),
    /// The response is invalid.
    #[error("invalid response from the explorer: {0}")]
    Invalid(String),
    /// The wallet is in offline mode.
    #[error("the explorer is not contacted in offline mode")]
    Offline,
    /// The address is not of the form `http://host:port/path`.
    #[error("invalid explorer URL '{0}' (expected http://HOST:PORT/PATH, or the same with https)")]
    Url(String),
}

impl ExplorerError {
    /// Returns the message without the URL, whose path may hold an API key.
    pub fn cause(&self) -> String {
        match self {
            Self::Unreachable { reason, .. } => reason.clone(),
            Self::Timeout(_) => "the request timed out".to_owned(),
            other => other.to_string(),
        }
    }

    /// Returns the stable code of the error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Unreachable { .. } => "explorer-unreachable",
            Self::Timeout(_) => "explorer-timeout",
            Self::Rejected(_) => "tx-rejected",
            Self::Deferred(_) => "payment-unsent",
            Self::Invalid(_) => "explorer-invalid-answer",
            Self::Offline => "offline",
            Self::Url(_) => "explorer-url",
        }
    }

    /// Returns what the error means to the caller.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Unreachable { .. } | Self::Offline => ErrorKind::ExplorerUnreachable,
            Self::Timeout(_) => ErrorKind::ExplorerTimeout,
            Self::Rejected(_) => ErrorKind::Refused,
            Self::Deferred(_) => ErrorKind::Unsent,
            Self::Invalid(_) => ErrorKind::InvalidData,
            Self::Url(_) => ErrorKind::Usage,
        }
    }
}

/// A client of one explorer, or of several that replace each other.
#[derive(Debug, Clone)]
pub struct Explorer {
    http: pool::Pool,
    timeout: Duration,
    /// See [`Self::expecting_fee_rate`].
    feed_fee_rate: Option<Arc<OnceLock<FeeRate>>>,
    /// Shared by all clones, so that the wallets of a service need one request for it.
    coin: Arc<Mutex<identity::ReportedCoin>>,
}

impl Explorer {
    /// Creates a client from the URL of an Esplora API, with or without `/api`, and the timeout of each request.
    /// Several URLs are separated by commas.
    ///
    /// # Errors
    /// [`ExplorerError::Url`] unless it begins with `http://` or `https://`.
    pub fn new(url: &str, timeout: Duration) -> Result<Self, ExplorerError> {
        Ok(Self {
            http: pool::Pool::new(url, timeout.max(Duration::from_secs(1)))?,
            timeout,
            feed_fee_rate: None,
            coin: Arc::default(),
        })
    }

    /// Returns a client for one payment. If that needs an estimate, reading the change feed also fetches the result of
    /// [`Self::fee_rate`].
    #[must_use]
    pub fn expecting_fee_rate(&self, is_needed: bool) -> Self {
        Self {
            feed_fee_rate: is_needed.then(Arc::default),
            ..self.clone()
        }
    }

    /// Adds the gauges of the explorers.
    pub fn register(&self, metrics: &synod_service::Metrics) {
        self.http.0.register(metrics);
    }

    /// Returns the timeout of each request.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Sends a transaction to the network.
    ///
    /// # Errors
    /// [`ExplorerError::Rejected`] with the network's words when it is refused.
    pub async fn broadcast(
        &self,
        transaction: &Transaction,
        fee: Fee,
    ) -> Result<(), ExplorerError> {
        let path = match fee {
            Fee::Checked => "/tx?maxfeerate=0",
            Fee::Unchecked => "/tx",
        };
        let body = ("text/plain", serialize_hex(transaction));
        let response = self.http.send(path, Some(body)).await?;
        match response.success() {
            // Correctness: a node may have accepted the first copy, so this refusal is not definite.
            Err(ExplorerError::Rejected(reason)) if response.is_resent => {
                Err(ExplorerError::Deferred(reason))
            }
            result => result.map(drop),
        }
    }

    /// Returns the confirmation status of a transaction; `None` when it is unknown.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn status(&self, txid: Txid) -> Result<Option<TxStatus>, ExplorerError> {
        let known = self.find(txid).await?;
        Ok(known.map(|tx| tx.status))
    }

    /// Returns what a transaction costs and what it builds on; `None` when it is unknown.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn cost(&self, txid: Txid) -> Result<Option<TransactionCost>, ExplorerError> {
        let known = self.find(txid).await?;
        Ok(known.map(|tx| TransactionCost {
            is_confirmed: tx.status.confirmed,
            fee_sat: tx.fee,
            size_vb: tx.weight.div_ceil(4),
            parents: tx.vin.iter().map(|input| input.txid).collect(),
        }))
    }

    /// Returns the height of the chain.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn height(&self) -> Result<u32, ExplorerError> {
        self.http.get(http::TIP_HEIGHT).await?.parse()
    }

    /// Returns the fee rate for a confirmation within six blocks; zero on a network without fees.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn fee_rate(&self) -> Result<FeeRate, ExplorerError> {
        if let Some(rate) = self.feed_fee_rate.as_deref().and_then(OnceLock::get) {
            return Ok(*rate);
        }
        let estimates = self.http.get("/fee-estimates").await?.json()?;
        let estimate = esplora_client::convert_fee_rate(FEE_TARGET_BLOCKS, estimates);
        Ok(estimate.map_or(FeeRate::BROADCAST_MIN, |rate| fee_rate_of(rate.into())))
    }

    /// Returns the lowest fee rate that the mempool accepts now, in sat/kvB; `None` if the explorer does not say.
    pub(crate) async fn min_fee(&self) -> Option<u32> {
        let response = self.http.send("/v1/fees/precise", None).await.ok()?;
        let rate = response.json::<serde_json::Value>().ok()?["minimumFee"].as_f64()?;
        format!("{:.0}", rate * 1000.0).parse().ok()
    }

    /// Returns the fee rate for a confirmation in the next block; zero on a network without fees.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn next_block_fee_rate(&self) -> Result<FeeRate, ExplorerError> {
        let estimates: std::collections::BTreeMap<u16, f64> =
            self.http.get("/fee-estimates").await?.json()?;
        let soonest = estimates.into_values().next();
        Ok(soonest.map_or(FeeRate::BROADCAST_MIN, fee_rate_of))
    }

    /// Returns a script's transactions with the heights of their blocks, the newest first; no more
    /// than `limit`.
    ///
    /// # Errors
    /// [`ExplorerError::Invalid`] when there are more; see [`ExplorerError`] for the others.
    pub async fn script_transactions(
        &self,
        script: &ScriptBuf,
        limit: usize,
    ) -> Result<Vec<(Transaction, Option<u32>)>, ExplorerError> {
        let history = self.script_history(script, limit).await?;
        Ok(history
            .iter()
            .map(|tx| {
                (
                    tx.to_tx(),
                    tx.status.block_height.filter(|_| tx.status.confirmed),
                )
            })
            .collect())
    }

    async fn script_history(
        &self,
        script: &Script,
        limit: usize,
    ) -> Result<Vec<Tx>, ExplorerError> {
        let mut found = Vec::new();
        let (base, mut last, mut restarts) = (script_path(script), None, 0);
        loop {
            let path = match last {
                Some(last) => format!("{base}/txs/chain/{last}"),
                None => format!("{base}/txs"),
            };
            let response = self.http.get(&path).await?;
            // A reorganization has removed the transaction that the last page ended with.
            if response.status == 422 && last.is_some() && restarts < MAX_HISTORY_RESTARTS {
                (found, last, restarts) = (Vec::new(), None, restarts + 1);
                continue;
            }
            let page: Vec<Tx> = response.json()?;
            let mut confirmed = page.iter().filter(|tx| tx.status.confirmed);
            let is_last = confirmed.clone().count() < CHAIN_PAGE;
            last = confirmed.next_back().map(|tx| tx.txid);
            found.extend(page);
            if found.len() > limit {
                let message = format!("more than {limit} transactions of one address");
                return Err(ExplorerError::Invalid(message));
            }
            if is_last {
                return Ok(found);
            }
        }
    }

    /// Returns the network's terms of stake; `None` where its engine has none.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn stake_terms(&self) -> Result<Option<StakeTerms>, ExplorerError> {
        #[derive(serde::Deserialize)]
        struct Rules {
            #[serde(flatten)]
            status: StakeStatus,
            amendment_height: Option<u32>,
        }
        let Rules {
            status,
            amendment_height,
        } = self.http.send("/stake", None).await?.json()?;
        let is_amended = match amendment_height {
            Some(first) => first <= self.height().await?.saturating_add(1),
            None => false,
        };
        let engine = status.engine;
        Ok(status.terms.map(|terms| {
            let known = StakeTerms {
                engine,
                min_bond_sat: terms.min_bond_sat.to_sat(),
                min_delegation_sat: terms.min_delegation_sat.to_sat(),
                unbonding_blocks: terms.unbonding_blocks,
                slash_percent: terms.slash_percent,
                fee_cap_sat: terms.fee_cap_sat.to_sat(),
                liquid_votes: None,
                is_amended,
            };
            known.with_liquid_votes(terms.has_liquid_votes)
        }))
    }

    /// Returns the height up to which nothing can be reverted; `None` where blocks are never final, and from
    /// explorers that do not report it.
    pub async fn final_height(&self) -> Option<u32> {
        self.finality().await.height
    }

    /// Returns what the explorer reports about finality; nothing if the request fails. An Esplora server that names no engine
    /// has none.
    pub async fn finality(&self) -> Finality {
        let Ok(response) = self.http.send("/stake", None).await else {
            return Finality::default();
        };
        match response.json::<StakeStatus>() {
            Ok(status) => Finality {
                is_supported: Some(status.engine != "pow"),
                height: status.final_height,
            },
            // Correctness: a proxy whose explorer is down may respond with 404 to everything, which says nothing about the engine.
            Err(_) if self.is_plain() && response.status < 429 && self.height().await.is_ok() => {
                Finality {
                    is_supported: Some(false),
                    height: None,
                }
            }
            Err(_) => Finality::default(),
        }
    }

    async fn find(&self, txid: Txid) -> Result<Option<Tx>, ExplorerError> {
        let response = self.http.get(&format!("/tx/{txid}")).await?;
        (response.status != 404)
            .then(|| response.json())
            .transpose()
    }
}

fn script_path(script: &Script) -> String {
    format!("/scripthash/{}", sha256::Hash::hash(script.as_bytes()))
}

/// Turns an estimate in sat/vB into a fee rate, rounded up to at least 1 sat/vB. Only a network without fees estimates zero.
fn fee_rate_of(sat_per_vb: f64) -> FeeRate {
    if sat_per_vb == 0.0 {
        return FeeRate::ZERO;
    }
    let text = format!("{:.3}", sat_per_vb.max(0.0));
    synod_wallet_core::amount::parse_fee_rate(&text)
        .unwrap_or(FeeRate::BROADCAST_MIN)
        .max(FeeRate::BROADCAST_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_http_and_https_urls_are_accepted() {
        for good in [
            "http://127.0.0.1:9332/api",
            "http://explorer:9332/api/",
            "https://x",
        ] {
            assert!(
                Explorer::new(good, Duration::from_secs(1)).is_ok(),
                "{good}"
            );
        }
        for bad in ["", "http://", "ftp://x", "127.0.0.1:9332", "http://a b"] {
            assert_eq!(
                Explorer::new(bad, Duration::from_secs(1))
                    .map(|_| ())
                    .map_err(|e| e.code()),
                Err("explorer-url")
            );
        }
    }

    #[test]
    fn fee_estimates_convert_to_rates_and_invalid_ones_fall_back_to_the_minimum() {
        assert_eq!(fee_rate_of(1.5).to_sat_per_kwu(), 375);
        assert_eq!(fee_rate_of(0.0), FeeRate::ZERO);
        assert_eq!(fee_rate_of(0.0001), FeeRate::BROADCAST_MIN);
        assert_eq!(fee_rate_of(f64::NAN), FeeRate::BROADCAST_MIN);
        assert_eq!(fee_rate_of(-3.0), FeeRate::BROADCAST_MIN);
    }
}
