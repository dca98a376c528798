//! Logs the monitor's warnings when they begin, while they last and when they end, and shows them in `/health/ready`.

use std::time::Duration;

use synod_api::node::WarningCode;
use synod_primitives::hex;
use synod_service::{Check, Shutdown};
use tokio::time::{MissedTickBehavior, interval};

use crate::clock;
use crate::locks::lock;
use crate::monitor;
use crate::state::AppState;

/// How often the warnings are updated.
const INTERVAL: Duration = Duration::from_secs(1);
/// After how many seconds the warnings that still apply are logged again.
const REPEAT_S: u64 = 300;

/// Updates the readiness check `consensus` until shutdown.
pub(super) async fn run(state: AppState, check: Check, shutdown: Shutdown) {
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let final_height = || state.chain.view().finalized.map(|it| it.height);
    let at_start = final_height().max(Some(state.spec.bootstrap_height()));
    let (mut before, mut repeated) = (Vec::new(), clock::now());
    loop {
        tokio::select! {
            () = shutdown.stopping() => return,
            _ = ticks.tick() => {}
            () = state.peers.registry().sync_changed() => {}
        }
        if let Some(members) = state.chain.members() {
            lock(&state.monitor.stability).observe(&members, state.reader.syncs());
        }
        monitor::sync::observe_first_sync(&state);
        monitor::divergence::compare(&state).await;
        // Correctness: read first, so that no reminder is spent on warnings from before a jump of the clock.
        let now = clock::now();
        let warnings = monitor::warnings(&state);
        let repeats = now.abs_diff(repeated) >= REPEAT_S;
        if repeats {
            repeated = now;
        }
        log(&state, &before, &warnings, repeats);
        let texts: Vec<&str> = warnings.iter().map(|(_, text)| text.as_str()).collect();
        let has_progressed = final_height() > at_start;
        if warnings
            .iter()
            .any(|(kind, _)| fails(*kind, has_progressed))
        {
            check.fail(texts.join(". "));
        } else if warnings.is_empty() {
            check.pass();
        } else {
            check.warn(texts.join(". "));
        }
        before = warnings;
    }
}

/// Returns whether a warning makes the node unready.
///
/// A halt does so only once a block has become final since the start: until then the node may be waiting for others
/// that are started after it is ready.
fn fails(kind: WarningCode, has_progressed: bool) -> bool {
    match kind {
        WarningCode::Conflict
        | WarningCode::MissingRecovery
        | WarningCode::CertificateExpired
        | WarningCode::FarBehind => true,
        WarningCode::Halted | WarningCode::FinalityLag => has_progressed,
        _ => false,
    }
}

fn log(
    state: &AppState,
    before: &[(WarningCode, String)],
    now: &[(WarningCode, String)],
    repeats: bool,
) {
    let has =
        |all: &[(WarningCode, String)], kind: WarningCode| all.iter().any(|(it, _)| *it == kind);
    for (_, warning) in before.iter().filter(|(kind, _)| !has(now, *kind)) {
        tracing::info!(warning, "resolved");
    }
    for (kind, warning) in now
        .iter()
        .filter(|(kind, _)| repeats || !has(before, *kind))
    {
        if *kind == WarningCode::Conflict {
            let members = state.chain.members();
            let conflict = members.as_ref().and_then(|it| it.conflict.as_ref());
            let evidence = conflict.map(|it| hex::encode(&it.evidence));
            tracing::error!(evidence, "{warning}");
        } else if *kind == WarningCode::LostVotes
            || (*kind != WarningCode::FarBehind && fails(*kind, false))
        {
            tracing::error!("{warning}");
        } else {
            tracing::warn!("{warning}");
        }
    }
}
