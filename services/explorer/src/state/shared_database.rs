//! Watches a database server: whether it responds, whether it still has what was shown, and names that other explorers stored in it.

use std::time::Duration;

use synod_explorer_index::snapshot::SnapshotError;
use synod_explorer_index::store::StoreError;
use synod_service::Check;
use tokio::time::{sleep, timeout};

use super::Explorer;

const POLL: Duration = Duration::from_secs(1);
/// The time after which a server that does not respond counts as down.
const TIMEOUT: Duration = Duration::from_secs(10);
const NO_RESPONSE: &str = "the index database does not respond";

/// Keeps the names and the readiness check up to date until shutdown.
pub(crate) async fn watch(explorer: Explorer, check: Check) {
    let watching = async {
        let mut revision = None;
        loop {
            let polled = timeout(TIMEOUT, poll(&explorer, &mut revision)).await;
            match &polled {
                Ok(Ok(())) => check.pass(),
                Ok(Err(SnapshotError::Store(error))) => check.fail_with(NO_RESPONSE, error),
                Ok(Err(error)) => check.fail_with("the index database has changed", error),
                Err(elapsed) => check.fail_with(NO_RESPONSE, elapsed),
            }
            if !matches!(polled, Ok(Ok(()))) {
                // On an idle chain nothing else would make the writer notice a failover.
                explorer.snapshots.recheck();
            }
            sleep(POLL).await;
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = watching => {}
    }
}

/// Reloads the names, and reads as a request does, which fails while the database lacks blocks that were shown.
async fn poll(explorer: &Explorer, revision: &mut Option<String>) -> Result<(), SnapshotError> {
    reload_names(explorer, revision).await?;
    let has_blocks = explorer.snapshots.pool().tip.is_some();
    match explorer.snapshots.for_tasks().take().await {
        Err(SnapshotError::Empty) if !has_blocks => Ok(()),
        taken => taken.map(drop),
    }
}

async fn reload_names(explorer: &Explorer, known: &mut Option<String>) -> Result<(), StoreError> {
    let revision = explorer.store.begin().await?.names_revision().await?;
    if revision != *known {
        explorer.names.set_given(explorer.records.names().await?);
        *known = revision;
    }
    Ok(())
}
