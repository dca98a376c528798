//! Copies the owners of missed slots from the node to the index.

use super::Explorer;

/// After a failure the slots stay pending.
pub(crate) async fn attribute_slots(explorer: &Explorer) {
    let Some(report) = explorer.node.missed_slots().await else {
        return;
    };
    explorer.follower.catch_up().await;
    if let Err(error) = explorer.records.attribute_slots(report).await {
        tracing::debug!(%error, "cannot store missed slots");
    }
}

/// Stores missed slots until shutdown, before the node forgets them.
pub(crate) async fn record_missed_slots(explorer: Explorer) {
    let recording = async {
        explorer.first_catch_up().await;
        if !explorer
            .follower
            .network()
            .is_some_and(|network| network.has_validators())
        {
            return;
        }
        let (mut changes, mut checked) = (explorer.snapshots.changes(), None);
        loop {
            let tip = explorer.snapshots.pool().tip;
            if std::mem::replace(&mut checked, tip) != tip && has_pending_gaps(&explorer).await {
                attribute_slots(&explorer).await;
            }
            if changes.changed().await.is_err() {
                return;
            }
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = recording => {}
    }
}

async fn has_pending_gaps(explorer: &Explorer) -> bool {
    match explorer.store.begin().await {
        Ok(mut reader) => reader.has_pending_gaps().await.unwrap_or(false),
        Err(_) => false,
    }
}
