//! Fee estimates from the mempool, computed once for all clients.

use std::sync::Arc;
use std::time::Duration;

use synod_api::node::FeeEstimates;
use synod_mempool::{FeeRate, Policy};
use synod_service::ApiError;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::clock;
use crate::config::DevControl;
use crate::http::dev::fees::fee_level;
use crate::http::mempool::read;
use crate::state::AppState;

/// The next blocks that are built to find their lowest fee rates.
const PROJECTED_BLOCKS: usize = 8;
/// The targets in blocks, those of Esplora's `fee-estimates`.
const FAR_TARGETS: [u32; 3] = [144, 504, 1008];
const NEAR_TARGETS: std::ops::RangeInclusive<u32> = 1..=25;
/// How long estimates are reused while the mempool changes.
///
/// Security: building blocks holds a lock that the chain thread needs, so clients must not decide
/// how often that happens.
const MAX_AGE: Duration = Duration::from_secs(1);
/// The largest mempool whose estimates are always current under `synod up`, so that a test sees its own changes.
const MAX_CURRENT_ENTRIES: usize = 1000;
/// The largest mempool whose estimates are not worth a switch to another thread.
const MAX_INLINE_ENTRIES: usize = 16;

/// Computes estimates, and keeps them until the mempool changes.
#[derive(Clone, Default)]
pub(crate) struct Estimator(Arc<Mutex<Option<Estimated>>>);

struct Estimated {
    generation: u64,
    at: Instant,
    estimates: FeeEstimates,
}

impl Estimator {
    /// Returns the estimates, or the fee level that a test has set.
    pub(crate) async fn reported(&self, state: &AppState) -> Result<FeeEstimates, ApiError> {
        let mut fees = self.estimates(state).await?;
        if let Some(level) = fee_level(state).await? {
            fees.estimates.values_mut().for_each(|rate| *rate = level);
        }
        Ok(fees)
    }

    /// Returns estimates that are at most a second old, or still up to date.
    ///
    /// # Errors
    /// The computation panicked.
    async fn estimates(&self, state: &AppState) -> Result<FeeEstimates, ApiError> {
        let mut last = self.0.lock().await;
        let (generation, entries) = {
            let mempool = read(state);
            (mempool.generation(), mempool.len())
        };
        let may_lag = state.stake.dev_control == DevControl::Off || entries > MAX_CURRENT_ENTRIES;
        let is_valid =
            |it: &&Estimated| it.generation == generation || (may_lag && it.at.elapsed() < MAX_AGE);
        if let Some(estimated) = last.as_ref().filter(is_valid) {
            return Ok(estimated.estimates.clone());
        }
        let (generation, estimates) = if entries <= MAX_INLINE_ENTRIES {
            estimate(state)
        } else {
            let state = state.clone();
            let computed = tokio::task::spawn_blocking(move || estimate(&state));
            computed.await.map_err(ApiError::internal)?
        };
        *last = Some(Estimated {
            generation,
            at: Instant::now(),
            estimates: estimates.clone(),
        });
        Ok(estimates)
    }
}

fn estimate(state: &AppState) -> (u64, FeeEstimates) {
    let view = state.chain.view();
    let mempool = read(state);
    let limits = mempool.template_limits(view.height.next(), view.median_time);
    let mut projected = mempool.projected_blocks(&limits, PROJECTED_BLOCKS + 1);
    // A block that left transactions for the next one is full, however much space large ones left unused in it.
    for block in projected.iter_mut().rev().skip(1) {
        block.is_full = true;
    }
    let found = mempool.fee_estimates(&projected, clock::now());
    let within = |blocks: u32| {
        let rate = recommended(
            found.within(blocks as usize),
            found.minimum,
            mempool.policy(),
        );
        (blocks, sat_per_vb(rate))
    };
    let estimates = FeeEstimates {
        minimum_sat_vb: sat_per_vb(found.minimum),
        estimates: NEAR_TARGETS.chain(FAR_TARGETS).map(within).collect(),
    };
    (mempool.generation(), estimates)
}

/// Returns the estimate to report, given the rate that the projected blocks call for.
///
/// Security: on a network without fees it stays zero. Wallets follow it, so a flood would otherwise make all of them pay.
fn recommended(projected: FeeRate, minimum: FeeRate, policy: &Policy) -> FeeRate {
    if policy.has_no_fees() {
        return FeeRate::ZERO;
    }
    let lowest = lowest_estimate(minimum, policy);
    projected.max(lowest).max(with_margin(policy.block_min_fee))
}

/// Adds 2 % to a minimum above the default. Nodes round a size up to whole vbytes, and wallets do not: at 5 sat/vB, a wallet
/// pays 703 sat for 140.5 vB, where a node requires 705.
fn with_margin(minimum: FeeRate) -> FeeRate {
    if minimum > Policy::default().block_min_fee {
        minimum.saturating_add(FeeRate::from_sat_per_kvb(minimum.sat_per_kvb() / 50))
    } else {
        minimum
    }
}

/// Returns the lowest rate to recommend. A minimum that evictions have raised gets a margin: a payment at exactly
/// that rate is refused if its wallet rounds differently, and is the next to be evicted.
fn lowest_estimate(minimum: FeeRate, policy: &Policy) -> FeeRate {
    match minimum > policy.min_relay_fee {
        true => minimum.saturating_add(policy.incremental_relay_fee),
        false => minimum,
    }
}

fn sat_per_vb(rate: FeeRate) -> f64 {
    rate.sat_per_kvb() as f64 / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_raised_minimum_gets_a_margin() {
        for (minimum, lowest) in [(1_000, 1_000), (11_729, 12_729)] {
            let [minimum, lowest] = [minimum, lowest].map(FeeRate::from_sat_per_kvb);
            assert_eq!(lowest_estimate(minimum, &Policy::default()), lowest);
        }
    }

    #[test]
    fn an_estimate_is_zero_exactly_where_blocks_need_no_fee() {
        let rate = FeeRate::from_sat_per_kvb;
        for case @ (relay, block, projected, minimum, expected) in [
            (0, 0, 0, 0, 0),
            (0, 0, 3_000, 1_000, 0),
            (0, 1_000, 0, 0, 1_000),
            (1_000, 1_000, 3_000, 1_000, 3_000),
            (1_000, 1_000, 1_000, 1_000, 1_000),
            (5_000, 5_000, 5_000, 5_000, 5_100),
        ] {
            let policy = Policy {
                min_relay_fee: rate(relay),
                block_min_fee: rate(block),
                ..Policy::default()
            };
            let found = recommended(rate(projected), rate(minimum), &policy);
            assert_eq!(found, rate(expected), "{case:?}");
        }
    }
}
