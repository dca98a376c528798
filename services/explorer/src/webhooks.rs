//! Webhooks: a durable outbox between the index and other programs.
//!
//! The scanner ([`scan`]) queues what each entry of the change feed means for a webhook. It then compares a snapshot with
//! what the webhook was last sent, which covers gaps in the feed. Delivery ([`deliver`]) posts each webhook's
//! messages in order, at least once. Where explorers share a database, each of the two jobs is done by one of them.

mod deliver;
mod messages;
mod payments;
mod revert;
mod scan;

use std::time::Duration;

use prometheus_client::metrics::gauge::Gauge;
use tokio::sync::Notify;

pub(crate) use self::deliver::register_gauge;
use crate::state::Explorer;
use crate::state::handle::ExplorerHandle;

/// How often the database is checked for what other explorers changed, and failed work is tried again.
const POLL: Duration = Duration::from_secs(1);

/// Scans and delivers until shutdown.
pub(crate) async fn run(explorer: Explorer, handle: ExplorerHandle, blocked: Gauge) {
    if let Err(error) = revert::resume(&explorer, &handle.webhooks).await {
        tracing::warn!(%error, "webhooks were not notified of the revert");
    }
    let queued = Notify::new();
    let working = async {
        tokio::join!(
            scan::run(&explorer, &queued, &handle.webhooks),
            deliver::run(&explorer, &queued, &blocked)
        );
    };
    tokio::select! {
        biased;
        () = explorer.shutdown.stopping() => {}
        () = working => {}
    }
}

/// Logs the first of consecutive failures of a job.
#[derive(Default)]
struct FailureLog {
    is_failing: bool,
}

impl FailureLog {
    fn note(&mut self, job: &str, result: &anyhow::Result<()>) {
        if let Err(error) = result
            && !self.is_failing
        {
            tracing::warn!(%error, "{job} failed; retrying");
        }
        self.is_failing = result.is_err();
    }
}
