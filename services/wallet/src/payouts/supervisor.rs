//! The task that passes over all queues: it wakes the due ones, rescues stuck and failed batches, and keeps the metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use prometheus_client::metrics::gauge::Gauge;
use synod_api::wallet::{PayoutQueue, PayoutSettings};
use synod_service::{ApiError, Metrics};
use synod_wallet_core::{
    bitcoin::{BlockHash, FeeRate, Txid},
    wallet::Wallet,
};
use synod_wallet_hot::{
    hot::{Amendment, Remedy, Rescue},
    responses::count,
    store::Work,
};

use super::{Selection, describe_queue, pay_batch};
use crate::{AppState, OpenWallet, bodies::broadcast_deadline, error::of_hot};

/// The name and description of a gauge, and what one queue adds to it.
type Measure = (&'static str, &'static str, fn(&PayoutQueue) -> u32);

/// Security: no label names a wallet, because metrics need no token.
const MEASURES: [Measure; 5] = [
    (
        "synod_wallet_unexplained_spends",
        "Spends that no stored request explains, as after a restore of a wallet's files",
        |queue| count(queue.unexplained_spends.len()),
    ),
    (
        "synod_wallet_payouts_queued",
        "Payouts that wait for a batch",
        |queue| queue.queued,
    ),
    (
        "synod_wallet_payouts_set_aside",
        "Queued payouts that cannot be paid now",
        |queue| queue.set_aside,
    ),
    (
        "synod_wallet_payout_queues_stalled",
        "Queues whose due batch could not be paid, or whose sent batch is refused or below the estimate at the fee cap",
        |queue| queue.error.is_some().into(),
    ),
    (
        "synod_wallet_payout_queues_locked",
        "Queues with payouts whose wallet is locked",
        |queue| (queue.queued > 0 && queue.locked == Some(true)).into(),
    ),
];

/// The remedies that were tried for one wallet. Each refusal leaves a failed payment, so none is repeated before the
/// next block or fee rate.
#[derive(Default)]
struct Tried {
    conditions: Option<(BlockHash, Option<FeeRate>)>,
    payouts: BTreeSet<i64>,
    /// The amended transactions, and whether by a child. The batches of one chain have the same remedies.
    amendments: BTreeSet<(Txid, bool)>,
}

/// The state of the task.
pub(crate) struct Supervisor {
    gauges: [Gauge; MEASURES.len()],
    interval: Duration,
    tried: BTreeMap<String, Tried>,
}

impl Supervisor {
    /// Registers the metrics; `interval` is the pause between two passes.
    pub(crate) fn new(metrics: &Metrics, interval: Duration) -> Self {
        let gauges = MEASURES.map(|(name, help, _)| {
            let gauge: Gauge = Gauge::default();
            metrics.register(|registry| registry.register(name, help, gauge.clone()));
            gauge
        });
        Self {
            gauges,
            interval,
            tried: BTreeMap::new(),
        }
    }

    pub(super) async fn run(mut self, state: &AppState) {
        loop {
            let queues = self.pass(state).await;
            for (gauge, (_, _, measure)) in self.gauges.iter().zip(MEASURES) {
                gauge.set(queues.iter().map(|queue| i64::from(measure(queue))).sum());
            }
            tokio::time::sleep(self.interval).await;
        }
    }

    async fn pass(&mut self, state: &AppState) -> Vec<PayoutQueue> {
        let (mut queues, mut earlier) = (Vec::new(), std::mem::take(&mut self.tried));
        let mut round = state.wallets.round(Work::Payouts).await;
        while let Some(wallet) = round.next().await {
            let name = wallet.hot().name();
            let queue = describe_queue(state, &wallet).await.ok();
            if queue.as_ref().is_none_or(|queue| queue.due_at.is_some()) {
                state.payouts.wake(name.to_owned()).await;
            }
            let Some(queue) = queue else { continue };
            let settings = queue.settings;
            let is_enabled = settings.retry_failed || settings.max_fee_rate_sat_vb.is_some();
            if is_enabled && !settings.paused && wallet.keys().is_ok() {
                let mut tried = earlier.remove(name).unwrap_or_default();
                if let Err(error) = tried.rescue(state, &wallet, settings).await {
                    tracing::warn!(wallet = name, %error, "the batches were not checked");
                }
                self.tried.insert(name.to_owned(), tried);
            }
            queues.push(queue);
        }
        queues
    }
}

impl Tried {
    async fn rescue(
        &mut self,
        state: &AppState,
        wallet: &OpenWallet,
        settings: PayoutSettings,
    ) -> Result<(), ApiError> {
        let (hot, explorer) = (wallet.hot(), state.wallets.explorer());
        wallet.accounts(explorer).await?;
        let rescue = Rescue::new(hot, explorer, settings).await.map_err(of_hot)?;
        let tip = hot.read_recent(Wallet::tip).await.map_err(of_hot)?;
        let conditions = Some((tip.hash, rescue.fee_rate()));
        if self.conditions != conditions {
            *self = Self {
                conditions,
                ..Self::default()
            };
        }
        for payout in rescue.batches().await.map_err(of_hot)? {
            for remedy in rescue.remedies(payout).await.map_err(of_hot)? {
                if !self.is_new(payout, remedy) {
                    continue;
                }
                match apply(state, wallet, payout, remedy).await {
                    Ok(()) => {
                        tracing::info!(
                            wallet = hot.name(),
                            payout,
                            "batch retried, or its fee raised"
                        );
                        break;
                    }
                    Err(error) => {
                        tracing::warn!(wallet = hot.name(), payout, %error, "batch still waiting");
                    }
                }
            }
        }
        Ok(())
    }

    fn is_new(&mut self, payout: i64, remedy: Remedy) -> bool {
        match remedy {
            Remedy::Amend(request) => self
                .amendments
                .insert((request.txid, request.amendment == Amendment::Cpfp)),
            Remedy::Rebuild(_) | Remedy::Retry => self.payouts.insert(payout),
        }
    }
}

async fn apply(
    state: &AppState,
    wallet: &OpenWallet,
    payout: i64,
    remedy: Remedy,
) -> Result<(), ApiError> {
    let (hot, explorer) = (wallet.hot(), state.wallets.explorer());
    match remedy {
        Remedy::Amend(request) => {
            let order = hot
                .amendment(Some(explorer), &request)
                .await
                .map_err(of_hot)?;
            wallet
                .pay(explorer, &order, broadcast_deadline(state))
                .await?;
            return Ok(());
        }
        Remedy::Rebuild(txid) => hot
            .deliveries()
            .give_up(txid, Some(explorer))
            .await
            .map_err(of_hot)?,
        Remedy::Retry => {}
    }
    pay_batch(state, wallet, Selection::Retry(payout), None)
        .await
        .map(drop)
}
