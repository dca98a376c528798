//! The task that passes over all queues: it wakes the due ones, rescues stuck and failed batches, ends expired holds, sweeps
//! surpluses, and keeps the metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use prometheus_client::metrics::gauge::Gauge;
use synod_api::wallet::{PayoutQueue, PayoutSettings};
use synod_service::{ApiError, Metrics};
use synod_wallet_core::bitcoin::{BlockHash, FeeRate, Txid};
use synod_wallet_hot::{
    hot::{Amendment, RecentWallet, Remedy, Rescue},
    request::Caller,
    responses::count,
    store::Work,
};

use super::{Selection, describe_queue, pay_batch, surplus::Sweeper};
use crate::{AppState, OpenWallet, bodies::broadcast_deadline, error::of_hot};

/// The name and description of a gauge, and what one queue adds to it.
type Measure = (&'static str, &'static str, fn(&PayoutQueue) -> u64);

/// Security: no label names a wallet, because metrics need no token.
const MEASURES: [Measure; 7] = [
    (
        "synod_wallet_payouts_held",
        "Payouts that wait for approval",
        |queue| queue.held.unwrap_or(0).into(),
    ),
    (
        "synod_wallet_payout_shortfall_satoshis",
        "What wallets lack for their queued payouts that are not held",
        |queue| queue.shortfall_sat.unwrap_or_default().to_sat(),
    ),
    (
        "synod_wallet_unexplained_spends",
        "Spends that no stored request explains, as after a restore of a wallet's files",
        |queue| count(queue.unexplained_spends.len()).into(),
    ),
    (
        "synod_wallet_payouts_queued",
        "Payouts that wait for a batch",
        |queue| queue.queued.into(),
    ),
    (
        "synod_wallet_payouts_set_aside",
        "Queued payouts that cannot be paid now",
        |queue| queue.set_aside.into(),
    ),
    (
        "synod_wallet_payout_queues_stalled",
        "Queues whose due batch or sweep could not be paid, or whose sent batch is refused or below the estimate at the fee cap",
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
    sweepers: BTreeMap<String, Sweeper>,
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
            sweepers: BTreeMap::new(),
        }
    }

    pub(super) async fn run(mut self, state: &AppState) {
        loop {
            let queues = self.pass(state).await;
            for (gauge, (_, _, measure)) in self.gauges.iter().zip(MEASURES) {
                gauge.set(
                    queues
                        .iter()
                        .map(measure)
                        .fold(0, i64::saturating_add_unsigned),
                );
            }
            tokio::time::sleep(self.interval).await;
        }
    }

    async fn pass(&mut self, state: &AppState) -> Vec<PayoutQueue> {
        let (mut queues, mut earlier) = (Vec::new(), std::mem::take(&mut self.tried));
        let mut sweepers = std::mem::take(&mut self.sweepers);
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
            if queue.held.is_some()
                && !queue.restored
                && let Err(error) = Box::pin(end_holds(state, &wallet)).await
            {
                tracing::warn!(wallet = name, %error, "an expired payout was not cancelled");
            }
            if queue.sweep.is_some() {
                let mut sweeper = sweepers.remove(name).unwrap_or_default();
                if let Err(error) = sweeper.run(state, &wallet).await {
                    tracing::warn!(wallet = name, %error, "the status of the sweep was not stored");
                }
                self.sweepers.insert(name.to_owned(), sweeper);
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
        let tip = hot.read_recent(RecentWallet::tip).await.map_err(of_hot)?;
        let conditions = Some((tip.hash, rescue.fee_rate()));
        if self.conditions != conditions {
            *self = Self {
                conditions,
                ..Self::default()
            };
        }
        for payout in rescue.batches().await.map_err(of_hot)? {
            let remedies = rescue.remedies(payout).await.map_err(of_hot)?;
            self.apply_first(state, wallet, Some(payout), remedies)
                .await;
        }
        for txid in rescue.payments().await.map_err(of_hot)? {
            let remedies = rescue.payment_remedies(txid).await.map_err(of_hot)?;
            self.apply_first(state, wallet, None, remedies).await;
        }
        Ok(())
    }

    /// Tries the new remedies of a payout's batch, or of a direct payment, until one succeeds.
    async fn apply_first(
        &mut self,
        state: &AppState,
        wallet: &OpenWallet,
        payout: Option<i64>,
        remedies: Vec<Remedy>,
    ) {
        let name = wallet.hot().name();
        for remedy in remedies {
            if !self.is_new(payout, remedy) {
                continue;
            }
            match apply(state, wallet, payout, remedy).await {
                Ok(()) => {
                    tracing::info!(wallet = name, payout, "payment retried, or its fee raised");
                    break;
                }
                Err(error) => {
                    tracing::warn!(wallet = name, payout, %error, "payment still waiting");
                }
            }
        }
    }

    fn is_new(&mut self, payout: Option<i64>, remedy: Remedy) -> bool {
        match remedy {
            Remedy::Amend(request) => self
                .amendments
                .insert((request.txid, request.amendment == Amendment::Cpfp)),
            Remedy::Rebuild(_) | Remedy::Retry => payout.is_some_and(|it| self.payouts.insert(it)),
        }
    }
}

async fn apply(
    state: &AppState,
    wallet: &OpenWallet,
    payout: Option<i64>,
    remedy: Remedy,
) -> Result<(), ApiError> {
    let (hot, explorer) = (wallet.hot(), state.wallets.explorer());
    match remedy {
        Remedy::Amend(request) => {
            let mut order = hot
                .amendment(Some(explorer), &request)
                .await
                .map_err(of_hot)?;
            order.is_automatic = true;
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
    if let Some(payout) = payout {
        pay_batch(
            state,
            wallet,
            Selection::Retry(payout),
            &Caller::Operator,
            None,
        )
        .await?;
    }
    Ok(())
}

/// Cancels the held payouts that have expired.
async fn end_holds(state: &AppState, wallet: &OpenWallet) -> Result<(), ApiError> {
    let (payouts, explorer) = (wallet.hot().payouts(), state.wallets.explorer());
    let ended = payouts.ended_holds().await.map_err(of_hot)?;
    if !ended.is_empty() {
        wallet.refresh(explorer).await?;
    }
    for id in ended {
        payouts
            .cancel(id, &Caller::Operator, Some(explorer))
            .await
            .map_err(of_hot)?;
    }
    Ok(())
}
