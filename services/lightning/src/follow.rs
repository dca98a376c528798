//! Syncs the node as soon as the explorer has news.

use std::time::Duration;

use synod_api::sync::StateQuery;
use synod_api::{ClientError, ExplorerClient};
use synod_service::{Check, Shutdown};
use tokio::time::sleep;

use crate::chain::Chain;

/// How long one request waits for another state of the explorer. The node looks after that time in any case, since it
/// repeats transactions that did not arrive.
const WAIT_MS: u64 = 30_000;
/// The wait after something failed.
const PAUSE: Duration = Duration::from_millis(500);

/// Follows the chain until a stop is asked for.
pub(crate) async fn follow(chain: Chain, check: Check, shutdown: Shutdown) {
    let mut known = None;
    loop {
        let before = known.take();
        let told = tokio::select! {
            told = next_state(&chain.explorer, before.clone()) => told,
            () = shutdown.stopping() => return,
        };
        // Correctness: a look that has begun is waited for, since the node must not stop in the middle of it.
        let seen = match told {
            Ok(state) => {
                let repeats = before.as_ref() == Some(&state);
                chain.sync(state.clone(), repeats).await.map(|()| state)
            }
            Err(error) => Err(error.to_string()),
        };
        match seen {
            Ok(state) => {
                known = Some(state);
                chain.send_again().await;
                chain.update_ticker().await;
                check.pass();
            }
            Err(reason) => {
                tracing::warn!(reason, "cannot sync the chain");
                check.fail("the explorer does not respond, or its chain is incomplete");
                tokio::select! {
                    () = sleep(PAUSE) => {}
                    () = shutdown.stopping() => return,
                }
            }
        }
    }
}

/// Waits for another state of the explorer than the known one.
async fn next_state(
    explorer: &ExplorerClient,
    known: Option<String>,
) -> Result<String, ClientError> {
    let query = StateQuery {
        wait_ms: known.is_some().then_some(WAIT_MS),
        after: known,
    };
    Ok(explorer.state(&query).await?.state)
}
