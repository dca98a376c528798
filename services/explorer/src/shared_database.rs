//! Watches a database server: whether it responds, and names that other explorers stored in it.

use std::time::Duration;

use synod_explorer_index::store::StoreError;
use synod_service::Check;
use tokio::time::{sleep, timeout};

use crate::http::state::Explorer;

const POLL: Duration = Duration::from_secs(1);
/// The time after which a server that does not respond counts as down.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Keeps the names and the readiness check up to date until shutdown.
pub(crate) async fn watch(explorer: Explorer, check: Check) {
    let watching = async {
        let mut revision = None;
        loop {
            let failure = match timeout(TIMEOUT, reload_names(&explorer, &mut revision)).await {
                Ok(reloaded) => reloaded.err().map(|error| error.to_string()),
                Err(elapsed) => Some(elapsed.to_string()),
            };
            match &failure {
                None => check.pass(),
                Some(error) => check.fail_with("the index database does not respond", error),
            }
            sleep(POLL).await;
        }
    };
    tokio::select! {
        () = explorer.shutdown.stopping() => {}
        () = watching => {}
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
