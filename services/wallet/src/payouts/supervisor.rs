//! The task that passes over all queues: it wakes the due ones, rescues stuck and failed batches, ends expired holds, sweeps
//! surpluses, and keeps the metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use synod_api::wallet::PayoutSettings;
use synod_service::{ApiError, Metrics};
use synod_wallet_core::bitcoin::{BlockHash, FeeRate, Txid};
use synod_wallet_hot::{
    hot::{Amendment, RecentWallet, Remedy, Rescue},
    request::Caller,
    store::Work,
};

use super::{
    Selection, describe_queue,
    gauges::{Gauges, Reading},
    pay_batch,
    surplus::Sweeper,
};
use crate::{AppState, OpenWallet, bodies::broadcast_deadline, error::of_hot};

/// The remedies that were tried for one wallet. Each refusal leaves a failed payment, so none is repeated before the
/// next block or fee rate.
#[derive(Default)]
struct Tried {
    conditions: Option<(BlockHash, Option<FeeRate>)>,
    payouts: BTreeSet<i64>,
    /// The transactions whose fee was raised, and whether by a child. The batches of one chain have the same remedies.
    amendments: BTreeSet<(Txid, bool)>,
}

/// The state of the task.
pub(crate) struct Supervisor {
    gauges: Gauges,
    pub(super) interval: Duration,
    tried: BTreeMap<String, Tried>,
    sweepers: BTreeMap<String, Sweeper>,
}

impl Supervisor {
    /// Registers the metrics; `interval` is the pause between two passes.
    pub(crate) fn new(metrics: &Metrics, interval: Duration) -> Self {
        Self {
            gauges: Gauges::register(metrics),
            interval,
            tried: BTreeMap::new(),
            sweepers: BTreeMap::new(),
        }
    }

    /// Makes one pass. Returns whether a block, a fee rate or the clock could give a later pass something to do.
    pub(super) async fn run(&mut self, state: &AppState) -> bool {
        let readings = self.pass(state).await;
        self.gauges.set(&readings);
        readings.iter().any(|Reading { queue, .. }| {
            queue.settings.retry_failed
                || queue.settings.max_fee_rate_sat_vb.is_some()
                || queue.held.is_some()
                || queue.sweep.is_some()
        })
    }

    async fn pass(&mut self, state: &AppState) -> Vec<Reading> {
        let (mut readings, mut earlier) = (Vec::new(), std::mem::take(&mut self.tried));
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
            let backlog = wallet.hot().backlog(state.wallets.explorer()).await;
            if let Err(error) = &backlog {
                tracing::warn!(wallet = name, %error, "the waiting payments were not counted");
            }
            readings.push(Reading {
                queue,
                backlog: backlog.unwrap_or_default(),
                is_watch_only: wallet.is_watch_only(),
            });
        }
        readings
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
