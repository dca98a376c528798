//! Validators that run outside the network's process. They keep the machine's clock, and sign nothing once the network's
//! clock has moved.

use std::io::{IsTerminal as _, stderr};
use std::time::Duration;

use synod_api::ValidatorClient;
use synod_api::node::{DevClock, KeyState, ValidatorsQuery};
use tokio::time::sleep;

use super::NetworkArgs;
use super::network::RunningNetwork;
use crate::data_dir::clock::machine_time;

/// The time that a user at a terminal has to cancel.
const CANCEL_TIME: Duration = Duration::from_secs(5);
/// The most validators of one page.
const PAGE: u32 = 500;

/// Warns at once that a command will silence validators. The step itself reports failures.
pub(super) async fn warn_before_moving_clock(args: &NetworkArgs) {
    let Some((clock, keys)) = find(args).await else {
        return;
    };
    args.note(&format!(
        "this command moves the network's clock, so a validator outside `synod up` stops signing for {keys}, and each \
         of its slots can take five seconds; to keep it signing, let blocks come with `synod wait --height H`"
    ));
    if args.is_typed && stderr().is_terminal() && !has_moved(clock) {
        args.note(&format!("starting in {CANCEL_TIME:?}; Ctrl-C cancels"));
        sleep(CANCEL_TIME).await;
    }
}

/// Reports the keys that cannot sign because the network's clock has moved.
pub(crate) async fn silenced(args: &NetworkArgs) -> Option<String> {
    let (clock, keys) = find(args).await.filter(|(clock, _)| has_moved(*clock))?;
    let cause = explain(clock);
    Some(format!(
        "a validator outside `synod up` cannot sign for {keys}: {cause}"
    ))
}

/// Explains why a node of `synod up` does not have this machine's time, and how to get it back.
pub(crate) fn explain(clock: DevClock) -> String {
    if clock.is_fixed {
        return "the network's clock stands still under --mine manual; restart the network with --mine auto".to_owned();
    }
    // Both readings are rounded down.
    let wait_s = ahead_s(clock) + 1;
    format!(
        "`synod mine` or `synod time` has moved the network's clock ahead; to undo that, run `synod down`, wait \
         {wait_s} s, delete the file `clock` in its data directory, and run `synod up`"
    )
}

fn has_moved(clock: DevClock) -> bool {
    clock.is_fixed || ahead_s(clock) > 0
}

fn ahead_s(clock: DevClock) -> u32 {
    machine_time().map_or(0, |now| clock.unix.saturating_sub(now))
}

/// Returns the network's clock, and the keys with duties that none of the network's own validators has, if there are any.
async fn find(args: &NetworkArgs) -> Option<(DevClock, String)> {
    // Speed: most networks have no validators, which their file shows without a request.
    if super::endpoints_of(args).is_ok_and(|it| it.validators.is_empty()) {
        return None;
    }
    let network = RunningNetwork::find(args).await.ok()?;
    let validators = &network.services.endpoints.validators;
    let node = network.services.first_node().ok()?;
    let query = ValidatorsQuery {
        cursor: None,
        limit: Some(PAGE),
    };
    let mut outside = node.validators(&query).await.ok()?.validators;
    outside.retain(|it| {
        matches!(
            it.state,
            KeyState::Active | KeyState::Unbonding | KeyState::Pending
        )
    });
    let mut keys = Vec::from_iter(outside.iter().map(|it| it.delegate.to_string()));
    for validator in validators {
        let own = ValidatorClient::new(&validator.url)
            .ok()?
            .status()
            .await
            .ok()?
            .keys;
        keys.retain(|key| own.iter().all(|it| it.delegate != *key));
    }
    if keys.is_empty() {
        return None;
    }
    Some((node.dev_clock().await.ok()?, keys.join(", ")))
}
