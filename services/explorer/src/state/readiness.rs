//! The checks `node` and `index` of `/health/ready`, and the gauges of the index.

use std::sync::atomic::AtomicI64;

use prometheus_client::metrics::gauge::Gauge;
use synod_explorer_index::follow::{Lag, NodeFault, Progress};
use synod_service::health::DEGRADED_HEADER;
use synod_service::{Health, Metrics};

use super::Explorer;

/// Keeps health checks and gauges until shutdown.
pub(crate) async fn watch(explorer: Explorer, health: Health, metrics: Metrics) {
    let (node, index) = (health.check("node"), health.check("index"));
    let height = Gauge::<i64, AtomicI64>::default();
    let count = Gauge::<i64, AtomicI64>::default();
    metrics.register(|registry| {
        registry.register(
            "explorer_index_height",
            "Height of the index",
            height.clone(),
        );
        registry.register(
            "explorer_mempool_count",
            "Transactions in the mempool",
            count.clone(),
        );
    });
    explorer.node.pool.register(&metrics);
    let (mut progress, mut views) = (explorer.follower.progress(), explorer.snapshots.changes());
    loop {
        progress.borrow_and_update();
        let now = current(&explorer);
        // The follower logs what holds up a start.
        let is_starting = !now.has_caught_up && now.fault.is_none() && !now.is_index_failing;
        views.borrow_and_update();
        for (check, failure) in [(&node, node_failure(now)), (&index, index_failure(now))] {
            match failure {
                Some(cause) if is_starting => check.starting(cause),
                Some(cause) => check.fail(cause),
                None => check.pass(),
            }
        }
        let pool = explorer.snapshots.pool();
        height.set(pool.tip.map_or(-1, |tip| i64::from(tip.height)));
        count.set(i64::try_from(pool.len()).unwrap_or(i64::MAX));
        tokio::select! {
            () = explorer.shutdown.stopping() => return,
            Ok(()) = progress.changed() => {}
            Ok(()) = views.changed() => {}
        }
    }
}

/// Returns the header that tells wallets why this explorer cannot serve them now, if that is so.
pub(crate) fn degraded(explorer: &Explorer) -> Option<[(&'static str, String); 1]> {
    let mut progress = current(explorer);
    // Wallets compare heights themselves, and a slow index still passes payments on.
    progress.lag = None;
    let problem = node_failure(progress).or_else(|| index_failure(progress))?;
    Some([(DEGRADED_HEADER, problem)])
}

fn current(explorer: &Explorer) -> Progress {
    let mut progress = *explorer.follower.progress().borrow();
    // Under `synod up` the operator follows a minority on purpose.
    progress.is_node_behind &= explorer.instance.is_none();
    progress
}

fn node_failure(progress: Progress) -> Option<String> {
    Some(match progress.fault {
        Some(NodeFault::Pruned) => {
            "the node has pruned blocks that the index needs; follow an unpruned node".into()
        }
        Some(NodeFault::Refused(status)) => {
            format!("the node refused a request with HTTP {status}; see the log for the cause")
        }
        Some(NodeFault::InvalidResponse) => {
            "the node sent an invalid response; see the log for the cause".into()
        }
        None if progress.is_connected => return None,
        None => "the node is unreachable".into(),
    })
}

fn index_failure(progress: Progress) -> Option<String> {
    if progress.is_index_failing {
        Some("the index database failed; see the log for the cause".into())
    } else if progress.is_node_behind {
        Some("the node lacks blocks of the index; if the network was restored or recovered, restart the explorer once with --reindex".into())
    } else if let Some(Lag { served, node }) = progress.lag {
        Some(format!(
            "the index is behind the node: at height {served} of {node}"
        ))
    } else {
        (!progress.has_caught_up).then(|| "the index is behind the node".into())
    }
}
