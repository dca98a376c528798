//! The metrics of payments that wait. Each reason to wait has an alert in docker/prometheus/alerts.yml.

use prometheus_client::metrics::gauge::Gauge;
use synod_api::wallet::PayoutQueue;
use synod_service::Metrics;
use synod_wallet_hot::{hot::Backlog, responses::count};

/// What is measured of one wallet.
pub(super) struct Reading {
    pub(super) queue: PayoutQueue,
    pub(super) backlog: Backlog,
    pub(super) is_watch_only: bool,
}

/// The name and description of a gauge, and what one wallet adds to it.
type Measure = (&'static str, &'static str, fn(&Reading) -> u64);

/// Security: no label names a wallet, because metrics need no token.
const MEASURES: [Measure; 13] = [
    (
        "synod_wallet_payouts_held",
        "Payouts that wait for approval",
        |it| it.queue.held.unwrap_or(0).into(),
    ),
    (
        "synod_wallet_payout_shortfall_satoshis",
        "What wallets lack for their queued and failed payouts that are not held",
        |it| it.queue.shortfall_sat.unwrap_or_default().to_sat(),
    ),
    (
        "synod_wallet_unexplained_spends",
        "Spends that no stored request explains, as after a restore of a wallet's files",
        |it| count(it.queue.unexplained_spends.len()).into(),
    ),
    (
        "synod_wallet_restores_open",
        "Wallets whose restore has not ended, and that hold back payouts and requests with a key",
        |it| it.queue.restored.into(),
    ),
    (
        "synod_wallet_payouts_queued",
        "Payouts that wait for a batch",
        |it| it.queue.queued.into(),
    ),
    (
        "synod_wallet_payouts_set_aside",
        "Queued payouts that cannot be paid now",
        |it| it.queue.set_aside.into(),
    ),
    (
        "synod_wallet_payout_queues_stalled",
        "Queues whose due batch or sweep could not be paid, or whose sent batch is refused or below the estimate at the fee cap",
        |it| it.queue.error.is_some().into(),
    ),
    (
        "synod_wallet_payout_queues_locked",
        "Queues with payouts whose wallet is locked",
        |it| (it.queue.queued > 0 && it.queue.locked == Some(true)).into(),
    ),
    (
        "synod_wallet_payout_queues_manual",
        "Queues with payouts that only a flush pays, because they are paused or watch-only",
        |it| (it.queue.queued > 0 && (it.queue.settings.paused || it.is_watch_only)).into(),
    ),
    (
        "synod_wallet_payouts_failed",
        "Payouts whose batch has failed, and that are neither retried nor cancelled",
        |it| it.backlog.failed_payouts,
    ),
    (
        "synod_wallet_withdrawals_suspended",
        "Withdrawals with an idempotency key that are no longer sent, and can still confirm",
        |it| it.backlog.suspended_withdrawals,
    ),
    (
        "synod_wallet_payments_unsent",
        "Signed transactions that are blocked, refused, or cannot be submitted",
        |it| it.backlog.unsent,
    ),
    (
        "synod_wallet_payments_overdue",
        "Sent transactions that have been unconfirmed for an hour",
        |it| it.backlog.overdue,
    ),
];

/// The sums over all wallets.
pub(super) struct Gauges([Gauge; MEASURES.len()]);

impl Gauges {
    pub(super) fn register(metrics: &Metrics) -> Self {
        Self(MEASURES.map(|(name, help, _)| {
            let gauge: Gauge = Gauge::default();
            metrics.register(|registry| registry.register(name, help, gauge.clone()));
            gauge
        }))
    }

    pub(super) fn set(&self, readings: &[&Reading]) {
        for (gauge, (_, _, measure)) in self.0.iter().zip(MEASURES) {
            let values = readings.iter().copied().map(measure);
            gauge.set(values.fold(0, i64::saturating_add_unsigned));
        }
    }
}
