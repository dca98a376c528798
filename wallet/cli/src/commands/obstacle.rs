//! Why a wait has timed out.

use std::time::Duration;

use synod_api::{ClientError, ControlClient, control::WaitFor};
use synod_wallet_core::text::displayable;

use super::HotSession;
use crate::network::is_running;

/// How long the network's own wait lasts before it reports its cause, in milliseconds.
const PROBE_MS: u64 = 1000;
/// The most that the search for a cause adds to a wait.
const SEARCH_LIMIT: Duration = Duration::from_secs(10);

/// Returns what keeps blocks from being produced, or from becoming final, with the remedy.
pub(super) async fn find(hot: &HotSession, needs_finality: bool) -> Option<String> {
    let search = async {
        match of_local_network(hot, needs_finality).await {
            None => hot.explorer.notice().await,
            found => found,
        }
    };
    let found = tokio::time::timeout(SEARCH_LIMIT, Box::pin(search)).await;
    found.ok().flatten()
}

/// Lets a wait of `synod up` time out as well, since that network knows its miner, members and validators.
async fn of_local_network(hot: &HotSession, needs_finality: bool) -> Option<String> {
    // Security: the port of a stopped network may be another program's by now, which must not get the token.
    hot.local.files.as_deref().filter(|it| is_running(it))?;
    let control = hot.local.endpoints.as_ref()?.control.as_ref()?;
    let client = ControlClient::new(&control.url).ok()?;
    let request = WaitFor {
        height: (!needs_finality).then_some(u32::MAX),
        is_final: needs_finality,
        timeout_ms: Some(PROBE_MS),
        ..WaitFor::default()
    };
    let error = client
        .with_token(&control.token)
        .ok()?
        .wait(&request)
        .await
        .err()?;
    match error {
        ClientError::Problem(problem) if problem.code == "timeout" => {
            problem.hint.as_deref().map(displayable)
        }
        _ => None,
    }
}
