//! Fee estimates. They are the node's: only it knows the minimum fee rate of its mempool.

use std::sync::Arc;
use std::time::Duration;

use synod_api::node::FeeEstimates;
use synod_explorer_index::node::Node;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::Explorer;
use super::refusal::Refusal;

/// How long a response of the node is reused.
const MAX_AGE: Duration = Duration::from_secs(1);
/// How often estimates are fetched without a request, so that recent ones outlast the node.
const REFRESH: Duration = Duration::from_secs(30);

/// The node's last estimates; clones share them.
#[derive(Clone)]
pub(crate) struct FeeCache(Arc<Mutex<Cached>>);

#[derive(Default)]
struct Cached {
    /// How long the estimates are reused.
    max_age: Duration,
    /// When the last request to the node ended, successful or not.
    fetched_at: Option<Instant>,
    estimates: Option<FeeEstimates>,
}

impl FeeCache {
    pub(crate) fn new(reuses: bool) -> Self {
        Self(Arc::new(Mutex::new(Cached {
            max_age: if reuses { MAX_AGE } else { Duration::ZERO },
            ..Cached::default()
        })))
    }

    async fn fetch(&self, node: &Node) -> Option<FeeEstimates> {
        let called_at = Instant::now();
        let mut cached = self.0.lock().await;
        // Callers that waited for a request share its result, also a failure.
        let is_fresh = |at: Instant| {
            at > called_at || (cached.estimates.is_some() && at.elapsed() < cached.max_age)
        };
        if !cached.fetched_at.is_some_and(is_fresh) {
            let (asked_at, estimates) = (Instant::now(), node.fees_soon().await);
            // A response may lack what changed after its request began.
            let is_exact = estimates.is_some() && cached.max_age.is_zero();
            cached.fetched_at = Some(if is_exact { asked_at } else { Instant::now() });
            cached.estimates = estimates.or(cached.estimates.take());
        }
        cached.estimates.clone()
    }
}

impl Explorer {
    /// Returns the lowest fee rate that nodes relay: the chain spec's, or else Bitcoin Core 28's.
    pub(crate) fn min_relay_sat_kvb(&self) -> f64 {
        self.follower.min_fee_sat_kvb().map_or(1000.0, f64::from)
    }

    /// Waits until the index has what the node had accepted, and returns fee estimates. Where those are not cached, one
    /// request to the node serves both.
    pub(crate) async fn catch_up_with_fees(&self) -> Option<FeeEstimates> {
        let is_uncached = self.fees.0.lock().await.max_age.is_zero();
        if is_uncached
            && self.follower.is_connected()
            && let Some(newest) = self.node.newest_event_with_fees().await
        {
            self.follower.catch_up_to(newest.id).await;
            return newest.fees;
        }
        tokio::join!(self.follower.catch_up(), self.fees.fetch(&self.node)).1
    }

    /// Returns the node's fee estimates; while it is unreachable, the last ones.
    ///
    /// # Errors
    /// The node has not responded since the start.
    pub(crate) async fn fee_estimates(&self) -> Result<FeeEstimates, Refusal> {
        let estimates = self.fees.fetch(&self.node).await;
        estimates.ok_or_else(|| {
            Refusal::unavailable("no fee estimates yet: the node has not responded; try again")
        })
    }
}

/// Returns the fee rate in sat/vB for confirmation within a number of blocks.
pub(crate) fn rate_within(fees: &FeeEstimates, blocks: u32) -> f64 {
    let nearest = fees.estimates.range(..=blocks).next_back();
    nearest.map_or(fees.minimum_sat_vb, |(_, rate)| *rate)
}

/// Refreshes the estimates until shutdown.
pub(crate) async fn refresh(explorer: Explorer) {
    let refreshing = async {
        loop {
            let is_known = explorer.fee_estimates().await.is_ok();
            sleep(if is_known { REFRESH } else { MAX_AGE }).await;
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = refreshing => {}
    }
}
