//! Waits until what a step has set off in the services is complete. `contributing/recipes.md` lists that for each step.

use std::sync::Arc;
use std::time::Duration;

use synod_api::control::NodeState;
use synod_wallet_service::Wallets;
use tokio::time::timeout;

use super::state::ControlState;
use crate::control::converge;

/// The longest that a step waits for one service; after it the work goes on in the background.
const TIMEOUT: Duration = Duration::from_secs(10);

/// What a step changes, which decides what it waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effects {
    /// It adds blocks or payments, or changes a setting.
    Adds,
    /// It may also take payments out of mempools or blocks.
    Removes,
    /// It changes which nodes reach each other, or the explorer's node. That can remove payments too.
    Reconnects,
    /// It restarts the services with a state in which nothing was left to do.
    Restarts,
}

impl Effects {
    /// Completes what the test has set off since the last step.
    pub(super) async fn before(self, state: &ControlState) {
        // An explorer that is behind its node would first see a payment in the block that this step mines.
        send_and_publish(state, false).await;
        // A payment that is still being relayed would escape the step on some nodes.
        if matches!(self, Self::Removes | Self::Reconnects)
            && let Ok(nodes) = state.nodes().map(|it| it.list())
        {
            within_limit(state, converge::mempools(&state.network(), &nodes)).await;
        }
    }

    /// Completes what the step has set off.
    pub(super) async fn after(self, state: &ControlState) {
        if self == Self::Reconnects
            && has_running_node(state)
            && let Ok(nodes) = state.nodes().map(|it| it.list())
        {
            converge::chains_and_mempools(&state.network(), &nodes).await;
            within_limit(state, state.explorer().follow_node()).await;
        }
        match self {
            Self::Adds => send_and_publish(state, false).await,
            Self::Removes | Self::Reconnects => send_and_publish(state, true).await,
            Self::Restarts => publish(state).await,
        }
        if self == Self::Reconnects
            && has_running_node(state)
            && let Ok(wallets) = state.wallets()
        {
            within_limit(state, wallets.renew_readiness()).await;
        }
    }
}

/// Waits until the wallets have seen all that has happened, before the clock is moved. A payment that precedes a jump
/// would otherwise get the time after it.
pub(super) async fn date_arrivals(state: &ControlState) {
    in_wallets(state, |wallets| async move { wallets.refresh_all().await }).await;
}

/// Lets the wallets send what they have to, and publishes the events of all that has happened.
pub(super) async fn send_and_publish(state: &ControlState, may_have_lost_payments: bool) {
    // A paused node would keep a broadcast waiting.
    if has_running_node(state) {
        let send = move |wallets: Arc<Wallets>| async move {
            if may_have_lost_payments {
                wallets.refresh_all().await;
            }
            wallets.resend_payments().await;
            wallets.process_payouts().await;
        };
        in_wallets(state, send).await;
    }
    publish(state).await;
}

/// Waits until webhook messages are queued, and wallet events published.
async fn publish(state: &ControlState) {
    if state.wallets().is_ok() {
        tokio::join!(
            within_limit(state, state.explorer().queue_webhooks()),
            in_wallets(
                state,
                |wallets| async move { wallets.publish_events().await }
            ),
        );
    }
}

fn has_running_node(state: &ControlState) -> bool {
    state.nodes().is_ok_and(|control| {
        let nodes = control.list().nodes;
        nodes.iter().any(|it| it.state == NodeState::Running)
    })
}

async fn in_wallets<F>(state: &ControlState, work: impl FnOnce(Arc<Wallets>) -> F)
where
    F: Future<Output = ()> + Send + 'static,
{
    if let Ok(wallets) = state.wallets() {
        // A task, since a wallet's sync must not be dropped halfway.
        within_limit(state, tokio::spawn(work(wallets))).await;
    }
}

async fn within_limit(state: &ControlState, work: impl Future) {
    tokio::select! {
        _ = timeout(TIMEOUT, work) => {}
        () = state.shutdown().stopping() => {}
    }
}
