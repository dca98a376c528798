//! Waiting for a service that starts.

use std::time::Duration;

use synod_api::sync::StateQuery;
use synod_api::{ClientError, ExplorerClient};
use synod_wallet_service::WalletsError;
use tokio::time::{Instant, sleep};

use crate::polling;

/// How often a start checks that the explorer makes progress.
const STALL_POLL: Duration = Duration::from_secs(1);

/// Returns when a service is ready; all of them handle this request in the same way.
pub(crate) async fn until_ready(service: &ExplorerClient) {
    let since = Instant::now();
    while started(service.ready().await).is_err() {
        polling::pause(since).await;
    }
}

/// Accepts a failed readiness check if only a node's check `consensus` fails, which depends on the other nodes, or
/// the wallet service's check `sync`, whose remedy needs a running network.
pub(in crate::up) fn started(readiness: Result<(), ClientError>) -> Result<(), ClientError> {
    if let Err(ClientError::Problem(problem)) = &readiness
        && let Some(checks) = problem.more.get("checks").and_then(|it| it.as_object())
        && checks
            .iter()
            .all(|(name, it)| matches!(name.as_str(), "consensus" | "sync") || it == "ok")
    {
        return Ok(());
    }
    readiness
}

/// Returns whether a sync has failed because the wallet knows blocks that the network has lost, as in a restore of its nodes.
/// The remedy is a rescan, which needs a running network.
pub(super) fn needs_rescan(error: &WalletsError) -> bool {
    matches!(error, WalletsError::Hot(cause) if matches!(cause.code(), "explorer-behind" | "chain-does-not-connect"))
}

/// Returns when the explorer has made no progress for some time. Indexing a long chain for the first time takes
/// minutes, which is no reason to give up.
pub(in crate::up) async fn stalled(explorer: &ExplorerClient, limit: Duration) {
    let (mut since, mut shown) = (Instant::now(), None);
    while since.elapsed() < limit {
        sleep(STALL_POLL).await;
        let state = explorer.state(&StateQuery::default()).await;
        let state = state.ok().map(|response| response.state);
        if state.is_some() && state != shown {
            (since, shown) = (Instant::now(), state);
        }
    }
}
