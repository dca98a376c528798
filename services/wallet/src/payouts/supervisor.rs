//! The task that passes over all queues: it wakes the due ones, rescues stuck and failed batches, ends expired holds, sweeps
//! surpluses, and keeps the metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use prometheus_client::metrics::gauge::Gauge;
use synod_api::wallet::{PayoutQueue, PayoutSettings};
use synod_service::{ApiError, Metrics};
use synod_wallet_core::bitcoin::{BlockHash, FeeRate, Txid};
use synod_wallet_hot::decide::Intent;
use synod_wallet_hot::{
    hot::{Amendment, RecentWallet, Remedy, Rescue},
    reads,
    request::Caller,
    responses::count,
    store::Work,
};

use super::{
    Selection, describe_queue,
    gauges::{Gauges, Reading},
    pay_batch,
    surplus::Sweeper,
};
use crate::{AppState, OpenWallet, bodies::broadcast_deadline, error::of_hot, jobs::Jobs, ticker};

/// The remedies that were tried for one wallet. Each refusal leaves a failed payment, so none is repeated before the
/// next block or fee rate.
#[derive(Default)]
struct Tried {
    conditions: Option<(BlockHash, Option<FeeRate>)>,
    payouts: BTreeSet<i64>,
    /// The transactions whose fee was raised, and whether by a child. The batches of one chain have the same remedies.
    amendments: BTreeSet<(Txid, bool)>,
}

/// What the next visit of a wallet needs from the last one.
#[derive(Default)]
struct Memory {
    tried: Option<Tried>,
    sweeper: Option<Sweeper>,
}

/// The result of a pass over one wallet.
#[derive(Default)]
struct Visit {
    memory: Memory,
    reading: Option<Reading>,
    /// Whether another process holds the wallet.
    is_held: bool,
}

/// The state of the task.
pub(crate) struct Supervisor {
    gauges: Gauges,
    held_gauge: Gauge,
    pub(super) interval: Duration,
    jobs: Jobs<Visit>,
    /// The last visit of each wallet. While the next one runs, that has its memory.
    visits: BTreeMap<String, Visit>,
}

impl Supervisor {
    /// Registers the metrics; `interval` is the pause between two passes.
    pub(crate) fn new(metrics: &Metrics, interval: Duration) -> Self {
        let held_gauge: Gauge = Gauge::default();
        let help = "Wallets that another process keeps locked, such as a suspended command";
        metrics.register(|it| it.register("synod_wallet_held_wallets", help, held_gauge.clone()));
        Self {
            gauges: Gauges::register(metrics),
            held_gauge,
            interval,
            jobs: Jobs::new(1),
            visits: BTreeMap::new(),
        }
    }

    /// Makes one pass; that of a step also waits for slow wallets. Returns whether a block, a fee rate or the clock could give a
    /// later pass something to do.
    pub(super) async fn run(&mut self, state: &AppState, is_step: bool) -> bool {
        if is_step {
            self.jobs.finish().await;
        }
        self.collect();
        let names = state.wallets.names_for(Work::Payouts).await;
        for name in &names {
            if self.jobs.has(name) {
                continue;
            }
            let last = self.visits.get_mut(name);
            let memory = last.map(|it| std::mem::take(&mut it.memory));
            let job = Box::pin(visit(
                state.clone(),
                name.clone(),
                memory.unwrap_or_default(),
            ));
            let job = ticker::scope(Arc::clone(&state.wallets), job);
            self.jobs.start(name.clone(), job).await;
            if is_step {
                self.jobs.finish().await;
            }
        }
        self.jobs.settle().await;
        self.collect();
        let unopened = state.wallets.held_closed().await;
        let names = BTreeSet::from_iter(names);
        self.visits.retain(|name, _| names.contains(name));
        let readings = Vec::from_iter(self.visits.values().filter_map(|it| it.reading.as_ref()));
        self.gauges.set(&readings);
        let held = self.visits.iter().filter(|(_, it)| it.is_held);
        let held = BTreeSet::from_iter(held.map(|(name, _)| name).chain(&unopened));
        self.held_gauge.set(count(held.len()).into());
        !held.is_empty()
            || !self.jobs.is_empty()
            || readings.iter().any(|Reading { queue, .. }| {
                queue.settings.retry_failed
                    || queue.settings.max_fee_rate_sat_vb.is_some()
                    || queue.held.is_some()
                    || queue.sweep.is_some()
            })
    }

    /// Ends the visits that still run.
    pub(super) async fn stop(self) {
        self.jobs.stop().await;
    }

    fn collect(&mut self) {
        for (name, mut visit) in self.jobs.take_results() {
            let last = self.visits.remove(&name).unwrap_or_default();
            if visit.is_held {
                visit.reading = visit.reading.or(last.reading);
            }
            match (last.is_held, visit.is_held) {
                (false, true) => tracing::warn!(
                    wallet = name,
                    "another process holds the wallet, such as a suspended command; it is not synced and pays nothing"
                ),
                (true, false) => tracing::info!(wallet = name, "the wallet is free again"),
                _ => {}
            }
            self.visits.insert(name, visit);
        }
    }
}

/// Does a wallet's part of a pass. One that is held is only read.
async fn visit(state: AppState, name: String, mut memory: Memory) -> Visit {
    let (reading, is_held) = match state.wallets.open_for(Work::Payouts, &name).await {
        Ok(Some(wallet)) => {
            let is_held = wallet
                .hot()
                .check_free()
                .await
                .is_err_and(|it| it.is_held());
            let queue = reads::scope(describe_queue(&state, &wallet)).await.ok();
            if queue.as_ref().is_none_or(|queue| queue.due_at.is_some()) {
                state.payouts.wake(name).await;
            }
            if let (Some(queue), false) = (&queue, is_held) {
                memory = Box::pin(tend(&state, &wallet, queue, memory)).await;
            }
            match queue {
                Some(queue) => (Some(read(&state, &wallet, queue).await), is_held),
                None => (None, is_held),
            }
        }
        Ok(None) => (None, false),
        Err(_) => (None, true),
    };
    Visit {
        memory,
        reading,
        is_held,
    }
}

/// Rescues a wallet's batches, ends its expired holds, and sweeps its surplus.
async fn tend(
    state: &AppState,
    wallet: &OpenWallet,
    queue: &PayoutQueue,
    earlier: Memory,
) -> Memory {
    let (name, settings, mut memory) = (wallet.hot().name(), queue.settings, Memory::default());
    let is_enabled = settings.retry_failed || settings.max_fee_rate_sat_vb.is_some();
    if is_enabled && !settings.paused && wallet.keys().is_ok() {
        let tried = memory.tried.insert(earlier.tried.unwrap_or_default());
        if let Err(error) = tried.rescue(state, wallet, settings).await {
            tracing::warn!(wallet = name, %error, "the batches were not checked");
        }
    }
    if queue.held.is_some()
        && !queue.restored
        && let Err(error) = Box::pin(end_holds(state, wallet)).await
    {
        tracing::warn!(wallet = name, %error, "an expired payout was not cancelled");
    }
    if queue.sweep.is_some() {
        let sweeper = memory.sweeper.insert(earlier.sweeper.unwrap_or_default());
        if let Err(error) = sweeper.run(state, wallet).await {
            tracing::warn!(wallet = name, %error, "the status of the sweep was not stored");
        }
    }
    memory
}

async fn read(state: &AppState, wallet: &OpenWallet, queue: PayoutQueue) -> Reading {
    let backlog = reads::scope(wallet.hot().backlog(state.wallets.explorer())).await;
    if let Err(error) = &backlog {
        tracing::warn!(wallet = wallet.hot().name(), %error, "the waiting payments were not counted");
    }
    Reading {
        queue,
        backlog: backlog.unwrap_or_default(),
        is_watch_only: wallet.is_watch_only(),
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
            order.intent = Intent::Automatic;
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
